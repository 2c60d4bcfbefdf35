// The state machine of one member: it turns inputs into effects. The replica joins Raft, the applied state and the open
// client calls. Each of its parts has one task. It must never use a clock, a disk, a socket, entropy or a thread
// (docs/internals/architecture.md has the laws).
#ifndef METASTORE_CORE_REPLICA_REPLICA_H_
#define METASTORE_CORE_REPLICA_REPLICA_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/boundary/applied_entry.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/boundary/status.h"
#include "core/replica/catch_up_pace.h"
#include "core/replica/lease_duty.h"
#include "core/replica/maintenance/backups.h"
#include "core/replica/maintenance/compactions.h"
#include "core/replica/maintenance/defragmentation.h"
#include "core/replica/maintenance/key_hashes.h"
#include "core/replica/maintenance/space_alarm.h"
#include "core/replica/maintenance/state_comparison.h"
#include "core/replica/members/health.h"
#include "core/replica/members/initial_root.h"
#include "core/replica/members/leader_observer.h"
#include "core/replica/members/leader_transfers.h"
#include "core/replica/members/peer_list.h"
#include "core/replica/members/publication.h"
#include "core/replica/members/replacements.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/large_transactions.h"
#include "core/replica/requests/leader_calls.h"
#include "core/replica/requests/logins.h"
#include "core/replica/requests/prefix_quotas.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/checkpoint_schedule.h"
#include "core/replica/snapshots/snapshot_exchange.h"
#include "core/replica/trail.h"
#include "core/replica/values/prefetcher.h"
#include "core/replica/values/value_cache.h"

namespace metastore {

class Replica {
 public:
  Replica(const Config& config, Recovered recovered, Instant now);
  /// Not inline, so that its many templates are compiled once.
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  /// Appends to `effects` and never clears it; `wake_at` is overwritten by BatchEnded.
  void step(const Input& input, Effects& effects);

  ReplicaStatus status() const;
  /// See LeaderObserver::awaits_until().
  Instant awaits_leader_until(Instant now, Instant deadline) const { return parts_.leader.awaits_until(now, deadline); }
  ReplicaMetrics metrics() const;
  ReplicaProgress progress() const {
    return {state_.applied_index, state_.store().freed_records(), state_.is_leader()};
  }
  const Members& members() const { return state_.members; }
  /// The state of each peer, as this member knows it. Empty unless this member leads.
  std::vector<raft::PeerStatus> peers() const { return state_.raft.peers(); }
  /// Read-only access for tests and metrics.
  const raft::Raft& raft() const { return state_.raft; }
  const mvcc::Store& store() const { return state_.store(); }
  const lease::Lessor& lessor() const { return state_.lessor(); }
  const auth::Accounts& accounts() const { return state_.accounts(); }
  const mvcc::Holds& holds() const { return state_.holds; }
  const Memory& memory() const { return state_.memory; }
  const mvcc::QuotaUsage& quota_usage() const { return parts_.quotas.usage(); }
  bool is_memory_full(std::uint64_t more_bytes = 0) const { return state_.is_memory_full(more_bytes); }
  /// False while its memory is needed for a snapshot. The member then applies nothing, and refuses clients.
  bool has_store() const { return has_store_; }
  /// Whether an exit now would leave the cluster without a leader, although a transfer may prevent that.
  bool is_resigning() const { return parts_.transfers.is_resigning() || raft().transferee() != MemberId(); }
  /// See MemberFacts.
  bool is_engine_behind() const;
  const std::string& defragment_failure() const { return parts_.defragmentation.failure(); }
  const Health& health() const { return parts_.health; }
  const Calls& calls() const { return calls_; }
  std::uint64_t proposals_pending() const { return calls_.waiting.proposals(); }
  /// The hash of the whole replicated state at the last applied entry.
  std::uint64_t hash() const { return state_.hash(); }
  void check_invariants() const;

  const Config& config() const { return state_.config; }
  const kv::Applier& applier() const { return *state_.applier; }
  /// The hash that this member compares with its peers.
  const std::optional<StateHash>& compared_hash() const { return parts_.comparison.own(); }
  /// Whether the configuration, the fields and the records of all checkpoints so far are the whole state. That is so
  /// between turns, if no record is new, and no entry, hash, received snapshot or freeing of records is under way.
  bool can_be_saved() const;
  /// Prepares to continue with another host, whose storage has everything that was written. Returns the inputs that
  /// the former host owed. None, and nothing changes, while a snapshot or a backup is under way.
  std::optional<std::vector<Event>> change_host();
  /// From now on, each turn leaves a trail.
  void keep_trail() { keeps_trail_ = true; }
  /// That of the last whole turn.
  const Trail& trail() const { return last_trail_; }
  /// From now on, take_applied() returns the applied entries. The first one stands for the present state.
  void keep_applied() {
    keeps_applied_ = true;
    note_applied(state_.raft.mark_at(state_.applied_index).term, nullptr);
  }
  std::vector<AppliedEntry> take_applied() { return std::exchange(applied_, {}); }

