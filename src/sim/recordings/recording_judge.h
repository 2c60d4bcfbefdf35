// The oracles of a recording, for one member from one anchor on. Those of a simulated run need its whole history and
// its clients. These need only the anchor's state and the turns behind it. They take that state as true.
#ifndef METASTORE_SIM_RECORDINGS_RECORDING_JUDGE_H_
#define METASTORE_SIM_RECORDINGS_RECORDING_JUDGE_H_

#include "sim/judging/countdown.h"
#include "sim/judging/refusal_judge.h"
#include "sim/recordings/reply_judge.h"
#include "sim/recordings/watch_judge.h"

namespace metastore::sim {

class RecordingJudge {
 public:
  /// What was compared with the ledger.
  struct Judged {
    std::uint64_t entries = 0;
    std::uint64_t replies = 0;
    std::uint64_t events = 0;
    Judged operator+(const Judged& more) const {
      return {entries + more.entries, replies + more.replies, events + more.events};
    }
  };

  /// `source` numbers the recordings of `cluster` from 1 on. Requires, here and for each turn: the dialogue has
  /// just seen it.
  RecordingJudge(const Replica& replica, const Dialogue& dialogue, const Stamp& at, ClusterJudge& cluster,
                 std::uint64_t source);
  RecordingJudge(const RecordingJudge&) = delete;
  RecordingJudge& operator=(const RecordingJudge&) = delete;

  /// After the whole turn was stepped. `first` is the stamp of its first input. No call may follow a finding.
  std::optional<Finding> on_turn(std::span<const Input> inputs, const Effects& effects, const Stamp& first);
  Judged judged() const { return {entries_, replies_.judged(), watches_->judged()}; }

 private:
  void adopt(const Stamp& at);
  std::optional<Finding> judge(std::span<const Input> inputs, const Effects& effects, const Stamp& last);
  /// Each call with a deadline, and each put, ends in time. Each refusal has a cause.
  std::optional<Finding> judge_calls(std::span<const Input> inputs, const ReplicaStatus& status,
                                     const Effects& effects);
  std::optional<Finding> follow_log(const Stamp& last);
  std::optional<Finding> on_line(const Dialogue::Line& line);

  const Replica& replica_;
  const Dialogue& dialogue_;
  ClusterJudge& cluster_;
  const std::uint64_t source_;
  Ledger ledger_;
  ReplyJudge replies_{ledger_, cluster_, source_};
  std::optional<WatchJudge> watches_;
  std::optional<Countdown> countdown_;
  RefusalJudge refusals_{replica_, true};
  std::set<std::pair<Instant, RequestId>> due_;
  std::map<RequestId, Instant> open_;  ///< The same, by call.
  std::uint64_t entries_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RECORDINGS_RECORDING_JUDGE_H_
