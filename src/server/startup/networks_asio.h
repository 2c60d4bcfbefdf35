// What a member does on the network before it starts: it sets up TLS, and finds the other members. Calls that wait run
// the loop. Each error is a sentence that says what to change.
#ifndef METASTORE_SERVER_STARTUP_NETWORKS_ASIO_H_
#define METASTORE_SERVER_STARTUP_NETWORKS_ASIO_H_

#include <memory>
#include <string>

#include "core/base/result.h"
#include "net/loop_asio.h"
#include "net/tls/tls_network_openssl.h"
#include "server/flags/configuration.h"
#include "server/startup/startup.h"

namespace metastore::server {

/// TLS for clients and for peers. Null where nothing needs it.
struct Encryption {
  std::unique_ptr<net::TlsNetwork> clients;
  std::unique_ptr<net::TlsNetwork> peers;
};

Result<Encryption, std::string> encryption_of(const Configuration& configuration, net::LoopAsio& loop,
                                              const net::TlsPorts& ports);

/// Tells `options` where the member listens, and through which of the networks.
void set_addresses(const Configuration& configuration, const Encryption& encryption, MemberOptions& options);

/// The configuration for the bootstrap of a member without data: with the members that discovery finds, if it is
/// wanted.
Result<Configuration, std::string> discover(const Configuration& configuration, net::LoopAsio& loop,
                                            const net::TlsPorts& ports);

/// For a command without a loop: repeats resolve_own_urls() for as long as a first start does.
void await_own_urls(Configuration& configuration, port::Logger& progress);

/// Runs the loop until `startup` is done, and answers probes while it listens. `options` has the addresses.
Status<std::string> wait_for(const Startup& startup, const MemberOptions& options, net::LoopAsio& loop,
                             port::Network& plain);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_STARTUP_NETWORKS_ASIO_H_
