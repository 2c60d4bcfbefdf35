// Whether two lists of peer URLs lead to the same places, although they are spelled differently. Names are resolved
// only if the rest of two URLs is equal, and no function waits for that. Source: URLStringsEqual in etcd's netutil.go.
#ifndef METASTORE_NET_PEER_URL_MATCH_H_
#define METASTORE_NET_PEER_URL_MATCH_H_

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "core/host/port/network.h"
#include "net/peer/peer_codec.h"

namespace metastore::net {

/// In the order of likelihood.
enum class UrlMatch : std::uint8_t {
  different,
  unresolved,  ///< A name has no address so far.
  pending,     ///< The first lookup of a name has not ended.
  same,
};

/// The order of the URLs does not matter. Without `network`, each lookup is pending.
UrlMatch match_urls(const std::vector<std::string>& some, const std::vector<std::string>& others,
                    port::Network* network);

/// The sorted URLs under which the rosters list the member at the sorted URLs `own`. The result is `own`, unless they
/// lack that spelling and have exactly one other. `foreign`: URLs that belong to other members, whatever their names
/// resolve to. A name server may still have the address that such a member had before.
std::vector<std::string> spelling_in(std::span<const Roster> rosters, const std::vector<std::string>& own,
                                     const std::vector<std::string>& foreign, port::Network& network);

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_URL_MATCH_H_
