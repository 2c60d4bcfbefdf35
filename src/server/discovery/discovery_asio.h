// Finds the members of a new cluster, in DNS or under a token in another cluster (etcd: Flags). The calls run the loop
// until they have a result, so they belong before the member's start. All members must find the same list, names
// included, because it begins their logs.
#ifndef METASTORE_SERVER_DISCOVERY_DISCOVERY_ASIO_H_
#define METASTORE_SERVER_DISCOVERY_DISCOVERY_ASIO_H_

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/host/port/executors.h"
#include "net/loop_asio.h"
#include "net/peer/peer_address.h"
#include "server/flags/discovery_flags.h"

namespace metastore::server {

struct Discovered {
  std::string members;  ///< Like --initial-cluster.
  std::string self;     ///< This member's name in that list.
};

/// Each record is a member, named for its target until it publishes its own name. `peer_urls` tell which is this one.
/// Errors: a sentence that says what to change, as below.
Result<Discovered, std::string> discover_by_dns(net::LoopAsio& loop, port::Logger& log, const DiscoveryPlan& plan,
                                                const std::vector<std::string>& peer_urls);

/// Registers this member and waits for the others. It keeps trying while no endpoint answers.
Result<Discovered, std::string> discover_by_token(net::LoopAsio& loop, const net::PeerNetworks& networks,
                                                  port::Logger& log, const DiscoveryPlan& plan, const std::string& name,
                                                  const std::vector<std::string>& peer_urls);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_DISCOVERY_DISCOVERY_ASIO_H_
