#include "sim/oracles/raft/leadership.h"

#include <algorithm>

namespace metastore::sim {

void LeadershipOracle::on_input(const Input& input, const Allegiance& before) {
  see(before);
  now_ = input.now;
  const Event& event = input.event;
  cause_ = !leads() && now_ >= leader_heard_at_ + terms_.election_timeout ? Cause::silence : Cause::none;
  is_report_ = holds_alternative<PeerReported>(event);
  if (const auto* envelope = get_if<Envelope>(&event)) {
    if (hear(*envelope)) cause_ = Cause::other;
  } else if (holds_alternative<Woken>(event)) {
    if (leads()) cause_ = cause_to_step_down(before.voters);
  } else if (const auto* written = get_if<LogWritten>(&event)) {
    while (!unwritten_.empty() && unwritten_.front().first <= written->id) unwritten_.pop_front();
  } else if (const auto* request = get_if<ClientRequest>(&event)) {
    if (request->method == kv::Method::move_leader) transfers_asked_.insert(request->id);
  } else if (const auto* gone = get_if<PeerUnreachable>(&event)) {
    if (gone->peer == last_.leader) cause_ = Cause::other;
  } else if (const auto* rejoin = get_if<RejoinAsked>(&event)) {
    is_leaving_ = is_leaving_ || rejoin->member == terms_.self;
  } else if (holds_alternative<Stopping>(event)) {
    is_leaving_ = true;
  }
}

LeadershipOracle::Cause LeadershipOracle::cause_to_step_down(std::span<const MemberId> voters) {
  // A write that waits for a few syncs is normal, however slow the disks are.
  const Duration stall = std::clamp(terms_.sync_min * 5, terms_.election_timeout, terms_.election_timeout * 10);
  if (voters.size() == 1 && voters.front() == terms_.self) return Cause::none;
  if (!unwritten_.empty() && now_ >= unwritten_.front().second + stall) return Cause::other;
  const auto is_heard = [this](MemberId id) {
    return id == terms_.self || now_ < std::max(heard_at_[id], led_since_) + terms_.election_timeout;
  };
  return std::ranges::count_if(voters, is_heard) * 2 > std::ssize(voters) ? Cause::none : Cause::silence;
}

bool LeadershipOracle::hear(const Envelope& envelope) {
  const PeerMessage& message = envelope.message;
  const bool is_from_leader = envelope.from == last_.leader;
  const auto hear_leader = [this](Term term) {
    if (term >= last_.term) leader_heard_at_ = now_;
    return term > last_.term;
  };
  if (const auto* append = get_if<raft::AppendRequest>(&message)) {
    has_heartbeat_ = has_heartbeat_ || (append->term == last_.term && append->entries.empty());
    return hear_leader(append->term);
  }
  if (const auto* reply = get_if<raft::AppendReply>(&message)) {
    if (reply->term == last_.term) heard_at_[envelope.from] = now_;
    return reply->term > last_.term;
  }
  if (const auto* offer = get_if<raft::SnapshotOffer>(&message)) return hear_leader(offer->term);
  if (const auto* vote = get_if<raft::VoteReply>(&message)) return vote->term > last_.term;
  if (const auto* asked = get_if<raft::VoteRequest>(&message))
    return !asked->pre_vote && asked->term >= last_.term && (asked->leader_transfer || is_from_leader);
  if (const auto* order = get_if<raft::TimeoutNow>(&message)) return is_from_leader && order->term == last_.term;
  const auto* read = get_if<raft::ReadIndexReply>(&message);
  return read != nullptr && is_from_leader && read->term == last_.term && !read->confirmed;
}

void LeadershipOracle::see(const Allegiance& current) {
  if (current.leader != last_.leader || current.term != last_.term) {
    if (leads()) {
      const bool is_removed = !std::ranges::contains(current.voters, terms_.self);
      if (is_report_) owed_ = raft::Resignation::blocked_entries;
      if (cause_ == Cause::none && !is_removed && !is_report_ && !current.differs)
        wrong_ = "steps down without a cause";
      has_left_for_silence_ = cause_ == Cause::silence;
      may_name_successor_ = true;
    } else if (last_.leader != MemberId() && cause_ == Cause::none) {
      wrong_ = "gives up a leader that it has heard within an election timeout";
    }
    led_since_ = now_;
    sent_at_.clear();
  }
  if (current.is_transferring && !last_.is_transferring) {
    if (is_report_) owed_ = raft::Resignation::better_voter;
    if (!is_report_ && !is_leaving_ && !current.differs && transfers_asked_.empty())
      wrong_ = "transfers leadership without a request";
  }
  may_name_successor_ = may_name_successor_ || current.is_transferring;
  last_ = {current.term, current.leader, current.is_transferring};
}

void LeadershipOracle::check_messages(const Effects& effects, std::span<const MemberId> voters) {
  for (const Envelope& envelope : effects.messages) {
    const PeerMessage& message = envelope.message;
    if (holds_alternative<raft::AppendRequest>(message)) sent_at_[envelope.to] = now_;
    if (holds_alternative<raft::AppendReply>(message)) answered_at_ = now_;
    if (holds_alternative<raft::TimeoutNow>(message) && !may_name_successor_)
      wrong_ = "names a successor, and leads on";
    const auto* read = get_if<raft::ReadIndexReply>(&message);
    if (read != nullptr && !read->confirmed && leads() && read->term == last_.term) wrong_ = "denies that it leads";
  }
  // An answer may wait for the write of a term or of a snapshot's mark.
  if (has_heartbeat_ && unwritten_.empty() && !effects.log_loss && now_ > answered_at_ + terms_.heartbeat)
    wrong_ = "does not answer a heartbeat";
  if (!leads()) return;
  for (const MemberId id : voters) {
    if (id != terms_.self && sent_at_.try_emplace(id, now_).first->second + terms_.heartbeat < effects.wake_at)
      wrong_ = "does not send a heartbeat in time";
  }
}

std::string_view LeadershipOracle::on_turn(const Effects& effects, const Allegiance& after) {
  see(after);
  if (const auto owed = std::exchange(owed_, {}); owed && !std::ranges::contains(effects.resignations, *owed))
    wrong_ = "resigns at a health report, and gives no cause for that";
  for (const raft::LogWrite& write : effects.log_writes) unwritten_.emplace_back(write.id, now_);
  for (const Reply& reply : effects.replies) transfers_asked_.erase(reply.id);
  check_messages(effects, after.voters);
  may_name_successor_ = has_heartbeat_ = false;
  return std::exchange(wrong_, {});
}

}  // namespace metastore::sim
