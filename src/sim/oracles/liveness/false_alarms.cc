#include "sim/oracles/liveness/false_alarms.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {

void FalseAlarmOracle::on_input(const Input& input) {
  now_ = input.now;
  // It stops listening. A bulk connection to a peer that does not listen either can then break for good.
  if (has_undialable_member_ && holds_alternative<Stopping>(input.event)) may_drop_large_packets_ = true;
  if (const auto* link = get_if<LinkChanged>(&input.event)) is_blocked_here_[link->peer] = link->is_blocked;
  if (const auto* envelope = get_if<Envelope>(&input.event)) {
    if (const auto* echo = get_if<raft::AppendReply>(&envelope->message)) answered_in_ = echo->term;
    const auto* reply = get_if<raft::ReadIndexReply>(&envelope->message);
    if (reply != nullptr && reply->confirmed) answered_in_ = reply->term;
  }
  const auto* reported = get_if<PeerReported>(&input.event);
  if (reported == nullptr) return;
  if (reported->report.serves) peer_served_at_ = std::max(peer_served_at_, reported->at);
  reporters_.push_back(reported->peer);
  blocked_since_.try_emplace(reported->peer, now_);
  if (!reported->report.is_blocked && !is_blocked_here_[reported->peer]) blocked_since_.erase(reported->peer);
}

bool FalseAlarmOracle::loses_large_messages(Duration timeout) const {
  const auto has_lasted = [&](const auto& link) { return now_ >= link.second + timeout * 5; };
  return may_drop_large_packets_ && std::ranges::any_of(blocked_since_, has_lasted);
}

std::string_view FalseAlarmOracle::check_leader(const Replica& replica, bool steps_down, Duration timeout) {
  const std::vector<MemberId>& voters = replica.raft().conf_state().voters;
  const Duration quiet = now_ - std::exchange(acted_at_, now_);
  if (quiet < back_off_) return "causes an election during its back-off";
  back_off_ = quiet > timeout * 1'280 ? timeout * 20 : std::clamp(back_off_ * 2, timeout * 20, timeout * 1'280);
  if (now_ < followed_at_ + timeout * 5) return "causes an election right after its own";
  const bool replicates = now_ < committed_at_ + timeout * 5 && !loses_large_messages(timeout);
  if (steps_down) return replicates ? "steps down, although it commits" : "";
  const auto is_silent = [&](MemberId id) {
    return id != replica.config().member && now_ >= heard_at_[id] + timeout * 5;
  };
  return std::ranges::any_of(voters, is_silent) ? "" : "hands over, although it reaches all voters";
}

std::string_view FalseAlarmOracle::on_turn(const Replica& replica, const Effects& effects) {
  const Duration timeout = std::max(replica.config().election_timeout, Duration::seconds(1));
  std::string_view wrong;
  for (const raft::Resignation cause : effects.resignations) {
    const bool steps_down = cause == raft::Resignation::blocked_entries;
    if (steps_down || cause == raft::Resignation::better_voter) wrong = check_leader(replica, steps_down, timeout);
  }
  for (const MemberId id : std::exchange(reporters_, {})) heard_at_[id] = now_;
  const LogIndex applied = replica.progress().applied;
  if (std::exchange(applied_, applied) != applied) applied_at_ = now_;
  if (std::exchange(commit_, replica.raft().commit_index()) != replica.raft().commit_index()) committed_at_ = now_;
  if (replica.raft().leader() != MemberId()) led_at_ = now_;
  if (replica.raft().leader() != replica.config().member) followed_at_ = now_;
  const Reads& reads = replica.calls().reads;
  const bool is_answered = std::exchange(answered_in_, {}) == replica.raft().term() && led_at_ == now_;
  awaits_read_ = reads.has_gathered() || reads.confirmed() < reads.begun() || (awaits_read_ && !is_answered);
  if (!awaits_read_) read_at_ = now_;

  if (replica.sends_clients_away() && now_ >= peer_served_at_ + timeout * 2)
    return "sends its clients away, although no peer serves";
  if (effects.send_away == true && now_ < std::min({applied_at_, led_at_, read_at_}) + timeout * 5 &&
      !loses_large_messages(timeout))
    return "sends its clients away, although it makes progress";
  if ((effects.away_cause == AwayCause::no_leader && replica.raft().leader() != MemberId()) ||
      (effects.away_cause == AwayCause::stuck && now_ < applied_at_ + timeout * 5) ||
      (effects.away_cause == AwayCause::unconfirmed_reads && now_ < read_at_ + timeout * 5) ||
      effects.away_cause.has_value() != (effects.send_away == true))
    return "sends its clients away for a wrong cause";
  return wrong;
}

}  // namespace metastore::sim
