// The questions that `metastore archive` asks of one history. Each of them replays entries.
#ifndef METASTORE_ARCHIVE_QUERIES_H_
#define METASTORE_ARCHIVE_QUERIES_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "archive/replay.h"
#include "storage/progress_meter.h"

namespace metastore::archive {

/// The last moment of a revision, the state at a time, the newest state, or the state after an entry.
struct Target {
  enum class Kind : std::uint8_t { revision, time, latest, index };
  Kind kind = Kind::latest;
  std::int64_t value = 0;  ///< The revision, nanoseconds since 1970, or the index.

  std::int64_t of(const Stamp& stamp) const {
    if (kind == Kind::index) return static_cast<std::int64_t>(stamp.index.value());
    return kind == Kind::revision ? stamp.revision.value() : stamp.time.unix_nanoseconds;
  }
  bool lies_before(const Stamp& stamp) const { return kind != Kind::latest && value < of(stamp); }
  bool lies_after(const Stamp& stamp) const { return kind == Kind::latest || value > of(stamp); }
};

/// Whether the target lies between the history's first and last point, in a gap or not.
bool covers(const History& history, const Target& target);
/// Null if the target cannot be restored. `latest` is the last entry that any file names, and a time must name one
/// state beyond doubt (moment.h).
port::StorageResult<std::unique_ptr<Replay>> replay_to(History& history, Target target, const Workplace& workplace);

/// Reads every file, and applies the entries behind every base. Returns how many it has applied.
port::StorageResult<std::uint64_t> verify(History& history, const Workplace& workplace);

/// The entries after the first index, up to the second, include all that lie between the targets.
std::pair<LogIndex, LogIndex> entries_between(const History& history, const Target& from, const Target& to);
/// The newest sound base at or before the entry, or null.
const Filed* base_before(const History& history, LogIndex index);

/// The members in the newest base whose beginning can be read. It reads no records.
Members newest_members(const History& history);

/// Calls `visit(const Replay&, const Entry&)` after each entry between the targets that has made a new revision.
template <typename Visit>
port::StorageStatus visit_revisions(History& history, const Target& from, const Target& to, const Workplace& workplace,
                                    Visit&& visit) {
  std::optional<LogIndex> reached;
  const auto [begin, end] = entries_between(history, from, to);
  if (begin >= end) return Done{};
  const Filed* const first = base_before(history, begin);
  storage::ProgressMeter progress(workplace.progress, "applying entries",
                                  end.value() - (first != nullptr ? last_index(*first) : begin).value());
  for (const Filed& base : history.files()) {
    if (base.head.kind != FileKind::base || base.is_damaged || (first != nullptr && &base < first)) continue;
    if (last_index(base) <= reached || last_index(base) >= end) continue;
    Replay replay(history, workplace);
    const bool is_loaded = TRY(replay.load(base));
    // An earlier base may lead to the same entries.
    if (!is_loaded && &base == first) return visit_revisions(history, from, to, workplace, visit);
    while (const Entry* entry = is_loaded ? replay.peek() : nullptr) {
      if (entry->stamp.index > end) return Done{};
      const Revision before = replay.stamp().revision;
      TRY(replay.apply());
      if (entry->stamp.revision > before && !from.lies_after(entry->stamp) && !to.lies_before(entry->stamp))
        visit(replay, *entry);
      reached = entry->stamp.index;
      progress.advance(1);
    }
  }
  return Done{};
}

}  // namespace metastore::archive

#endif  // METASTORE_ARCHIVE_QUERIES_H_
