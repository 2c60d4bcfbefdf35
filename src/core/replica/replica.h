// The state machine of one member: it turns inputs into effects. The replica joins Raft, the applied state and the open
// client calls. Each of its parts has one task. It must never use a clock, a disk, a socket, entropy or a thread
// (docs/internals/architecture.md has the laws).
#ifndef METASTORE_CORE_REPLICA_REPLICA_H_
#define METASTORE_CORE_REPLICA_REPLICA_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/mvcc/quota_usage.h"
#include "core/replica/boundary/applied_entry.h"
#include "core/replica/boundary/peer_messages.h"
#include "core/replica/boundary/status.h"
#include "core/replica/read_server.h"
#include "core/replica/router.h"
#include "core/replica/shared/pin_bounds.h"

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

  ReplicaStatus status() const { return read_server_.status(); }
  /// See LeaderObserver::awaits_until().
  Instant awaits_leader_until(Instant now, Instant deadline) const;
  ReplicaMetrics metrics() const;
  ReplicaProgress progress() const {
    return {state_.applied_index, state_.store().freed_records(), state_.is_leader(),     state_.raft.role(),
            state_.raft.term(),   state_.raft.leader(),           state_.raft.campaigns()};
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
  PinBounds pin_bounds() const { return PinBounds(state_); }
  const Memory& memory() const { return state_.memory; }
  const mvcc::QuotaUsage& quota_usage() const;
  bool is_memory_full(std::uint64_t more_bytes = 0) const { return state_.is_memory_full(more_bytes); }
  bool differs() const { return state_.differs(); }
  bool is_outvoted() const { return state_.standing == Standing::outvoted; }
  bool has_store() const { return state_.has_store; }
  /// Whether an exit now would leave the cluster without a leader, although a transfer may prevent that.
  bool is_resigning() const;
  /// See MemberFacts.
  bool is_engine_behind() const;
  /// Whether the next entry waits for the running checkpoint, because the last ones have changed too much.
  bool awaits_checkpoint() const;
  const std::string& defragment_failure() const;
  /// See Health for these two.
  bool sends_clients_away() const;
  bool is_reported_down(Instant now, MemberId member) const;
  const Calls& calls() const { return calls_; }
  std::uint64_t proposals_pending() const { return calls_.waiting.proposals(); }
  /// The hash of the whole replicated state at the last applied entry.
  std::uint64_t hash() const { return state_.hash(); }
  void check_invariants() const;

  const Config& config() const { return state_.config; }
  const kv::Applier& applier() const { return *state_.applier; }
  /// The hash that this member compares with its peers.
  const std::optional<StateHash>& compared_hash() const;
  /// Whether the configuration, the fields and the records of all checkpoints so far are the whole state. That is so
  /// between turns, if no record is new, and no entry, hash, received snapshot or freeing of records is under way.
  bool can_be_saved() const;
  /// Prepares to continue with another host, whose storage has everything that was written. Returns the inputs that
  /// the former host owed. None, and nothing changes, while a snapshot or a backup is under way.
  std::optional<std::vector<Event>> change_host();
  /// From now on, each turn leaves a trail.
  void keep_trail() { trail_.emplace(); }
  /// That of the last whole turn.
  const Trail& trail() const { return last_trail_; }
  /// From now on, take_applied() returns the applied entries. The first one stands for the present state.
  void keep_applied() {
    keeps_applied_ = true;
    note_applied(state_.raft.mark_at(state_.applied_index).term, nullptr);
  }
  std::vector<AppliedEntry> take_applied() { return std::exchange(applied_, {}); }

 private:
  void on_peer_message(Instant now, const Envelope& envelope, Effects& effects);

  /// Runs the four phases below, in their order.
  void end_turn(Instant now, Effects& effects);
  /// Applies committed entries. They change the state, which can make new proposals due.
  void advance_state(Instant now, Effects& effects);
  void propose_due(Instant now, Effects& effects);
  /// Everything that the turn has gathered leaves together: one log write, one message per peer, one ReadIndex round.
  void flush_raft(Instant now, Effects& effects);
  /// Responds to requests and streams, within this step's budget.
  void serve_clients(Instant now, Effects& effects);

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
  /// The state differs from that of the peers. The member may have stepped down for that in this turn.
  void stop_serving_keys(Effects& effects);
  void make_room_for_snapshot(Effects& effects);
  void charge_memory();
  void grant(Instant now, Effects& effects);
  void on_fetched(const Fetched& event, Effects& effects);
  void take_raft_output(Effects& effects);
  Instant wake_at(Instant now) const;

  ReplicaState state_;
  Calls calls_;
  const std::unique_ptr<Parts> own_parts_;
  Parts& parts_ = *own_parts_;
  std::optional<Trail> trail_;
  Router router_{state_, calls_, parts_, trail_};
  ReadServer read_server_{state_, calls_, parts_};
  Trail last_trail_;
  bool keeps_applied_ = false;
  std::vector<AppliedEntry> applied_;
  std::uint64_t entry_work_bytes_ = 0;  ///< Of the entry that is being applied.
  // No decision depends on trail_, last_trail_, keeps_applied_, applied_ and entry_work_bytes_.
  // It has no state: read_server_.
  METASTORE_FIELDS(state_, calls_, parts_, router_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REPLICA_H_
