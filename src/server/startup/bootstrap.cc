#include "server/startup/bootstrap.h"

#include <algorithm>
#include <utility>

#include "core/base/sha1.h"
#include "core/base/text.h"
#include "core/replica/stored/member_id.h"
#include "net/peer/url_match.h"
#include "server/flags/initial_cluster.h"

namespace metastore::server {
namespace {

/// Whether `urls`, in any order, are the URLs `sorted`.
bool is_at(std::vector<std::string> urls, const std::vector<std::string>& sorted) {
  // Comparing whole strings is a total order.
  std::sort(urls.begin(), urls.end());
  return urls == sorted;
}

}  // namespace

MemberOptions::NewCluster new_cluster_of(const Configuration& configuration) {
  MemberOptions::NewCluster cluster;
  std::vector<MemberId> ids;
  for (const InitialMember& member : configuration.initial_cluster) {
    ids.push_back(member_id(member.peer_urls, configuration.cluster_token));
    cluster.members.push_back({.id = ids.back(), .name = member.name, .peer_urls = member.peer_urls});
    if (member.name == configuration.member.config.name) cluster.self = ids.back();
  }
  cluster.cluster = cluster_id(ids);
  return cluster;
}

TokenHash token_of(const Configuration& configuration) { return TokenHash(sha1_prefix(configuration.cluster_token)); }

bool has_token(const net::Roster& roster, const Configuration& configuration) {
  return std::ranges::any_of(roster.peers, [&](const Peer& peer) {
    return peer.id == member_id(peer.urls, configuration.cluster_token) || peer.data_id.shows(token_of(configuration));
  });
}

std::vector<Peer> listed_at(const net::Roster& roster, const std::vector<std::string>& urls) {
  std::vector<Peer> listed = roster.peers;
  std::erase_if(listed, [&](const Peer& peer) { return !is_at(peer.urls, urls); });
  return listed;
}

bool contradicts(const net::Introduction& caller, const net::PeerIdentity& self, const std::vector<std::string>& urls,
                 TokenHash token) {
  const std::vector<Peer>& peers = caller.roster.peers;
  if (const auto listed = std::ranges::find(peers, self.member, &Peer::id); listed != peers.end())
    return !listed->data_id.is_known() || listed->data_id != self.data_id;
  if (!net::has_sender(caller.roster)) return caller.roster.from.cluster == self.cluster;
  const bool shares_token = caller.roster.from.cluster == self.cluster || caller.token == token ||
                            std::ranges::any_of(peers, [&](const Peer& peer) { return peer.data_id.shows(token); });
  return shares_token && !listed_at(caller.roster, urls).empty();
}

bool resolve_own_urls(Configuration& configuration, port::Network& network) {
  std::vector<std::string>& spelling = configuration.member.other_spelling;
  const net::UrlMatch match = net::match_urls(spelling, configuration.advertise_peer_urls, &network);
  if (spelling.empty() || match != net::UrlMatch::same) return spelling.empty() || match == net::UrlMatch::different;
  configuration.advertise_peer_urls = std::exchange(spelling, {});
  configuration.bootstrap_mistake.clear();
  return true;
}

std::optional<LogLine> ignored_flags(const Configuration& configuration, MemberId self, ClusterId cluster,
                                     const Members& members, port::Network* network) {
  if (configuration.discovery.is_wanted()) {
    return LogLine{LogLevel::info, "skipped discovery, since the member is already initialized", {}};
  }
  if (!configuration.has_bootstrap_flags) return std::nullopt;
  const Member* const member = members.find(self);
  const net::UrlMatch match = member == nullptr
                                  ? net::UrlMatch::same
                                  : net::match_urls(member->peer_urls, configuration.advertise_peer_urls, network);
  std::string difference = configuration.member.other_spelling.empty() ? configuration.bootstrap_mistake : "";
  // This start does not wait for names, and they may be equal.
  const bool is_certain = !difference.empty() || match == net::UrlMatch::different || match == net::UrlMatch::same;
  if (difference.empty() && match != net::UrlMatch::same) {
    difference = "the other members call this one at " + joined(member->peer_urls) + ", not at " +
                 joined(configuration.advertise_peer_urls) +
                 ", unless a recent 'member update' has changed that. If it has moved without one, listen at the new "
                 "address, advertise the old one, and then run 'member update'";
  }
  if (difference.empty() && configuration.starts_new_cluster && new_cluster_of(configuration).cluster != cluster) {
    difference = "--initial-cluster and --initial-cluster-token are not those that this cluster began with";
  }
  if (difference.empty()) return std::nullopt;
  return LogLine{is_certain ? LogLevel::warn : LogLevel::info,
                 "ignored the flags of a first start, since the member is already initialized",
                 {{"difference", std::move(difference)}}};
}

}  // namespace metastore::server
