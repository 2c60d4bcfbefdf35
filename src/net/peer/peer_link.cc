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

FrameBudget frame_budget(const Limits& limits) {
  return {std::clamp(limits.memory_bytes_max / 8, frame_bytes_max(limits), 6 * frame_bytes_max(limits)), 0};
}

}  // namespace

PeerLink::PeerLink(const PeerIdentity& self, const Limits& limits, std::uint64_t seed, const PeerPorts& ports,
                   PeerFlags flags)
    : context_{*this, ports, limits, self, std::move(flags), frame_budget(limits)}, prng_(seed, "peers") {}

PeerLink::~PeerLink() {
  context_.ports.loop.cancel(*this);
  context_.ports.loop.cancel(call_back_);
  context_.ports.loop.cancel(reconnect_);
}

PeerChannel* PeerLink::channel(MemberId peer, Lane lane) const {
  const auto found = channels_.find({peer, lane});
  return found == channels_.end() ? nullptr : found->second.get();
}

Ping PeerLink::ping(MemberId to, std::uint64_t number, std::optional<LogIndex> known_there) {
  Ping made{.number = number, .run_id = self().run_id};
  context_.directory.attach(known_there, made);
  if (context_.ports.table != nullptr) made.memory_limit_bytes = context_.ports.table->memory_limit_bytes();
  if (known_there) context_.health.attach(context_.ports.loop.now(), to, made);
  return made;
}

void PeerLink::on_ping(MemberId from, const Ping& received) {
  context_.health.on_ping(context_.ports.loop.now(), from, received);
  if (const std::uint64_t bytes = received.memory_limit_bytes;
      bytes != 0 && std::exchange(memory_limits_[from], bytes) != bytes)
    context_.ports.inbox.post_for_next_turn(PeerMemoryLimit{from, bytes});
  if (context_.directory.learn(received.urls)) context_.ports.loop.run_soon(reconnect_);
}

void PeerLink::on_called_by(MemberId peer) {
  callers_.insert(peer);
  context_.ports.loop.run_soon(call_back_);
}

void PeerLink::on_unknown_caller(std::optional<Introduction> introduction) {
  if (introduction) new_introduction_ = std::move(introduction);
  context_.ports.loop.run_soon(*this);
}

void PeerLink::on_contradicted() {
  if (contradicted_ != nullptr) context_.ports.loop.run_soon(*contradicted_);
}

void PeerLink::CallBack::run() {
  for (const auto& [key, channel] : link.channels_) {
    if (link.callers_.contains(key.first)) channel->call_soon();
  }
  link.callers_.clear();
}

void PeerLink::send(std::vector<Envelope> messages) {
  for (Envelope& message : messages) {
    PeerChannel* const bulk = channel(message.to, Lane::bulk);
    if (bulk == nullptr) {
      ++context_.counts.messages_dropped;
      continue;
    }
    // The peer refuses entries that overtake others. So while a large message is being sent, entries that follow it use
    // the same connection.
    const bool is_large =
        size_bytes(message) > context_.limits.peer_bulk_bytes && !holds_alternative<RejoinReply>(message.message);
    const bool is_bulk =
        is_large || holds_alternative<SnapshotPart>(message.message) || (is_ordered(message) && !bulk->is_settled());
    PeerChannel* const chosen = is_bulk ? bulk : channel(message.to, Lane::urgent);
    chosen->queue(std::move(message));
  }
  for (const auto& [key, one] : channels_) one->flush();
}

void PeerLink::set_peers(std::vector<Peer> peers) {
  context_.directory.set_peers(std::move(peers), context_.ports.table);
  connect();
}

void PeerLink::learn(const Roster& roster) {
  if (roster.from.cluster == self().cluster && context_.directory.learn(roster)) connect();
}

void PeerLink::run() {
  const std::vector<Peer>& known = context_.directory.replica_peers();
  if (new_introduction_) {
    introduction_ = std::exchange(new_introduction_, std::nullopt);
    on_contradicted();
    const Roster& roster = introduction_->roster;
    if (!has_sender(roster)) return;
    // The caller may want another member at this URL. If this one was restored, the caller's cluster would expel it.
    // With an empty log it has nothing to lose, and no other way to learn that it was removed.
    if (known.empty() || std::ranges::contains(roster.peers, context_.self.member, &Peer::id)) learn(roster);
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
  for (const Peer& peer : known) {
    if (peer.id == context_.self.member) continue;
    subject.urls.append_range(peer.urls);
  }
  port::Task& ended = *this;
  inquiry_ = std::make_unique<PeerInquiry>(context_.ports.loop, context_.ports.networks, std::move(subject), ended);
}

void PeerLink::connect() {
  context_.directory.merge();
  std::vector<Peer> peers = context_.directory.members();
  std::erase_if(peers, [this](const Peer& peer) { return peer.id == self().member; });
  acceptor_.set_peers(peers);
  Channels former = std::exchange(channels_, {});
  for (const Peer& peer : peers) {
    if (peer.is_removed) continue;
    for (const auto& [lane, name] : {std::pair{Lane::urgent, "urgent"}, std::pair{Lane::bulk, "bulk"}}) {
      std::unique_ptr<PeerChannel>& one = channels_[{peer.id, lane}] = std::move(former[{peer.id, lane}]);
      if (one == nullptr) one = std::make_unique<PeerChannel>(context_, peer.id, lane, Prng(prng_.next(), name));
      one->update(peer);
    }
  }
  former.clear();
  std::erase_if(context_.counts.peers, [this](const auto& one) { return !channel(one.first, Lane::urgent); });
  acceptor_.review_soon();
}

std::vector<PeerQueue> PeerLink::queues() const {
  std::vector<PeerQueue> all;
  for (const auto& [key, one] : channels_) all.push_back(one->waiting());
  return all;
}

const PeerIdentity* PeerLink::answering(MemberId peer) const {
  const PeerChannel* const urgent = channel(peer, Lane::urgent);
  return urgent == nullptr ? nullptr : urgent->answering();
}

std::uint64_t PeerLink::held_bytes() const {
  std::uint64_t bytes = context_.budget.held_bytes;
  for (const auto& [key, one] : channels_) bytes += one->queued_bytes();
  return bytes;
}

bool PeerLink::is_refused_by(MemberId peer) const {
  const PeerChannel* const urgent = channel(peer, Lane::urgent);
  return urgent != nullptr && urgent->refuses_data();
}

}  // namespace metastore::net
