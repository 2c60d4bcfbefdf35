#include "server/setup_files_openssl.h"

#include <openssl/err.h>

#include <algorithm>
#include <filesystem>

#include "net/tls/pem_openssl.h"

namespace metastore::server {
namespace {

/// Neither has to exist yet.
bool lies_in(const std::string& path, const std::string& directory) {
  if (path.empty() || directory.empty()) return false;
  const auto resolved = [](const std::string& given) {
    std::error_code error;
    return (std::filesystem::weakly_canonical(std::filesystem::absolute(given, error), error) / "").string();
  };
  const std::string outer = resolved(directory);
  return !outer.empty() && resolved(path).starts_with(outer);
}

std::vector<net::Certificate> authorities_in(const std::string& path) {
  std::string pem;
  // A pipe can be read only once.
  if (std::error_code error; !std::filesystem::is_regular_file(path, error) || !net::read_pem_file(path, pem))
    return {};
  auto certificates = net::certificates_in(pem, path);
  return certificates ? std::move(certificates).value() : std::vector<net::Certificate>();
}

/// Whether the peer port trusts a CA of the client port, or the issuer of one, and demands no name.
bool shares_authority(const net::TlsSettings& clients, const net::TlsSettings& peers) {
  if (!peers.common_names.empty() || !peers.hosts.empty()) return false;
  if (clients.authorities_file == peers.authorities_file) return true;
  const std::vector<net::Certificate> of_peers = authorities_in(peers.authorities_file);
  bool is_shared = false;
  for (const net::Certificate& one : authorities_in(clients.authorities_file)) {
    for (const net::Certificate& trusted : of_peers) {
      is_shared |=
          X509_cmp(one.get(), trusted.get()) == 0 || X509_verify(one.get(), X509_get0_pubkey(trusted.get())) == 1;
    }
  }
  ERR_clear_error();
  return is_shared;
}

}  // namespace

void examine_files(Configuration& configuration) {
  Setup& setup = configuration.member.setup;
  const std::string& archive = configuration.member.tuning.archive_dir;
  setup.has_archive_in_data = lies_in(archive, configuration.data_dir) || lies_in(archive, configuration.wal_dir);
  const auto demands_certificate = [&](std::string_view use) {
    return std::ranges::any_of(setup.ports,
                               [&](const Setup::Port& port) { return port.use == use && port.demands_certificate; });
  };
  setup.admits_clients_as_peers = demands_certificate("client") && demands_certificate("peer") &&
                                  shares_authority(configuration.client_tls.settings, configuration.peer_tls.settings);
}

}  // namespace metastore::server
