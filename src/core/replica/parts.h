// The parts of a replica. Each has one task, and these two functions:
// - wake_at(now) returns when it next has something to do, or `now` if it has work left.
// - on_replaced() forgets what it knows of the applied state, which a snapshot has just replaced.
// No header includes this one, so that an edit of a part rebuilds little.
#ifndef METASTORE_CORE_REPLICA_PARTS_H_
#define METASTORE_CORE_REPLICA_PARTS_H_

#include "core/replica/catch_up_pace.h"
#include "core/replica/lease_duty.h"
#include "core/replica/maintenance/backups.h"
#include "core/replica/maintenance/compactions.h"
#include "core/replica/maintenance/defragmentation.h"
#include "core/replica/maintenance/key_hashes.h"
#include "core/replica/maintenance/record_check.h"
#include "core/replica/maintenance/space_alarm.h"
#include "core/replica/maintenance/state_comparison.h"
#include "core/replica/members/health.h"
#include "core/replica/members/initial_root.h"
#include "core/replica/members/leader_observer.h"
#include "core/replica/members/leader_transfers.h"
#include "core/replica/members/peer_list.h"
#include "core/replica/members/publication.h"
#include "core/replica/members/replacements.h"
#include "core/replica/requests/large_transactions.h"
#include "core/replica/requests/leader_calls.h"
#include "core/replica/requests/logins.h"
#include "core/replica/requests/prefix_quotas.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/requests/rewrites.h"
#include "core/replica/requests/update_replies.h"
#include "core/replica/snapshots/checkpoint_schedule.h"
#include "core/replica/snapshots/snapshot_exchange.h"
#include "core/replica/values/prefetcher.h"
#include "core/replica/values/value_cache.h"

namespace metastore {

struct Parts {
  ReplicaState& state;
  Calls& calls;
  const Instant began;

  CheckpointSchedule checkpoints{state};
  SnapshotExchange snapshots{state, checkpoints};
  LeaderObserver leader{state, calls};
  Reconfiguration changes{state, calls};
  ProposalRouter proposals{state, calls, changes, checkpoints};
  UpdateReplies update_replies{state, calls, proposals};
  LargeTransactions large_transactions{state, calls.waiting};
  Rewrites rewrites{state, calls.waiting, checkpoints};
  LeaderCalls leader_calls{state, calls};
  Logins logins{state, calls, proposals};
  LeaseDuty leases{state, calls, leader_calls};
  SpaceAlarm space{state, calls, proposals, changes};
  StateComparison comparison{state, calls, proposals, changes, leader, began};
  RecordCheck records{state, began};
  KeyHashes key_hashes{state, calls};
  Backups backups{state, calls, checkpoints};
  Compactions compactions{state, calls, snapshots, backups, began};
  Defragmentation defragmentation{state, calls, space, checkpoints};
  LeaderTransfers transfers{state, calls};
  Publication publication{state, calls, proposals, leader, began};
  PeerList peers{state};
  Prefetcher prefetcher{state, calls.watches};
  ValueCache values{state, checkpoints};
  CatchUpPace pace{state, changes};
  Replacements replacements{state, changes, transfers};
  PrefixQuotas quotas{state, calls};
  Health health{state, calls, changes, publication, replacements};
  InitialRoot initial_root{state};
  METASTORE_FIELDS(checkpoints, snapshots, leader, changes, proposals, update_replies, large_transactions, rewrites,
                   leader_calls, logins, leases, space, comparison, records, key_hashes, backups, compactions,
                   defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements, quotas,
                   health, initial_root);
};

/// Calls `function` with all parts.
void with_all(auto& parts, const auto& function) {
  Fields::visit(parts, [&function](std::string_view, auto&... part) { function(part...); });
}

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_PARTS_H_
