// Replaces a member that has lost its data (decisions: Replacing a member). A process that waits at the member's URL
// asks for that each time that this member dials it, and gets a verdict. A member with damaged files asks while it
// still runs. The leader removes the member, and names the successor in that entry. From then on, every leader adds the
// successor as a learner and promotes it. It must never begin a replacement without a request.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_REPLACEMENTS_H_
#define METASTORE_CORE_REPLICA_MEMBERS_REPLACEMENTS_H_

#include "core/base/fields.h"
#include "core/replica/boundary/input.h"
#include "core/replica/members/leader_transfers.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class Replacements {
 public:
  Replacements(ReplicaState& state, const Reconfiguration& changes, LeaderTransfers& transfers)
      : state_(state), changes_(changes), transfers_(transfers) {}

  void on_asked(Instant now, const RejoinAsked& asked);
  void on_request(Instant now, MemberId from, const ReplacementRequest& request);
  /// As the leader: takes the next step of the replacement that is under way.
  void run(Instant now, Effects& effects);
  void on_replaced() {}
  /// Never, because heartbeats wake a leader that has peers.
  Instant wake_at(Instant) const { return Instant::never(); }
  bool is_damaged() const { return is_damaged_; }

 private:
  RejoinVerdict judge(Instant now, const RejoinAsked& asked, const Member& member) const;
  /// Whether the cluster can do without `member`, and take its successor. Requires: is_table_current().
  RejoinVerdict judge_removal(Instant now, const Member& member) const;
  /// For a process with the data id that the table has for `member`.
  RejoinVerdict judge_first_start(const Member& member) const;
  /// Whether this member leads, and counts on entries that `member` has acknowledged.
  bool has_acknowledged(MemberId member) const;
  /// Whether this leader has applied all changes, all entries of former leaders, and the data ids that it has noted.
  bool is_table_current() const;
  /// Whether `member` is the only other voter, in the log and in the member table, and the log has no publication of
  /// it. No entry can be committed before it starts. This member stays in every quorum until that publication
  /// (needs_both_voters), so it does not matter what the other one may have forgotten.
  bool is_second_voter(MemberId member) const;
  /// Whether the voters that answer this leader are a majority without `member`.
  bool has_majority_without(Instant now, MemberId member) const;
  bool has_learners_place(const Member& member) const;
  void ask_leader(Instant now);
  /// Proposes the removal of `member`, with a successor that has this data id.
  void replace(Instant now, const Member& member, DataId data_id);
  void propose(Instant now, const MembershipChange& change);
  /// A running member gets no verdict, so the leader logs which members block its replacement.
  void report_unstarted(Instant now, MemberId damaged);
  void report_progress(Instant now, MemberId successor, Effects& effects);

  ReplicaState& state_;
  const Reconfiguration& changes_;
  LeaderTransfers& transfers_;
  bool is_damaged_ = false;   ///< This member has asked for its own replacement.
  MemberId transferred_for_;  ///< The last successor for which this member has given up its leadership.
  LogIndex noted_at_;         ///< The last entry in which this member has noted another one's data id.
  Instant reports_at_ = Instant::from_nanoseconds(0);
  METASTORE_FIELDS(is_damaged_, transferred_for_, noted_at_, reports_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_REPLACEMENTS_H_
