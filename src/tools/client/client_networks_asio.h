// What a command needs to reach running members: a loop, a network with and without TLS, and the user's password. It
// opens no connection itself.
#ifndef METASTORE_TOOLS_CLIENT_CLIENT_NETWORKS_ASIO_H_
#define METASTORE_TOOLS_CLIENT_CLIENT_NETWORKS_ASIO_H_

#include <memory>
#include <string>
#include <vector>

#include "net/loop_asio.h"
#include "net/network_asio.h"
#include "net/tls/tls_network_openssl.h"
#include "tools/client/client_flags.h"

namespace metastore::tools {

/// Reads the password's file or asks on the terminal, if there is a user without a password.
Status<std::string> obtain_password(ClientSettings& settings);

class ClientNetworks final : private port::Logger {
 public:
  /// Errors: a sentence that names the file.
  Status<std::string> open_tls(const net::TlsSettings& settings);

  net::LoopAsio& loop() { return loop_; }
  /// Requires: open_tls() has succeeded, if the URL is encrypted.
  port::Network& to(const Url& url) { return url.is_encrypted() ? static_cast<port::Network&>(*tls_) : network_; }

 private:
  /// A failed connection shows in the result of its request.
  void log(const std::vector<LogLine>&) override {}

  net::LoopAsio loop_;
  net::NetworkAsio network_{loop_};
  std::unique_ptr<net::TlsNetwork> tls_;
};

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_CLIENT_CLIENT_NETWORKS_ASIO_H_
