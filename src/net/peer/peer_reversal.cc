#include "net/peer/peer_reversal.h"

#include <algorithm>
#include <utility>

#include "core/mvcc/hash.h"
#include "net/peer/peer_acceptor.h"

namespace metastore::net {
namespace {

constexpr Duration between_reversals = Duration::seconds(2);

/// The order and the spelling of the URLs do not matter.
std::uint64_t hash_of_urls(const std::vector<std::string>& urls) {
  std::uint64_t sum = 0;
  for (const std::string& url : urls) {
    const std::optional<PeerAddress> address = parse_peer_url(url);
    sum += mvcc::hash_of(address ? to_url(*address) : url);
  }
  return sum;
}

bool is_plain(const std::string& url) {
  const std::optional<PeerAddress> address = parse_peer_url(url);
  return address && !address->is_encrypted;
}

}  // namespace

bool allows_plain(const std::vector<std::string>& urls) { return std::ranges::any_of(urls, is_plain); }

std::optional<Refusal> judge_reversal(const Reversal& reversal, const Peer& registered, const PeerIdentity& dialed,
                                      bool is_encrypted) {
  const auto refusal = [&](std::string_view cause) {
    return Refusal{RefusalReason::other_flags,
                   "member " + raft::describe(registered.id) + " cannot be dialed, and " + std::string(cause)};
  };
  if (!registered.name.empty() && reversal.name_hash != mvcc::hash_of(registered.name)) {
    return refusal("the caller has another --name, so it may run on a copy of that member's data directory");
  }
  if (reversal.urls_hash != hash_of_urls(registered.urls)) {
    return refusal("the caller has other --initial-advertise-peer-urls; if the member has moved, run 'member update'");
  }
  const PeerIdentity& caller = reversal.hello.from;
  if (dialed.run_id.is_known() && caller.run_id != dialed.run_id && caller.incarnation <= dialed.incarnation) {
    return refusal("a later process has run at its peer URL, so the caller has an older copy of its data; stop it");
  }
  if (!is_encrypted && !allows_plain(registered.urls)) {
    return refusal("its peer URLs demand TLS, which the caller's connection lacks");
  }
  return std::nullopt;
}

void ReversalDialer::on_pong(bool wants_reversal, const PeerAddress& address) {
  if (!wants_reversal || context_.is_second_run) return dialed_at_.reset();
  const Instant now = context_.ports.loop.now();
  if (dialed_at_ && now < *dialed_at_ + (attempt_ != nullptr ? call_patience(context_.limits) : between_reversals))
    return;
  if (!dialed_at_ && lane_ == Lane::urgent) {
    context_.ports.logger.log({{LogLevel::warn,
                                "a peer cannot dial this member; check --listen-peer-urls, names and firewalls",
                                {{"remote-peer-id", raft::describe(peer_)}}}});
  }
  dialed_at_ = now;
  attempt_ = context_.ports.networks.to(address)->connect(address.host, address.port, *this);
}

void ReversalDialer::on_connected(std::unique_ptr<port::Connection> connection) {
  attempt_.reset();
  const PeerFlags& flags = context_.flags;
  const auto self = std::ranges::find(context_.members, context_.self.member, &Peer::id);
  // After `member update`, the flags of the running member are out of date. But a process that has not applied the
  // update may have been cut off during the whole move, while the member went on at the new URL.
  const auto applied = context_.applied_urls.members.find(context_.self.member);
  const bool follows_update = context_.has_replicated && self != context_.members.end() &&
                              applied != context_.applied_urls.members.end() && applied->second == self->urls;
  const std::vector<std::string>& urls = follows_update ? self->urls : flags.urls;
  context_.acceptor->reverse(std::move(connection),
                             {{context_.self, peer_, lane_}, mvcc::hash_of(flags.name), hash_of_urls(urls)});
}

}  // namespace metastore::net
