// The oracles of a recording, for one member from one anchor on. Those of a simulated run need its whole history and
// its clients. These need only the anchor's state and the turns behind it. They take that state as true.
#ifndef METASTORE_SIM_ORACLES_SUITE_RECORDING_ORACLES_H_
#define METASTORE_SIM_ORACLES_SUITE_RECORDING_ORACLES_H_

#include "sim/oracles/calls/recorded_quotas.h"
#include "sim/oracles/calls/refusals.h"
#include "sim/oracles/kv/recorded_proposals.h"
#include "sim/oracles/kv/recorded_replies.h"
#include "sim/oracles/lease/countdown.h"
#include "sim/oracles/liveness/stuck_leader.h"
#include "sim/oracles/watch/recorded_watches.h"

namespace metastore::sim {

/// All that a replay of one member can report.
inline constexpr Oracle replay_oracles[] = {
    Oracle::one_leader_one_log,    Oracle::quorum_serves,   Oracle::one_reply,
    Oracle::no_needless_refusal,   Oracle::exact_quotas,    Oracle::valid_protocol,
    Oracle::exact_permissions,     Oracle::members_agree,   Oracle::no_lost_write,
    Oracle::strictly_serializable, Oracle::keeps_retention, Oracle::no_missed_event,
    Oracle::response_per_revision, Oracle::expires_on_time, Oracle::replays_exactly};

class RecordingOracles {
 public:
  /// What was compared with the expected state.
  struct Checked {
    std::uint64_t entries = 0;
    std::uint64_t replies = 0;
    std::uint64_t events = 0;
    Checked operator+(const Checked& more) const {
      return {entries + more.entries, replies + more.replies, events + more.events};
    }
  };

  /// `source` numbers the recordings of `cluster` from 1 on. Requires, here and for each turn: the dialogue has
  /// just seen it. `disk`: see recorder::recall_messages().
  RecordingOracles(const Replica& replica, const explain::Dialogue& dialogue, const explain::TracePoint& at,
                   RecordedClusterOracle& cluster, std::uint64_t source, port::RecordSource* disk = nullptr);
  RecordingOracles(const RecordingOracles&) = delete;
  RecordingOracles& operator=(const RecordingOracles&) = delete;

  /// After the whole turn was stepped. `first` is the stamp of its first input. No call may follow a finding.
  std::optional<Finding> on_turn(std::span<const Input> inputs, const Effects& effects,
                                 const explain::TracePoint& first);
  /// An error if they could not read the member's state. Then they have not checked the turn, and no other may follow.
  const port::StorageStatus& status() const { return status_; }
  Checked checked() const { return {entries_, replies_.checked(), watches_->checked()}; }

 private:
  void adopt(const explain::TracePoint& at);
  /// Keeps their memory in proportion to the store.
  void forget(const explain::TracePoint& at);
  std::optional<Finding> check(std::span<const Input> inputs, const Effects& effects, const explain::TracePoint& last);
  /// Each call with a deadline, and each put, ends in time. Each refusal has a cause.
  std::optional<Finding> check_calls(std::span<const Input> inputs, const ReplicaStatus& status,
                                     const Effects& effects);
  std::optional<Finding> follow_log(const explain::TracePoint& last);
  std::optional<Finding> on_line(const explain::Dialogue::Line& line);

  const Replica& replica_;
  const explain::Dialogue& dialogue_;
  RecordedClusterOracle& cluster_;
  const std::uint64_t source_;
  port::RecordSource* const disk_;
  port::StorageStatus status_ = Done{};
  ExpectedState expected_state_;
  Instant forgets_at_;
  Instant unforgotten_since_ = Instant::never();  ///< Compacted history waits for a client since then.
  std::optional<RecordedQuotaOracle> quotas_;
  std::optional<RecordedProposalOracle> proposals_;
  ReadConfirmations confirmations_;
  RecordedReplyOracle replies_{expected_state_, confirmations_, cluster_, source_};
  std::optional<RecordedWatchOracle> watches_;
  std::optional<Countdown> countdown_;
  RefusalOracle refusals_{replica_, true};
  StuckLeaderOracle stuck_leader_{replica_};
  std::set<std::pair<Instant, RequestId>> due_;
  struct Open {
    Instant due;
    Instant deadline;  ///< The client's.
  };
  std::map<RequestId, Open> open_;  ///< The same, by call.
  std::uint64_t entries_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_SUITE_RECORDING_ORACLES_H_
