#include "net/peer/peer_address.h"

#include "core/base/urls.h"

namespace metastore::net {

std::optional<PeerAddress> parse_peer_url(std::string_view url) {
  const Result<Url, std::string> parsed = parse_url(url);
  if (!parsed || parsed.value().port == 0) return std::nullopt;
  return PeerAddress{parsed.value().host, parsed.value().port, parsed.value().is_encrypted()};
}

std::string to_url(const PeerAddress& address) {
  const std::string scheme = address.port == unix_socket_port ? "unix" : "http";
  return to_string(Url{scheme + (address.is_encrypted ? "s" : ""), address.host, address.port});
}

}  // namespace metastore::net
