// The questions that `metastore archive` asks of one history. Each of them replays entries.
#ifndef METASTORE_ARCHIVE_QUERIES_H_
#define METASTORE_ARCHIVE_QUERIES_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "archive/replay.h"
#include "backup/progress.h"

namespace metastore::archive {

/// The last moment of a revision, the state at a time, or the newest state.
struct Target {
  enum class Kind : std::uint8_t { revision, time, latest };
  Kind kind = Kind::latest;
  std::int64_t value = 0;  ///< The revision, or nanoseconds since 1970.

  std::int64_t of(const Stamp& stamp) const {
    return kind == Kind::revision ? stamp.revision.value() : stamp.time.unix_nanoseconds;
  }
  bool lies_before(const Stamp& stamp) const { return kind != Kind::latest && value < of(stamp); }
  bool lies_after(const Stamp& stamp) const { return kind == Kind::latest || value > of(stamp); }
};

/// The base from which the target can be restored, or null.
const Filed* base_for(const History& history, const Target& target);
/// Null if the target cannot be restored. The history then tells which points can.
port::StorageResult<std::unique_ptr<Replay>> replay_to(History& history, const Target& target,
                                                       const Workplace& workplace);

/// Reads every file, and applies the entries behind every base. Returns how many it has applied.
port::StorageResult<std::uint64_t> verify(History& history, const Workplace& workplace);

/// Calls `visit(const Replay&, const Entry&)` after each entry between the targets that has made a new revision.
template <typename Visit>
port::StorageStatus visit_revisions(History& history, const Target& from, const Target& to, const Workplace& workplace,
                                    Visit&& visit) {
  std::optional<LogIndex> reached;
  const Filed* const first = base_for(history, {from.kind, from.value - 1});
  backup::Progress progress(workplace.progress, "applying entries",
                            history.files().back().head.last.index.value() -
                                (first != nullptr ? *first : history.files().front()).head.first.index.value());
  for (const Filed& base : history.files()) {
    if (base.head.kind != FileKind::base || (first != nullptr && &base < first) || base.head.last.index <= reached)
      continue;
    if (to.lies_before(base.head.last)) break;
    Replay replay(history, workplace);
    const port::StorageResult<bool> is_loaded = replay.load(base);
    if (!is_loaded) return is_loaded.error();
    while (const Entry* entry = is_loaded.value() ? replay.peek() : nullptr) {
      if (to.lies_before(entry->stamp)) return Done{};
      const Revision before = replay.stamp().revision;
      if (const port::StorageStatus status = replay.apply(); !status) return status;
      if (entry->stamp.revision > before && !from.lies_after(entry->stamp)) visit(replay, *entry);
      reached = entry->stamp.index;
      progress.advance(1);
    }
  }
  return Done{};
}

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_QUERIES_H_
