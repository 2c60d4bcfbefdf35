#include "tools/client/client_networks_asio.h"

#include <unistd.h>

#include <utility>

#include "net/tls/pem_openssl.h"
#include "net/worker_asio.h"
#include "server/flags/auth_flags.h"

namespace metastore::tools {

Status<std::string> obtain_password(ClientSettings& settings) {
  if (settings.user.empty() || settings.password) return Done{};
  if (const std::string& path = settings.password_file; !path.empty()) {
    std::string text;
    if (const auto read = net::read_key_file(path, text); !read) return "--password-file: " + read.error();
    const Status<std::string> parsed = server::read_password(text, settings.password.emplace());
    return parsed ? parsed : "--password-file: " + path + " " + parsed.error();
  }
  const char* const password = ::getpass("Password: ");
  if (password == nullptr) return std::string("cannot ask for the password; give --password");
  settings.password = password;
  return Done{};
}

Status<std::string> ClientNetworks::open_tls(const net::TlsSettings& settings) {
  auto contexts = TRY(net::TlsContexts::open(settings));
  std::vector<std::unique_ptr<port::Worker>> workers;
  workers.push_back(std::make_unique<net::WorkerAsio>(loop_, "tls-handshake"));
  tls_ = std::make_unique<net::TlsNetwork>(std::move(contexts), net::TlsPorts{loop_, network_, *this},
                                           std::move(workers), "");
  return Done{};
}

}  // namespace metastore::tools
