#include <algorithm>
#include <map>
#include <memory>

#include "net/names_asio.h"
#include "server/discovery/discovery_asio.h"

namespace metastore::server {
namespace {

const net::NameLookup& await_lookup(net::LoopAsio& loop, net::NameLookup& lookup) {
  while (!lookup.has_ended()) {
    lookup.on_change([&loop] { loop.stop(); });
    loop.run();
  }
  return lookup;
}

/// The targets that have the scheme, the port and an address of one of `own`.
std::vector<Url> targets_at(net::LoopAsio& loop, const std::vector<Url>& targets, const std::vector<Url>& own) {
  net::NamesAsio names(loop, {});
  std::map<std::string, std::shared_ptr<net::NameLookup>> lookups;
  for (const Url& target : targets) lookups[target.host] = names.look_up(target.host);
  std::vector<Url> found;
  for (const Url& target : targets) {
    const auto is_there = [&](const Url& url) {
      if (url.scheme != target.scheme || url.port != target.port) return false;
      const auto ours = await_lookup(loop, *names.look_up(url.host)).addresses();
      return std::ranges::find_first_of(ours, await_lookup(loop, *lookups[target.host]).addresses()) != ours.end();
    };
    if (std::ranges::any_of(own, is_there)) found.push_back(target);
  }
  return found;
}

}  // namespace

Result<Discovered, std::string> discover_by_dns(net::LoopAsio& loop, port::Logger& log, const DiscoveryPlan& plan,
                                                const std::vector<std::string>& peer_urls) {
  std::vector<Url> targets;
  std::string errors;
  net::NamesAsio names(loop, {});
  for (const bool is_encrypted : {true, false}) {
    const std::string service =
        (is_encrypted ? "_etcd-server-ssl" : "_etcd-server") + plan.service_suffix + "._tcp." + plan.domain;
    log.log({{LogLevel::info, "looking up SRV records", {{"service", service}}}});
    const auto lookup = names.look_up(service, net::NameLookup::For::services);
    for (const net::ServiceRecord& record : await_lookup(loop, *lookup).services()) {
      targets.push_back({is_encrypted ? "https" : "http", record.host, record.port});
    }
    errors += lookup->error() + "; ";
  }
  if (targets.empty()) return "error querying DNS SRV records: " + errors + "correct the records or --discovery-srv";

  std::vector<Url> own;
  for (const std::string& url : peer_urls) own.push_back(parse_url(url).value());
  Discovered discovered;
  std::vector<Url> selves;
  for (const Url& target : targets) {
    discovered.members +=
        (discovered.members.empty() ? "" : ",") + address_text(target.host, target.port) + "=" + to_string(target);
    if (std::ranges::contains(own, target)) selves.push_back(target);
  }
  if (selves.empty()) selves = targets_at(loop, targets, own);
  if (selves.size() != 1) {
    return "cannot find local etcd member in SRV records: exactly one must lead to --initial-advertise-peer-urls, "
           "but " +
           std::to_string(selves.size()) + " of " + discovered.members + " do";
  }
  discovered.self = address_text(selves[0].host, selves[0].port);
  return discovered;
}

}  // namespace metastore::server
