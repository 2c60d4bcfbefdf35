#include "server/flags/initial_cluster.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/base/utf8.h"

namespace metastore::server {
namespace {

constexpr const char* not_a_short_form = "cannot stand beside --cluster, which says the same; leave one of them out";

/// Sorted URLs of each name.
using UrlsByName = std::map<std::string, std::vector<std::string>>;

Result<std::vector<InitialMember>, std::string> parse(std::string_view list) {
  UrlsByName members;
  if (!is_utf8(list)) return std::string("--initial-cluster has bytes that are no UTF-8");
  for (const std::string_view part : parts_of(list)) {
    const std::size_t equals = part.find('=');
    const std::string name(trimmed(part.substr(0, equals)));
    if (equals == std::string_view::npos || name.empty()) {
      return "--initial-cluster: '" + std::string(part) + "' is not of the form name=url";
    }
    const Result<Url, std::string> url = parse_url(part.substr(equals + 1));
    if (!url) return "--initial-cluster: " + url.error();
    members[name].push_back(stored_url(part.substr(equals + 1)));
  }
  std::map<std::string, std::string> owners;
  for (auto& [name, urls] : members) {
    // Comparing whole strings is a total order.
    std::sort(urls.begin(), urls.end());
    urls.erase(std::unique(urls.begin(), urls.end()), urls.end());
    for (const std::string& url : urls) {
      const auto [owner, is_new] = owners.emplace(url, name);
      if (is_new) continue;
      return "--initial-cluster has duplicate url " + url + ", of " + owner->second + " and of " + name +
             "; each member needs a peer URL of its own";
    }
  }
  std::vector<InitialMember> result;
  for (auto& [name, urls] : members) result.push_back({name, std::move(urls)});
  return result;
}

/// Names another member that has one of this member's URLs, as half a sentence; empty if there is none.
std::string find_owner(const Configuration& configuration) {
  const std::vector<std::string>& own = configuration.advertise_peer_urls;
  for (const InitialMember& other : configuration.initial_cluster) {
    if (other.name == configuration.member.config.name) continue;
    const auto found = std::find_first_of(other.peer_urls.begin(), other.peer_urls.end(), own.begin(), own.end());
    if (found != other.peer_urls.end()) return *found + " is there as " + other.name + "'s: change --name";
  }
  return {};
}

}  // namespace

std::vector<std::string> stored_urls(std::string_view list) {
  std::set<std::string> urls;
  for (const std::string_view url : parts_of(list)) urls.insert(stored_url(url));
  return {urls.begin(), urls.end()};
}

Result<Flags, std::string> without_short_form(Flags flags) {
  for (const char* flag : {"id", "port", "grpc-addr", "join"}) {
    if (flags.given.contains(flag) && !flags.given.contains("cluster")) {
      return "--" + std::string(flag) + " is of the short form; give --cluster too, or etcd's flags instead";
    }
  }
  if (!flags.given.contains("cluster")) return flags;
  for (const char* flag : {"initial-cluster", "initial-cluster-state", "listen-peer-urls", "listen-client-urls",
                           "initial-advertise-peer-urls", "advertise-client-urls", "listen-metrics-urls", "name"}) {
    if (flags.given.contains(flag)) return "--" + std::string(flag) + " " + not_a_short_form;
  }
  const Result<std::vector<Url>, std::string> urls = parse_urls(flags.cluster);
  if (!urls) return "--cluster: " + urls.error();
  const std::size_t count = urls.value().size();
  if (flags.id < 1 || flags.id > count) {
    return "--id must be from 1 to " + std::to_string(count) + ", the number of URLs in --cluster (set to " +
           std::to_string(flags.id) + ")";
  }
  const Url& self = urls.value()[flags.id - 1];
  flags.name = "m" + std::to_string(flags.id);
  flags.initial_cluster.clear();
  for (std::size_t i = 0; i < count; ++i) {
    flags.initial_cluster += (i == 0 ? "m" : ",m") + std::to_string(i + 1) + "=" + to_string(urls.value()[i]);
  }
  flags.listen_peer_urls = flags.initial_advertise_peer_urls = to_string(self);
  flags.initial_cluster_state = flags.join ? "existing" : "new";
  flags.given.insert("initial-cluster");
  if (flags.port > 65535) return "--port must be a number up to 65535 (set to " + std::to_string(flags.port) + ")";
  std::vector<std::string> listen;
  std::vector<std::string> advertise;
  if (flags.given.contains("grpc-addr")) {
    const std::size_t separator = flags.grpc_addr.find("://");
    const std::string scheme = separator == std::string::npos ? "http://" : flags.grpc_addr.substr(0, separator + 3);
    const std::string address = flags.grpc_addr.substr(separator == std::string::npos ? 0 : scheme.size());
    if (!address.contains(':')) {
      return "--grpc-addr: '" + flags.grpc_addr + "' has no port; write HOST:PORT";
    }
    // The advertised URL must be one that clients can connect to.
    const bool is_everywhere = address.starts_with(':');
    listen.push_back(scheme + (is_everywhere ? "0.0.0.0" : std::string()) + address);
    advertise.push_back(scheme + (is_everywhere ? self.host : std::string()) + address);
  }
  if (flags.given.contains("port")) {
    Url pages = self;
    pages.port = static_cast<int>(flags.port);
    listen.push_back(to_string(pages));
    if (advertise.empty()) advertise = listen;
  }
  if (!listen.empty()) {
    flags.listen_client_urls = joined(listen);
    flags.advertise_client_urls = joined(advertise);
  }
  return flags;
}

Result<std::vector<InitialMember>, std::string> initial_cluster_of(const Flags& flags,
                                                                   const std::vector<std::string>& peer_urls) {
  const bool discovers = !flags.discovery_srv.empty() || !flags.discovery_token.empty();
  if (discovers || !flags.given.contains("initial-cluster")) return std::vector<InitialMember>{{flags.name, peer_urls}};
  return parse(flags.initial_cluster);
}

Result<Configuration, std::string> with_members(Configuration configuration, const std::string& members,
                                                const std::string& self) {
  const auto parsed = parse(members);
  if (!parsed) return "discovery has found " + members + ", which is not valid as " + parsed.error();
  const auto found = std::ranges::find(parsed.value(), self, &InitialMember::name);
  if (found == parsed.value().end()) return "discovery has found " + members + ", without " + self + "; change --name";
  configuration.member.config.name = self;
  configuration.advertise_peer_urls = found->peer_urls;
  configuration.initial_cluster = parsed.value();
  // A forged record could name any host with a public certificate. So etcd demands the domain in it.
  net::TlsSettings& tls = configuration.peer_tls.settings;
  if (tls.authorities_file.empty()) tls.server_name = configuration.discovery.domain;
  return configuration;
}

Status<std::string> check_self(const Configuration& configuration) {
  const std::vector<InitialMember>& members = configuration.initial_cluster;
  const auto self = std::find_if(members.begin(), members.end(), [&](const InitialMember& member) {
    return member.name == configuration.member.config.name;
  });
  const std::string owner = find_owner(configuration);
  if (self == members.end()) {
    return "couldn't find local name \"" + configuration.member.config.name +
           "\" in the initial cluster configuration; " +
           (owner.empty() ? "name this member in --initial-cluster or change --name" : owner);
  }
  if (self->peer_urls != configuration.advertise_peer_urls) {
    return "--initial-cluster has " + self->name + "=" + joined(self->peer_urls) +
           " but missing from --initial-advertise-peer-urls=" + joined(configuration.advertise_peer_urls) + "; " +
           (owner.empty() ? "make them equal" : owner);
  }
  return Done{};
}

}  // namespace metastore::server
