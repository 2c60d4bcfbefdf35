// Host and port of a peer, parsed from its URL in the member table, and the networks that lead there. The host of a
// unix socket is its path.
#ifndef METASTORE_NET_PEER_PEER_ADDRESS_H_
#define METASTORE_NET_PEER_PEER_ADDRESS_H_

#include <optional>
#include <string>
#include <string_view>

#include "core/host/port/network.h"

namespace metastore::net {

struct PeerAddress {
  std::string host;  ///< Without the brackets of an IPv6 address.
  int port = 0;
  bool is_encrypted = false;  ///< https or unixs
  bool operator==(const PeerAddress&) const = default;
};

struct PeerNetworks {
  PeerNetworks(port::Network& plain_, port::Network* encrypted_ = nullptr) : plain(plain_), encrypted(encrypted_) {}

  /// Null if the address needs TLS and there is none.
  port::Network* to(const PeerAddress& address) const { return address.is_encrypted ? encrypted : &plain; }

  port::Network& plain;
  port::Network* encrypted;
};

std::optional<PeerAddress> parse_peer_url(std::string_view url);
std::string to_url(const PeerAddress& address);

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_ADDRESS_H_
