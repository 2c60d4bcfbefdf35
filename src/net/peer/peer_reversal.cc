#include "net/peer/peer_reversal.h"

#include <algorithm>
#include <utility>

#include "core/mvcc/hash.h"
#include "net/peer/peer_link.h"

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

std::optional<Refusal> judge_reversal(const Reversal& reversal, const Peer& registered, const PeerProcess& process,
                                      bool is_encrypted) {
  const auto refusal = [&](std::string_view cause) {
    return Refusal{RefusalReason::other_flags,
                   "member " + raft::describe(registered.id) + " cannot be dialed, and " + std::string(cause)};
  };
  if (!registered.name.empty() && reversal.name_hash != mvcc::hash_of(registered.name)) {
    return refusal("the caller has another --name, so it may run on a copy of that member's data directory");
  }
  if (reversal.urls_hash != hash_of_urls(registered.urls)) {
    std::string urls;
    for (const std::string& url : registered.urls) urls += (urls.empty() ? "" : ",") + url;
    return refusal(
        "the caller's --initial-advertise-peer-urls are not " + urls +
        "; start it with those. If it has moved, keep its new --listen-peer-urls, and then run 'member update'");
  }
  if (process.is_superseded(reversal.hello.from)) {
    return refusal("a later process has run at its peer URL, so the caller has an older copy of its data; stop it");
  }
  if (!is_encrypted && !allows_plain(registered.urls)) {
    return refusal("its peer URLs demand TLS, which the caller's connection lacks");
  }
  return std::nullopt;
}

void ReversalDialer::on_pong(const Ping& pong, const PeerAddress& address, Incarnation asker) {
  const bool is_wanted = pong.wants_reversal && !context_.directory.is_second_run();
  if (std::exchange(asker_, asker) != asker || !is_wanted) {
    attempt_.reset();
    dialed_at_.reset();
    probes_.clear();
  }
  if (!is_wanted) return;
  const Instant now = context_.ports.loop.now();
  if (dialed_at_ && now < *dialed_at_ + (attempt_ != nullptr ? call_patience(context_.limits) : between_reversals))
    return;
  if (!dialed_at_ && lane_ == Lane::urgent) {
    context_.ports.logger.log({{LogLevel::warn,
                                "a peer cannot dial this member; check --listen-peer-urls, names and firewalls",
                                {{"remote-peer-id", raft::describe(peer_)}}}});
  }
  dialed_at_ = now;
  address_ = address;
  const std::uint64_t of_flags = hash_of_urls(context_.flags.urls);
  const std::uint64_t newest = hash_of_urls(context_.directory.own_urls());
  if (pong.confirms_caller || newest == of_flags) return dial(newest);
  // No majority has confirmed this run. A reversal with the URLs of its flags is refused, which both sides log.
  if (!probes_.empty()) return dial(of_flags);
  for (const auto& [key, channel] : context_.link.channels()) {
    if (key.first != peer_ && key.second == Lane::urgent && context_.ports.table->has_voter(key.first))
      probes_[key.first] = channel->probe();
  }
  // With no third voter, nothing was committed without the peer.
  if (probes_.empty()) dial(newest);
}

void ReversalDialer::dial_if_confirmed() {
  if (probes_.empty() || context_.directory.is_second_run()) return;
  const auto confirmed = std::ranges::count_if(probes_, [this](const auto& probe) {
    const PeerChannel* channel = context_.link.channel(probe.first, Lane::urgent);
    return channel != nullptr && channel->is_connected() && channel->pings().has_confirmed(probe.second);
  });
  // This member counts too.
  if (2 * (confirmed + 1) <= std::ssize(probes_) + 1) return;
  probes_.clear();
  dial(hash_of_urls(context_.directory.own_urls()));
}

void ReversalDialer::dial(std::uint64_t urls_hash) {
  urls_hash_ = urls_hash;
  attempt_ = context_.ports.networks.to(address_)->connect(address_.host, address_.port, *this);
}

void ReversalDialer::on_connected(std::unique_ptr<port::Connection> connection) {
  attempt_.reset();
  const Reversal reversal{{context_.self, peer_, lane_}, mvcc::hash_of(context_.flags.name), urls_hash_};
  context_.link.acceptor().reverse(std::move(connection), reversal, asker_);
}

}  // namespace metastore::net
