// Where an undo finds the keys of one point in time: in the store's history, in a snapshot file or in an archive. A
// source hands them out in pages, so its values need not fit into memory.
#ifndef METASTORE_TOOLS_UNDO_SOURCES_ASIO_H_
#define METASTORE_TOOLS_UNDO_SOURCES_ASIO_H_

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "backup/snapshot_file.h"
#include "tools/archive/archive_flags.h"
#include "tools/undo/cluster_asio.h"

namespace metastore::tools::undo {

struct KeySource {
  std::string name;  ///< It follows "revision N of".
  Revision revision;
  std::function<Answer<Page>(const KeySpan&, Revision)> read;
  /// Continues the changes with the history in the file. Empty for the store's history.
  std::function<Step(const Selection&, Changes&)> read_changes = {};
  Members members = {};  ///< Those that the file names.
};

/// Goes through one span of a source, with one page in memory.
class SpanReader {
 public:
  SpanReader(const KeySource& source, KeySpan span) : source_(source), rest_(std::move(span)) {}

  /// Goes to the first key that is not before `key`.
  Step seek(const std::string& key) {
    while (at_ < page_.keys.size() && page_.keys[at_].key < key) ++at_;
    if (at_ < page_.keys.size() || !page_.has_more) return Done{};
    rest_.from = key;
    page_ = TRY(source_.read(rest_, source_.revision));
    at_ = 0;
    return Done{};
  }
  /// Null at the end.
  const KeyState* current() const { return at_ < page_.keys.size() ? &page_.keys[at_] : nullptr; }
  /// Null if the cursor is at another key.
  const KeyState* at(const std::string& key) const { return current() && current()->key == key ? current() : nullptr; }
  /// The keys from the start of the page on.
  std::uint64_t count() const { return page_.count; }

 private:
  const KeySource& source_;
  KeySpan rest_;
  Page page_{.keys = {}, .has_more = true};
  std::size_t at_ = 0;
};

/// `cluster` must outlive the source. With revision 0, each page is read at the current revision.
KeySource history_source(Cluster& cluster, Revision revision);

/// Loads the keys of the file, and leaves its large values there.
/// Without a `revision`, the point is the file's last one.
Answer<KeySource> snapshot_source(const std::string& path, backup::HashCheck check, std::optional<Revision> revision,
                                  port::Logger& progress);

/// Replays the archive up to the point `command.to`.
Answer<KeySource> archive_source(const ArchiveCommand& command);

/// Continues `changes` with the history that has the point `command.to`. Returns the value of --history for it,
/// or 0 if there is no other.
Answer<std::size_t> read_archived_changes(ArchiveCommand command, const Selection& selection, Changes& changes);

}  // namespace metastore::tools::undo

#endif  // METASTORE_TOOLS_UNDO_SOURCES_ASIO_H_
