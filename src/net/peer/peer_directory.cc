#include "net/peer/peer_directory.h"

#include <algorithm>

namespace metastore::net {

void PeerDirectory::set_peers(std::vector<Peer> peers, const MemberTable* table) {
  replica_peers_ = std::move(peers);
  // The list of a joining member is not from its table.
  if (table == nullptr || !table->has_member(self_)) return;
  applied_ = {table->applied_index(), {}};
  for (const Peer& peer : replica_peers_) {
    if (table->has_member(peer.id)) applied_.members[peer.id] = peer.urls;
  }
}

bool PeerDirectory::learn(const Roster& roster) {
  // After --force-new-cluster, members of the former cluster may still run. They have the same cluster id, and list
  // members that were removed here.
  for (const Peer& known : replica_peers_) {
    if (known.is_removed && std::ranges::contains(roster.peers, known.id, &Peer::id)) return false;
  }
  roster_peers_ = roster.peers;
  return true;
}

bool PeerDirectory::learn(const CommittedUrls& urls) {
  if (urls.index <= std::max(applied_.index, learned_.index)) return false;
  learned_ = urls;
  return true;
}

void PeerDirectory::merge() {
  const std::vector<std::string> former_urls = listed_urls();
  members_ = replica_peers_;
  for (const Peer& peer : roster_peers_) {
    if (!std::ranges::contains(replica_peers_, peer.id, &Peer::id)) members_.push_back(peer);
  }
  if (learned_.index <= applied_.index) learned_ = {};
  for (Peer& peer : members_) {
    if (learned_.members.contains(peer.id)) peer.urls = learned_.members.at(peer.id);
  }
  if (has_replicated_ && listed_urls() != former_urls) is_moving_ = true;
}

void PeerDirectory::attach(std::optional<LogIndex> known_there, Ping& ping) const {
  ping.urls_index = std::max(applied_.index, learned_.index);
  ping.has_replicated = has_replicated_;
  if (known_there && has_news_for(*known_there)) ping.urls = applied_;
}

const std::vector<std::string>& PeerDirectory::listed_urls() const {
  const auto self = std::ranges::find(members_, self_, &Peer::id);
  return self == members_.end() ? flag_urls_ : self->urls;
}

const std::vector<std::string>& PeerDirectory::own_urls() const {
  const bool is_applied = applied_.members.contains(self_) && applied_.members.at(self_) == listed_urls();
  return has_replicated_ && is_applied ? listed_urls() : flag_urls_;
}

}  // namespace metastore::net
