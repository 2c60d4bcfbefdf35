#include "net/peer/peer_link.h"

#include <algorithm>
#include <utility>

namespace metastore::net {
namespace {

/// The least time between two inquiries about unknown members.
constexpr Duration inquiry_interval = Duration::seconds(1);

bool is_ordered(const Envelope& message) {
  if (const auto* append = get_if<raft::AppendRequest>(&message.message))
    return !append->entries.empty() || append->is_loss_check();
  return holds_alternative<ProposalForward>(message.message);
}

}  // namespace

PeerLink::PeerLink(const PeerIdentity& self, const Limits& limits, std::uint64_t seed, const PeerPorts& ports,
                   PeerFlags flags)
    : context_{ports,
               limits,
               self,
               {std::clamp(limits.memory_bytes_max / 8, frame_bytes_max(limits), 6 * frame_bytes_max(limits)), 0},
               {},
               {},
               {},
               this},
      acceptor_(context_),
      prng_(seed, "peers") {
  context_.peer_called = &call_back_;
  context_.urls_learned = &reconnect_;
  context_.flags = std::move(flags);
}

PeerLink::~PeerLink() {
  context_.ports.loop.cancel(*this);
  context_.ports.loop.cancel(call_back_);
  context_.ports.loop.cancel(reconnect_);
}

void PeerLink::CallBack::run() {
  for (const MemberId peer : std::exchange(link.context_.callers, {})) {
    const auto found = link.peers_.find(peer);
    if (found == link.peers_.end()) continue;
    found->second->urgent.call_soon();
    found->second->bulk.call_soon();
  }
}

void PeerLink::send(std::vector<Envelope> messages) {
  for (Envelope& message : messages) {
    const auto found = peers_.find(message.to);
    if (found == peers_.end()) {
      ++context_.counts.messages_dropped;
      continue;
    }
    Channels& channels = *found->second;
    // The peer refuses entries that overtake others. So while a large message is being sent, entries that follow it use
    // the same connection.
    const bool is_large =
        size_bytes(message) > context_.limits.peer_bulk_bytes && !holds_alternative<RejoinReply>(message.message);
    const bool is_bulk = is_large || holds_alternative<SnapshotPart>(message.message) ||
                         (is_ordered(message) && !channels.bulk.is_settled());
    (is_bulk ? channels.bulk : channels.urgent).queue(std::move(message));
  }
  for (const auto& [id, channels] : peers_) {
    channels->urgent.flush();
    channels->bulk.flush();
  }
}

void PeerLink::set_peers(std::vector<Peer> peers) {
  replica_peers_ = std::move(peers);
  // The list of a joining member is not from its table.
  if (const MemberTable* table = context_.ports.table; table != nullptr && table->has_member(context_.self.member)) {
    context_.applied_urls = {table->applied_index(), {}};
    for (const Peer& peer : replica_peers_) {
      if (table->has_member(peer.id)) context_.applied_urls.members[peer.id] = peer.urls;
    }
  }
  connect();
}

void PeerLink::learn(const Roster& roster) {
  const bool is_outdated = std::any_of(replica_peers_.begin(), replica_peers_.end(), [&](const Peer& known) {
    return known.is_removed &&
           std::any_of(roster.peers.begin(), roster.peers.end(), [&](const Peer& peer) { return peer.id == known.id; });
  });
  // After --force-new-cluster, members of the former cluster may still run. They have the same cluster id, and list
  // members that were removed here.
  if (is_outdated || roster.from.cluster != context_.self.cluster) return;
  roster_peers_ = roster.peers;
  connect();
}

void PeerLink::run() {
  if (context_.introduction) {
    introduction_ = std::exchange(context_.introduction, std::nullopt);
    if (context_.contradicted != nullptr) context_.ports.loop.run_soon(*context_.contradicted);
    // The caller may want another member at this URL. If this one was restored, the caller's cluster would expel it.
    // With an empty log it has nothing to lose, and no other way to learn that it was removed.
    if (replica_peers_.empty() || std::ranges::count(introduction_->peers, context_.self.member, &Peer::id) > 0)
      learn(*introduction_);
    return;
  }
  const Instant now = context_.ports.loop.now();
  if (inquiry_ != nullptr) {
    if (!inquiry_->has_ended()) return;
    const std::optional<Roster> roster = inquiry_->roster();
    inquiry_.reset();
    if (roster) learn(*roster);
    return;
  }
  if (now < asks_again_at_) return;
  asks_again_at_ = now + inquiry_interval;
  // The cluster is given, because members of another cluster may use these URLs by now.
  PeerInquiry::Subject subject{.urls = {},
                               .wanted = {},
                               .cluster = context_.self.cluster,
                               .patience = call_patience(context_.limits),
                               .asks_again = false};
  for (const Peer& peer : replica_peers_) {
    if (peer.id == context_.self.member) continue;
    subject.urls.insert(subject.urls.end(), peer.urls.begin(), peer.urls.end());
  }
  port::Task& ended = *this;
  inquiry_ = std::make_unique<PeerInquiry>(context_.ports.loop, context_.ports.networks, std::move(subject), ended);
}

void PeerLink::connect() {
  std::vector<Peer> peers = replica_peers_;
  for (const Peer& peer : roster_peers_) {
    const bool is_known = std::any_of(replica_peers_.begin(), replica_peers_.end(),
                                      [&](const Peer& other) { return other.id == peer.id; });
    if (!is_known) peers.push_back(peer);
  }
  if (context_.learned_urls.index <= context_.applied_urls.index) context_.learned_urls = {};
  for (Peer& peer : peers) {
    const auto learned = context_.learned_urls.members.find(peer.id);
    if (learned != context_.learned_urls.members.end()) peer.urls = learned->second;
  }
  const auto own_urls = [this](const std::vector<Peer>& all) {
    const auto self = std::ranges::find(all, context_.self.member, &Peer::id);
    return self == all.end() ? context_.flags.urls : self->urls;
  };
  if (context_.has_replicated && own_urls(peers) != own_urls(context_.members)) context_.is_moving = true;
  context_.members = peers;
  std::erase_if(peers, [this](const Peer& peer) { return peer.id == context_.self.member; });
  acceptor_.set_peers(peers);
  std::map<MemberId, std::unique_ptr<Channels>> next;
  for (Peer& peer : peers) {
    if (peer.is_removed) continue;
    const auto found = peers_.find(peer.id);
    std::unique_ptr<Channels> channels;
    if (found != peers_.end()) {
      channels = std::move(found->second);
      channels->urgent.update(peer);
      channels->bulk.update(peer);
    } else {
      channels.reset(new Channels{{context_, peer, Lane::urgent, Prng(prng_.next(), "urgent")},
                                  {context_, peer, Lane::bulk, Prng(prng_.next(), "bulk")}});
    }
    next.insert_or_assign(peer.id, std::move(channels));
  }
  peers_ = std::move(next);
  context_.channels.clear();
  for (const auto& [id, channels] : peers_) {
    context_.channels[{id, Lane::urgent}] = &channels->urgent;
    context_.channels[{id, Lane::bulk}] = &channels->bulk;
  }
  context_.ports.loop.run_soon(*context_.run_checked);
  std::erase_if(context_.counts.peers, [this](const auto& counted) { return !peers_.contains(counted.first); });
}

std::vector<PeerQueue> PeerLink::queues() const {
  std::vector<PeerQueue> all;
  for (const auto& [id, channels] : peers_) {
    all.push_back(channels->urgent.waiting());
    all.push_back(channels->bulk.waiting());
  }
  return all;
}

const PeerIdentity* PeerLink::answering(MemberId peer) const {
  const auto found = peers_.find(peer);
  return found == peers_.end() ? nullptr : found->second->urgent.answering();
}

std::uint64_t PeerLink::held_bytes() const {
  std::uint64_t bytes = context_.budget.held_bytes;
  for (const auto& [id, channels] : peers_) bytes += channels->urgent.queued_bytes() + channels->bulk.queued_bytes();
  return bytes;
}

bool PeerLink::is_refused_by(MemberId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second->urgent.refuses_data();
}

bool PeerLink::is_connected(MemberId peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && found->second->urgent.is_connected() && found->second->bulk.is_connected();
}

}  // namespace metastore::net
