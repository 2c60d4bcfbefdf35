// calls/within-limits: bounds what accumulates during one run of a member. It checks four things: applied entries that
// stay in memory although a durable checkpoint covers them (unless a snapshot under way still needs them), log files
// whose entries a durable mark covers completely, messages queued for a peer, and proposals that wait for their commit.
#ifndef METASTORE_SIM_ORACLES_CALLS_BACKLOG_H_
#define METASTORE_SIM_ORACLES_CALLS_BACKLOG_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// The files of a log, as listed in their directory.
struct LogFiles {
  std::uint64_t count = 0;
  std::uint64_t oldest = 0;  ///< The sequence number of the oldest file.
  LogIndex second_first;     ///< The first entry that the second-oldest file may hold, if there is such a file.
};

struct BacklogCounts {
  std::uint64_t logs = 0;       ///< Turns in which entries were applied.
  std::uint64_t files = 0;      ///< Checks of the files that found one to be removed.
  std::uint64_t queues = 0;     ///< Checks of a queue that was not empty.
  std::uint64_t proposals = 0;  ///< Turns that ended with pending proposals.
  BacklogCounts& operator+=(const BacklogCounts& more);
};

/// Checks one run of a member.
class BacklogOracle {
 public:
  explicit BacklogOracle(const Limits& limits) : limits_(limits) {}

  /// A checkpoint up to `applied` is durable.
  void on_checkpoint(LogIndex applied) { checkpointed_ = applied; }
  LogIndex checkpointed() const { return checkpointed_; }
  /// Called at the end of a turn. `compacted` is the newest entry that has left memory. `is_held` means that a snapshot
  /// may need more entries than the limit allows. Checked only in turns that applied entries, because only then do
  /// entries leave memory.
  std::optional<Violation> on_turn(Instant now, LogIndex applied, LogIndex compacted, LogIndex persisted, bool is_held);
  /// Called at the end of a turn.
  std::optional<Violation> on_proposals(Instant now, std::uint64_t pending);
  /// `messages` messages with `bytes` bytes in all are queued for one peer.
  std::optional<Violation> on_queue(Instant now, bool is_bulk, std::uint64_t messages, std::uint64_t bytes);
  /// A log write was issued. Once it is durable, files that hold only entries up to `release_to` may be removed.
  void on_log_write(LogWriteId id, LogIndex release_to);
  /// This write and all earlier ones are durable. Returns true if the files should be checked now.
  bool on_log_written(LogWriteId id);
  std::optional<Violation> on_files(Instant now, const LogFiles& files);
  const BacklogCounts& counts() const { return counts_; }

 private:
  Limits limits_;
  LogIndex checkpointed_;
  LogIndex applied_;
  std::deque<std::pair<LogWriteId, LogIndex>> releases_;  ///< Releases whose writes are not durable yet.
  LogIndex released_;
  std::uint64_t written_ = 0;
  /// The superfluous file that the last check found; the next one must not find it.
  std::optional<std::uint64_t> must_go_;
  BacklogCounts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_BACKLOG_H_