 private:
  /// Each part has wake_at(now), which returns when the part next has something to do, or `now` if it has work left.
  struct Parts {
    Parts(ReplicaState& state, Calls& calls, Instant now);

    CheckpointSchedule checkpoints;
    SnapshotExchange snapshots;
    LeaderObserver leader;
    Reconfiguration changes;
    ProposalRouter proposals;
    LargeTransactions large_transactions;
    LeaderCalls leader_calls;
    Logins logins;
    LeaseDuty leases;
    SpaceAlarm space;
    StateComparison comparison;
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
    METASTORE_FIELDS(checkpoints, snapshots, leader, changes, proposals, large_transactions, leader_calls, logins,
                     leases, space, comparison, key_hashes, backups, compactions, defragmentation, transfers,
                     publication, peers, prefetcher, values, pace, replacements, quotas, health, initial_root);
  };

  // Requests of clients and peers, as they arrive.
  void on_request(Instant now, const ClientRequest& client, Effects& effects);
  /// Holds the call until this member has caught up (see Admissions). Returns false if it was refused instead.
  bool hold(Instant now, RequestId id, Instant deadline, Effects& effects);
  /// Refuses the call if this member has no memory for it. Returns true then.
  bool turns_away(RequestId id, Effects& effects);
  void admit(Instant now, RequestId id, Effects& effects);
  void dispatch(Instant now, const ClientRequest& client, Effects& effects);
  void propose(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects);
  void submit(Instant now, Proposal&& proposal, bool is_large_txn, Effects& effects);
  /// Whether the txn compares so many keys that it must wait for its turn.
  bool is_large(const kv::TxnRequest* txn) const;
  void change_members(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects);
  void open_stream(Instant now, const StreamOpened& stream, Effects& effects);
  void on_stream_request(Instant now, const StreamRequest& message, Effects& effects);
  void end_requests(const StreamRequestsEnded& end, Effects& effects);
  void request_watch(Instant now, const StreamRequest& message, Effects& effects);
  void watch_health(const StreamRequest& message, Effects& effects);
  void on_peer_message(Instant now, const Envelope& envelope, Effects& effects);

  // Work at the end of a turn.
  void end_turn(Instant now, Effects& effects);
  void apply_committed(Instant now, Effects& effects);
  /// Returns false if the entry continues in the next step.
  bool apply_command(Instant now, const raft::Entry& entry, Effects& effects);
  /// `entry` is null if no entry has led to the state.
  void note_applied(Term term, const raft::Entry* entry) {
    const bool has_command = entry != nullptr && entry->type == raft::EntryType::normal;
    applied_.push_back({{state_.applied_index, term, store().current_revision(), applier().hash(), members().hash()},
                        has_command ? entry->data : Bytes(),
                        entry != nullptr});
  }
  void answer_proposal(Waiting::Key key, kv::Applied& applied, Effects& effects);
  void on_snapshot_installed(const ImageInstalled& event, Effects& effects);
  void end_readers(Effects& effects);
  void make_room_for_snapshot(Effects& effects);
  void charge_memory();
  void grant(Effects& effects);
  void on_fetched(const Fetched& event, Effects& effects);
  void take_raft_output(Effects& effects);
  void take_confirmed_reads();
  void serve_reads(Instant now, Effects& effects);
  /// For the read of a write that the prefix quotas hold.
  void decide_write(Instant now, Read& read, Effects& effects);
  /// Returns true if the read needs a missing value. It then waits for that, or is refused.
  bool awaits_values(Read& read, Effects& effects);
  void serve(Instant now, const kv::Request& request, const Asker& asker, Effects& effects);
  void list(const kv::Request& request, const Asker& asker, Effects& effects);
  bool is_large_get(const Read& read) const;
  void refuse_late(Instant now, Effects& effects);
  ErrorCode explain_timeout(const Waiting::Expired& expired) const;
  Instant wake_at(Instant now) const;

  ReplicaState state_;
  Calls calls_;
  Parts parts_;
  std::vector<Waiting::Key> admitted_;  ///< Held calls that continue in the next turn.
  bool has_store_ = true;
  bool is_stopping_ = false;
  bool reads_are_behind_ = false;  ///< The last step has left ready reads.
  bool keeps_trail_ = false;
  Trail trail_;
  Trail last_trail_;
  bool keeps_applied_ = false;
  std::vector<AppliedEntry> applied_;
  // No decision depends on keeps_trail_, trail_, last_trail_, keeps_applied_ and applied_.
  METASTORE_FIELDS(state_, calls_, parts_, admitted_, has_store_, is_stopping_, reads_are_behind_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REPLICA_H_
