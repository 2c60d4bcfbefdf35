// The counters and gauges of one replica, for /metrics. All are integers and start at zero with each run. No decision
// reads them, and no clock is read for them: every Instant is the time of an Input.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_METRICS_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_METRICS_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>

#include "core/base/fields.h"
#include "core/base/histogram.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/counts.h"
#include "core/lease/lessor.h"
#include "core/raft/raft.h"

namespace metastore {

/// From 100 ms to a quarter of an hour.
inline constexpr std::array<std::uint64_t, 14> compaction_bounds = doubling_from<14>(100);

/// In nanoseconds: from 100 ms to seven minutes.
inline constexpr std::array<std::uint64_t, 13> long_work_bounds = doubling_from<13>(100'000'000);
/// In nanoseconds: from 100 ms to a minute.
inline constexpr std::array<std::uint64_t, 10> transfer_bounds = doubling_from<10>(100'000'000);

/// The snapshots to one peer, or from one.
struct SnapshotCounts {
  /// Ends the transfer that is under way, if there is one. Returns whether one has succeeded.
  bool end(Instant now, bool has_succeeded) {
    if (!began.has_value()) return false;
    ++(has_succeeded ? successes : failures);
    if (has_succeeded) nanoseconds.record(static_cast<std::uint64_t>((now - *began).nanoseconds()));
    began.reset();
    return has_succeeded;
  }
  void begin(Instant now) {
    end(now, false);
    began = now;
  }

  std::optional<Instant> began;
  std::uint64_t successes = 0;
  std::uint64_t failures = 0;
  Histogram<transfer_bounds> nanoseconds;
  METASTORE_FIELDS(began, successes, failures, nanoseconds);
};

/// Cheap enough to be read in every turn, to tell what the turn did.
struct ReplicaProgress {
  LogIndex applied;
  std::uint64_t records_compacted = 0;
  bool is_leader = false;
  raft::Role role = raft::Role::follower;
  Term term;
  MemberId leader;
  std::uint64_t campaigns = 0;
};

/// What the replica itself counts.
struct ReplicaCounts {
  std::uint64_t leader_changes = 0;                      ///< How often a new leader became known.
  std::uint64_t proposals_failed = 0;                    ///< Proposals that were not applied by their deadline.
  std::uint64_t reads_failed = 0;                        ///< ReadIndex rounds that lost their leader.
  std::uint64_t reads_late = 0;                          ///< Reads that were not served by their deadline.
  Histogram<compaction_bounds> compaction_milliseconds;  ///< From applying the entry until all memory was freed.
  std::optional<Instant> compacted_at;                   ///< When the last compaction was complete.
  Histogram<long_work_bounds> defragment_nanoseconds;
  std::map<MemberId, SnapshotCounts> snapshots_sent;
  std::map<MemberId, SnapshotCounts> snapshots_received;
  // The actions of Health.
  std::uint64_t step_downs = 0;
  std::uint64_t handovers = 0;
  std::uint64_t send_aways = 0;
  METASTORE_FIELDS(leader_changes, proposals_failed, reads_failed, reads_late, compaction_milliseconds, compacted_at,
                   defragment_nanoseconds, snapshots_sent, snapshots_received, step_downs, handovers, send_aways);
};

struct ReplicaMetrics {
  ReplicaCounts counts;
  kv::Counts requests;
  lease::Counts leases;
  Revision compact_revision;
  std::uint64_t keys = 0;
  std::uint64_t records_compacted = 0;
  std::uint64_t proposals_pending = 0;
  std::uint64_t watch_streams = 0;
  std::uint64_t watchers = 0;
  std::uint64_t slow_watchers = 0;
  std::uint64_t events_sent = 0;
  std::uint64_t auth_revision = 0;
  std::uint64_t cached_bytes = 0;   ///< Of the large values in memory.
  std::uint64_t missing_bytes = 0;  ///< Of those that are only on disk.
  std::uint64_t fetched_bytes = 0;
  bool is_defragmenting = false;
  bool is_installing = false;  ///< A snapshot.
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_METRICS_H_
