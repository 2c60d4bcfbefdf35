// Decodes what a BlockWriter wrote. An anchor becomes a replica again, together with the records of the engine.
#ifndef METASTORE_RECORDER_BLOCK_READER_H_
#define METASTORE_RECORDER_BLOCK_READER_H_

#include <absl/container/btree_map.h>

#include <memory>
#include <vector>

#include "core/host/port/engine.h"
#include "core/replica/replica.h"
#include "recorder/format.h"

namespace metastore::recorder {

class Redaction;

/// The data of all entries that a member's log has held, replaced ones too.
using LogEntries = absl::btree_map<std::pair<LogIndex, Term>, Bytes>;

struct Turn {
  std::vector<Input> inputs;
  bool is_finished = true;
  std::uint32_t digest = 0;  ///< Of its effects. If it is unfinished: of the state at the failure, or 0.
};

/// Appends the turns of the block, up to an error. `redaction` may be null, here and below.
Status<std::string> read_turns(const Block& block, const LogEntries& log, Redaction* redaction,
                               std::deque<Turn>& turns);

/// A trace does not have the messages of fetches. This takes them from the replica that is about to step the turn.
void recall_values(const Replica& replica, Turn& turn);

/// Passes the records of `store` to `visitor`, as an engine would.
port::StorageStatus visit_records(const mvcc::Store& store, port::RowVisitor& visitor);

/// Takes the rows of Table::records first. Those that are newer than the anchor or compacted there do not matter.
class AnchorLoader final : public port::RowVisitor {
 public:
  /// `anchor` and `log` must outlive it.
  AnchorLoader(const Head& head, const Block& anchor, const LogEntries& log, Redaction* redaction = nullptr);
  port::StorageStatus row(BytesView key, BytesView value) override;
  bool wants_more() const override { return !has_all_; }
  /// Errors: why the anchor cannot be used, as part of a sentence.
  Result<std::unique_ptr<Replica>, std::string> load();

 private:
  const Head head_;
  const Block& anchor_;
  const LogEntries& log_;
  Redaction* const redaction_;
  Image image_;
  mvcc::Restoration records_;
  bool has_all_ = false;
};

}  // namespace metastore::recorder

#endif  // METASTORE_RECORDER_BLOCK_READER_H_
