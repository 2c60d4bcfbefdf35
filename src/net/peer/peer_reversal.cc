#include "net/peer/peer_reversal.h"

#include <algorithm>
#include <utility>

#include "core/mvcc/hash.h"
#include "net/peer/peer_acceptor.h"

namespace metastore::net {
namespace {

constexpr Duration url_check_interval = Duration::seconds(3);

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

std::optional<Refusal> judge_reversal(const Reversal& reversal, const Peer& registered, bool is_encrypted) {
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
  if (!is_encrypted && std::ranges::none_of(registered.urls, is_plain)) {
    return refusal("its peer URLs demand TLS, which the caller's connection lacks");
  }
  return std::nullopt;
}

void ReversalDialer::on_pong(bool wants_reversal, const PeerAddress& address) {
  if (!wants_reversal || context_.is_second_run) return dialed_at_.reset();
  const Instant now = context_.ports.loop.now();
  if (dialed_at_ && now < *dialed_at_ + milliseconds(context_.limits.peer_hello_ms)) return;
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
  context_.acceptor->reverse(std::move(connection),
                             {{context_.self, peer_, lane_}, mvcc::hash_of(flags.name), hash_of_urls(flags.urls)});
}

UrlCheck::UrlCheck(PeerContext& context, MemberId peer, std::vector<std::string> urls)
    : context_(context), peer_(peer), urls_(std::move(urls)) {
  context_.ports.loop.run_at(*this, context_.ports.loop.now() + url_check_interval);
}

void UrlCheck::run() {
  port::Loop& loop = context_.ports.loop;
  if (inquiry_ == nullptr) {
    PeerInquiry::Subject subject{.urls = urls_,
                                 .wanted = {},
                                 .cluster = context_.self.cluster,
                                 .patience = milliseconds(context_.limits.peer_hello_ms),
                                 .asks_again = false};
    port::Task& ended = *this;
    inquiry_ = std::make_unique<PeerInquiry>(loop, context_.ports.networks, std::move(subject), ended);
    return;
  }
  const std::optional<Roster>& roster = inquiry_->roster();
  has_answer_ = roster && roster->from.cluster == context_.self.cluster && roster->from.member == peer_;
  inquiry_.reset();
  if (!has_answer_) loop.run_at(*this, loop.now() + url_check_interval);
}

}  // namespace metastore::net
