#include "server/flags/default_urls.h"

#include <algorithm>
#include <vector>

#include "core/base/urls.h"
#include "server/flags/initial_cluster.h"

namespace metastore::server {
namespace {

/// Replaces localhost if the first of the sorted listen URLs is at 0.0.0.0. The scheme stays, and "[::]" does not
/// count.
void advertise_default_host(std::string Flags::* advertised, const std::string& listen, Flags& flags,
                            DefaultHost default_host) {
  const std::string first = stored_urls(listen).front();
  const auto url = parse_url(first);
  if (stored_urls(flags.*advertised) != std::vector{Flags().*advertised} || !url || url.value().host != "0.0.0.0")
    return;
  const std::string host = default_host();
  // The port stays as it was written, because the member's id follows from it.
  const std::string address = first.substr(0, first.find_first_of("?#"));
  const std::string port = address.substr(address.rfind(':'));
  if (!host.empty()) flags.*advertised = "http://" + (!host.contains(':') ? host : "[" + host + "]") + port;
}

}  // namespace

void set_default_urls(Flags& flags, DefaultHost default_host) {
  const Flags defaults;
  for (const auto field : {&Flags::listen_client_urls, &Flags::advertise_client_urls, &Flags::listen_peer_urls,
                           &Flags::initial_advertise_peer_urls}) {
    if ((flags.*field).empty()) flags.*field = defaults.*field;
  }
  const auto alone = [&](const std::string& name) { return name + "=" + defaults.initial_advertise_peer_urls; };
  if (flags.name != defaults.name && flags.initial_cluster == alone(defaults.name))
    flags.given.erase("initial-cluster");
  if (default_host == nullptr) return;
  advertise_default_host(&Flags::advertise_client_urls, flags.listen_client_urls, flags, default_host);
  // Deviates: etcd replaces this URL too, and then refuses its first start because the cluster lists another one.
  if (std::ranges::contains(parts_of(flags.initial_cluster), alone(flags.name))) return;
  advertise_default_host(&Flags::initial_advertise_peer_urls, flags.listen_peer_urls, flags, default_host);
}

}  // namespace metastore::server
