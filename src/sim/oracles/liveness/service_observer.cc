#include "sim/oracles/liveness/service_observer.h"

#include <algorithm>

namespace metastore::sim {

void ServiceObserver::on_input(const Input& input) {
  const Instant now = subject_.world.now();
  if (holds_alternative<ImageInstalled>(input.event)) {
    is_installing_ = false;
    service_.on_delay(now);
  }
  if (const auto* written = get_if<LogWritten>(&input.event)) hear_of_disk(written->id);
  if (const auto* fetched = get_if<Fetched>(&input.event)) {
    if (now - fetching_.extract(fetched->id).mapped() > slow_write(subject_.plan)) service_.on_delay(now);
  }
  if (const auto* envelope = get_if<Envelope>(&input.event)) {
    // The member must forget an unreachable leader. Only a later message lets it follow that one again.
    if (envelope->from == leader_ && std::exchange(refused_, MemberId()) == leader_) leader_ = MemberId();
    const auto* reply = get_if<raft::AppendReply>(&envelope->message);
    if (reply != nullptr && reply->accepted && reply->match_index >= subject_.replica().raft().floor_index())
      offered_.erase(envelope->from);
  }
  if (const auto* connected = get_if<PeerConnected>(&input.event)) service_.on_connection(now, connected->peer);
  if (const auto* refused = get_if<PeerUnreachable>(&input.event)) {
    service_.on_connection(now, refused->peer);
    if (refused->peer == leader_) refused_ = leader_;
  }
  if (const auto* lost = get_if<PeerLost>(&input.event)) service_.on_connection(now, lost->peer);
}

void ServiceObserver::on_turn(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = subject_.world.now();
  const raft::Raft& raft = subject_.replica().raft();
  const net::PeerCounts& counts = subject_.member->peer_link().counts();
  if (std::exchange(overflowed_, counts.messages_overflowed) < counts.messages_overflowed) {
    service_.on_message_fault(now);
  }
  // The input PeerConnected tells of the connection for small messages only.
  if (std::exchange(connections_, counts.connections) < counts.connections) service_.on_delay(now);
  for (const raft::LogWrite& write : effects.log_writes) {
    unwritten_.emplace_back(write.id, now);
    if (write.hard_state && write.hard_state->vote != MemberId() && status.leader == MemberId()) vote_write_ = write.id;
    is_installing_ = is_installing_ || marks_snapshot(write);
    const auto is_change = [](const raft::Entry& entry) { return entry.type == raft::EntryType::conf_change; };
    if (std::any_of(write.append.begin(), write.append.end(), is_change)) service_.on_delay(now);
  }
  for (const mvcc::Fetch& fetch : effects.fetches) fetching_[fetch.id] = now;
  if (!status.is_leader) offered_.clear();
  for (const Envelope& envelope : effects.messages) {
    if (holds_alternative<raft::SnapshotOffer>(envelope.message)) offered_.insert(envelope.to);
    const auto* vote = get_if<raft::VoteReply>(&envelope.message);
    // The candidate tries again after an election timeout.
    if (vote != nullptr && !vote->granted && may_refuse(*vote, status, envelope.to)) service_.on_delay(now);
  }
  if (std::exchange(leader_, status.leader) != status.leader && status.leader != MemberId()) {
    service_.on_followed(now, status.leader);
  }
  const bool served = std::exchange(serves_, is_serving(status));
  if (serves_ && !served) service_.on_serving(now);
  if (serves_) {
    has_resigned_ = false;
    // A second transfer in this term has its own entries for the followers to catch up with.
    unserved_ = {};
  }
  if (served && !serves_) {
    const std::vector<MemberId>& voters = raft.conf_state().voters;
    const bool is_removed = !std::ranges::contains(voters, subject_.id) && raft.conf_index() <= status.commit_index;
    has_resigned_ = status.is_handing_over || is_removed;
    has_resigned_ ? service_.on_leader_leaving(now, subject_.id) : service_.on_fault(now);
  }
  if (status.is_leader && !serves_) see_followers_catch_up(status);
}

void ServiceObserver::on_paused() {
  serves_ = false;
  service_.on_fault(subject_.world.now());
}

void ServiceObserver::on_stopping(bool has_power) {
  service_.on_stopped(subject_.id);
  // A member that has handed over is not missed.
  if (serves_ && has_power) {
    service_.on_leader_leaving(subject_.world.now(), subject_.id);
  } else if (!has_resigned_ || subject_.replica().status().is_leader) {
    service_.on_fault(subject_.world.now());
  }
  unwritten_.clear();
  fetching_.clear();
  offered_.clear();
  is_installing_ = serves_ = has_resigned_ = false;
}

RunningMember ServiceObserver::running_member() const {
  const raft::Raft& raft = subject_.replica().raft();
  const auto is_late = [this](const auto& job) {
    return subject_.world.now() - job.second > slow_write(subject_.plan);
  };
  const bool is_slow = (!unwritten_.empty() && is_late(unwritten_.front())) || std::ranges::any_of(fetching_, is_late);
  const std::vector<raft::PeerStatus> peers = subject_.replica().peers();
  // A peer that needs a snapshot acknowledges no entries until it has installed it. If a successor has acknowledged no
  // entry of this term, those sent to it may be lost. They are sent again after an election timeout.
  const bool is_waiting = std::any_of(peers.begin(), peers.end(), [&](const raft::PeerStatus& peer) {
    if (offered_.contains(peer.id) || raft_oracles_.durable_logs.end_of(peer.id) < raft.floor_index()) return true;
    return peer.id == raft.transferee() &&
           (peer.match_index < raft.compacted_index() || raft.mark_at(peer.match_index).term < raft.term());
  });
  // A new connection counts as a delay only at the member's next turn.
  const net::PeerCounts& counts = subject_.member->peer_link().counts();
  const bool has_just_connected = counts.connections != connections_;
  RunningMember member{.id = subject_.id,
                       .serves = is_serving(subject_.replica().status()),
                       .is_able = !is_slow && !is_installing_ && !is_waiting && !has_just_connected};
  member.leader = raft.leader();
  member.is_connected_to_leader = subject_.member->peer_link().is_connected(raft.leader());
  member.hands_over_to = raft.transferee();
  member.may_lead = !subject_.replica().differs();
  member.voters = raft.conf_state().voters;
  member.applied_index = subject_.replica().status().applied_index;
  member.last_index = raft.last_index();
  member.is_settled = !has_just_connected && counts.messages_overflowed == overflowed_;
  for (const raft::PeerStatus& peer : peers) member.followers.insert(peer.id);
  member.probes = std::ranges::any_of(peers, &raft::PeerStatus::is_probed);
  return member;
}

bool ServiceObserver::is_serving(const ReplicaStatus& status) const {
  return status.is_leader && !status.is_handing_over &&
         subject_.replica().raft().mark_at(status.commit_index).term == status.term;
}

void ServiceObserver::hear_of_disk(LogWriteId written) {
  const Instant now = subject_.world.now();
  for (; !unwritten_.empty() && unwritten_.front().first <= written; unwritten_.pop_front()) {
    const Duration took = now - unwritten_.front().second;
    if (took <= slow_write(subject_.plan)) continue;
    service_.on_delay(now);
    if (unwritten_.front().first == vote_write_) service_.on_slow_vote(now, took);
  }
}

bool ServiceObserver::may_refuse(const raft::VoteReply& refusal, const ReplicaStatus& status,
                                 MemberId candidate) const {
  // This member has not noticed yet that the leader is gone. Other refused pre-votes cost no time, because other
  // members campaign, too.
  if (refusal.pre_vote) return status.leader != MemberId();
  if (refusal.campaign_term < status.term) return true;
  const MemberId elected = raft_oracles_.elections.vote_of(subject_.id, refusal.campaign_term);
  if (elected != MemberId() && elected != candidate) return true;
  const auto newest = [this](MemberId member) {
    const LogOutline& log = raft_oracles_.durable_logs.log_of(member);
    return std::pair(log.term_at(log.last()), log.last());
  };
  return newest(subject_.id) > newest(candidate);
}

void ServiceObserver::see_followers_catch_up(const ReplicaStatus& status) {
  if (std::exchange(unserved_, std::pair(status.term, status.is_handing_over)) !=
      std::pair(status.term, status.is_handing_over)) {
    last_before_ = subject_.replica().raft().last_index();
    caught_up_ = 0;
    service_.on_catching_up(subject_.world.now());
  }
  std::uint64_t caught_up = 0;
  for (const raft::PeerStatus& peer : subject_.replica().peers()) {
    caught_up += std::min(peer.match_index, last_before_).value();
  }
  if (caught_up > caught_up_) service_.on_catching_up(subject_.world.now());
  caught_up_ = caught_up;
}

}  // namespace metastore::sim
