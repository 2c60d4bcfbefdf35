#include "net/peer/peer_acceptor.h"

#include <algorithm>

#include "core/base/log_line.h"
#include "core/base/text.h"
#include "net/peer/incoming_connection.h"

namespace metastore::net {
namespace {

constexpr Duration between_lines = Duration::seconds(60);

}  // namespace

std::string other_data_sentence(MemberId member, MemberId judge) {
  // Either side may be the one that was wiped or restored by mistake.
  return "member " + raft::describe(member) + " runs on another data directory than the one that member " +
         raft::describe(judge) +
         " has registered for it; check the volumes of both, and replace the one without a leader";
}

std::optional<std::uint64_t> RefusalLog::try_log(Instant now, MemberId from, bool is_member, RefusalReason reason) {
  if (logged_.contains({from, reason})) return std::nullopt;
  if (!is_member && now < next_) {
    ++suppressed_;
    return std::nullopt;
  }
  // Callers can invent ids, so the memory is bounded. Forgetting only costs a repeated line.
  if (logged_.size() >= remembered_max) logged_.clear();
  if (from != MemberId()) logged_.insert({from, reason});
  if (is_member) return 0;
  next_ = now + between_lines;
  return std::exchange(suppressed_, 0);
}

void RefusalLog::forget(MemberId from) {
  std::erase_if(logged_, [from](const auto& logged) { return logged.first == from; });
}

PeerAcceptor::PeerAcceptor(PeerContext& context) : context_(context) {}

PeerAcceptor::~PeerAcceptor() { context_.ports.loop.cancel(*this); }

void PeerAcceptor::on_accepted(std::unique_ptr<port::Connection> connection) {
  const auto is_stranger = [](const auto& other) { return !other->is_admitted() && !other->has_ended(); };
  constexpr std::ptrdiff_t strangers_max = 32;
  if (std::ranges::count_if(connections_, is_stranger) >= strangers_max) {
    // Patience with slow callers must not keep the peers out for long.
    IncomingConnection& oldest = **std::ranges::find_if(connections_, is_stranger);
    if (oldest.age() < milliseconds(context_.limits.peer_hello_ms)) {
      return on_refused(MemberId(), connection->remote_address(),
                        {RefusalReason::not_a_peer, "too many connections that do not say who they are"});
    }
    oldest.end();
  }
  connections_.push_back(std::make_unique<IncomingConnection>(*this, std::move(connection)));
}

void PeerAcceptor::reverse(std::unique_ptr<port::Connection> connection, const Reversal& reversal, Incarnation asker) {
  connections_.emplace_back(std::make_unique<IncomingConnection>(*this, std::move(connection)))
      ->reverse(reversal, asker);
}

void PeerAcceptor::set_peers(const std::vector<Peer>& peers) {
  peers_.clear();
  for (const Peer& peer : peers) peers_.insert_or_assign(peer.id, peer);
  for (const auto& connection : connections_) {
    if (!connection->is_admitted() && !connection->is_pending()) continue;
    if (const auto refusal = judge(connection->hello())) connection->refuse(*refusal);
  }
}

bool PeerAcceptor::is_admitted(MemberId peer) const {
  return std::ranges::any_of(connections_, [peer](const auto& one) {
    return one->is_admitted() && one->hello().from.member == peer && one->hello().lane == Lane::urgent;
  });
}

std::optional<Refusal> PeerAcceptor::judge(const Hello& hello) const {
  const PeerIdentity& self = context_.self;
  const std::string caller = "member " + raft::describe(hello.from.member);
  if (hello.from.cluster != self.cluster) {
    return Refusal{RefusalReason::wrong_cluster, caller + " is of cluster " + hexadecimal(hello.from.cluster.value()) +
                                                     ", and this is cluster " + hexadecimal(self.cluster.value()) +
                                                     "; correct its --initial-cluster or its --data-dir"};
  }
  const auto peer = peers_.find(hello.from.member);
  // This comes first, because all members that the caller knows may have been replaced too.
  if (peer != peers_.end() && peer->second.is_removed) {
    return Refusal{RefusalReason::removed_member,
                   caller + " has been removed for good, by the log of member " + raft::describe(self.member)};
  }
  if (hello.to != self.member && !wants_roster(hello)) {
    return Refusal{RefusalReason::wrong_member,
                   caller + " calls member " + raft::describe(hello.to) + ", and this is " +
                       raft::describe(self.member) +
                       "; unless a replacement is under way, correct the peer URLs of one of them"};
  }
  if (peer == peers_.end()) {
    return Refusal{RefusalReason::unknown_member,
                   caller + " is not in the member list of member " + raft::describe(self.member)};
  }
  if (!has_data_id(hello.from, peer->second.data_id)) {
    return Refusal{RefusalReason::other_data, other_data_sentence(hello.from.member, self.member)};
  }
  return std::nullopt;
}

void PeerAcceptor::end_used(const Hello& hello) {
  for (const auto& other : connections_) {
    const bool is_of_lane = other->hello().from.member == hello.from.member && other->hello().lane == hello.lane;
    if (is_of_lane && other->is_admitted() && other->is_in_use()) other->end();
  }
}

void PeerAcceptor::admit(const Hello& hello) {
  // The caller may have several calls under way, and picks one. Until then, it still uses its former connection.
  constexpr std::size_t unused_max = 8;
  std::vector<IncomingConnection*> unused;
  for (const auto& other : connections_) {
    if (!other->is_admitted() || other->hello().from.member != hello.from.member) continue;
    // A new run of the member replaces all connections of other runs.
    if (other->hello().from.incarnation != hello.from.incarnation) other->end();
    if (other->is_admitted() && other->hello().lane == hello.lane && !other->is_in_use()) unused.push_back(other.get());
  }
  if (unused.size() >= unused_max) unused.front()->end();
  refusals_.forget(hello.from.member);
  context_.link.on_called_by(hello.from.member);
}

void PeerAcceptor::on_introduced(Roster roster, TokenHash token) {
  introduced_ = roster.from.cluster;
  context_.link.on_unknown_caller(Introduction{std::move(roster), token});
}

void PeerAcceptor::on_refused(MemberId from, std::string_view address, const Refusal& refusal) {
  if (refusal.reason == RefusalReason::unknown_member) context_.link.on_unknown_caller(std::nullopt);
  const bool is_invalid = refusal.reason == RefusalReason::damaged || refusal.reason == RefusalReason::not_a_peer;
  // A caller that is accepted and then sends invalid frames is accepted again each time. So its refusals count as those
  // of an unknown caller, which are logged at most once a minute.
  if (is_invalid) from = MemberId();
  const auto suppressed = refusals_.try_log(context_.ports.loop.now(), from, peers_.contains(from), refusal.reason);
  if (!suppressed) return;
  LogLine line{LogLevel::warn, "rejected connection on peer endpoint", {{"remote-addr", std::string(address)}}};
  line.fields.push_back({"error", refusal.sentence});
  if (*suppressed > 0) line.fields.push_back({"more-like-it", *suppressed});
  std::vector<LogLine> lines = {line};
  // Scripts and etcd's tests wait for these words.
  if (refusal.reason == RefusalReason::wrong_cluster) line.message = "request cluster ID mismatch";
  if (refusal.reason == RefusalReason::wrong_member) line.message = "ignored streaming request; ID mismatch";
  if (line.message != lines.front().message) lines.push_back(std::move(line));
  context_.ports.logger.log(lines);
}

void PeerAcceptor::run() {
  for (const auto& connection : connections_) connection->review();
  std::erase_if(connections_, [](const auto& connection) { return connection->has_ended(); });
}

}  // namespace metastore::net
