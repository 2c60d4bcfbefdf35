#include "core/replica/members/peer_list.h"

#include <algorithm>
#include <map>
#include <utility>

namespace metastore {

void PeerList::announce(Instant now, Effects& effects) {
  const Members& members = state_.members;
  if (announced_ == members.version() || now < state_.raft.informs_removed_until()) return;
  announced_ = members.version();
  // The table of a joining member is out of date until its own entry is applied. The list from other members is newer.
  const bool is_joining = members.find(state_.config.member) == nullptr;
  std::map<MemberId, Peer> peers;
  for (const auto& [id, member] : members.all()) {
    peers[id] = {.id = id, .urls = member.peer_urls, .data_id = member.data_id, .name = member.name};
  }
  for (const Peer& peer : state_.config.initial_peers) {
    if (is_joining || (!peers.contains(peer.id) && !members.removed().contains(peer.id))) peers[peer.id] = peer;
  }
  effects.peers.emplace();
  for (auto& [id, peer] : peers) effects.peers->push_back(std::move(peer));
  for (const MemberId id : members.removed()) effects.peers->push_back({.id = id, .is_removed = true});
}

void PeerList::on_expelled(Instant now) {
  // A follower's report can overtake the leader's last entries, which show the outcome of this member's proposals.
  leaves_at_ = std::min(leaves_at_, state_.has_leader() ? now + state_.config.heartbeat_interval : now);
}

Instant PeerList::wake_at(Instant now) const {
  const Instant announces_at = state_.raft.informs_removed_until();
  return std::min(has_left_ ? Instant::never() : leaves_at_, now < announces_at ? announces_at : Instant::never());
}

void PeerList::leave_if_removed(Instant now, Effects& effects) {
  const bool is_in_log = state_.members.removed().contains(state_.config.member);
  if (has_left_ || (now < leaves_at_ && !is_in_log)) return;
  has_left_ = effects.leave = true;
  LogLine line{LogLevel::warn,
               "the member has been permanently removed from the cluster",
               {{"local-member-id", raft::describe(state_.config.member)}}};
  if (!is_in_log) {
    line.fields.push_back({"advice", std::string("a peer says so. If that peer was started with --force-new-cluster by "
                                                 "mistake, stop it, and start this member again on its data")});
  }
  effects.log_lines.push_back(std::move(line));
}

}  // namespace metastore
