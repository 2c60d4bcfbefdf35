// The parts of a replica. Each has one task, and these two functions:
// - wake_at(now) returns when it next has something to do, or `now` if it has work left.
// - on_replaced() forgets what it knows of the applied state, which a snapshot has just replaced.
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
  Parts(ReplicaState& state, Calls& calls, Instant now)
      : checkpoints(state),
        snapshots(state, checkpoints),
        leader(state, calls),
        changes(state, calls),
        proposals(state, calls, changes, checkpoints),
        update_replies(state, calls, proposals),
        large_transactions(state, calls.waiting),
        rewrites(state, calls.waiting, checkpoints),
        leader_calls(state, calls),
        logins(state, calls, proposals),
        leases(state, calls, leader_calls),
        space(state, calls, proposals, changes),
        comparison(state, calls, proposals, changes, leader, now),
        records(state, now),
        key_hashes(state, calls),
        backups(state, calls, checkpoints),
        compactions(state, calls, snapshots, backups, now),
        defragmentation(state, calls, space, checkpoints),
        transfers(state, calls),
        publication(state, calls, proposals, leader, now),
        peers(state),
        prefetcher(state, calls.watches),
        values(state, checkpoints),
        pace(state, changes),
        replacements(state, changes, transfers),
        quotas(state, calls),
        health(state, calls, changes, publication, replacements),
        initial_root(state) {}

  CheckpointSchedule checkpoints;
  SnapshotExchange snapshots;
  LeaderObserver leader;
  Reconfiguration changes;
  ProposalRouter proposals;
  UpdateReplies update_replies;
  LargeTransactions large_transactions;
  Rewrites rewrites;
  LeaderCalls leader_calls;
  Logins logins;
  LeaseDuty leases;
  SpaceAlarm space;
  StateComparison comparison;
  RecordCheck records;
  KeyHashes key_hashes;
  Backups backups;
  Compactions compactions;
  Defragmentation defragmentation;
  LeaderTransfers transfers;
  Publication publication;
  PeerList peers;
  Prefetcher prefetcher;
  ValueCache values;
  CatchUpPace pace;
  Replacements replacements;
  PrefixQuotas quotas;
  Health health;
  InitialRoot initial_root;
  METASTORE_FIELDS(checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins, leases,
                   space, comparison, key_hashes, backups, compactions, defragmentation, transfers, publication, peers,
                   prefetcher, values, pace, replacements, quotas, health, initial_root, rewrites, update_replies,
                   records);
};

/// Calls `function` with all parts. The binding names each one, so a new part does not compile until it is here.
auto with_all(auto& parts, const auto& function) {
  auto& [checkpoints, snapshots, leader, changes, proposals, update_replies, large_transactions, rewrites, leader_calls,
         logins, leases, space, comparison, records, key_hashes, backups, compactions, defragmentation, transfers,
         publication, peers, prefetcher, values, pace, replacements, quotas, health, initial_root] = parts;
  return function(checkpoints, snapshots, leader, changes, proposals, update_replies, large_transactions, rewrites,
                  leader_calls, logins, leases, space, comparison, records, key_hashes, backups, compactions,
                  defragmentation, transfers, publication, peers, prefetcher, values, pace, replacements, quotas,
                  health, initial_root);
}

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_PARTS_H_
