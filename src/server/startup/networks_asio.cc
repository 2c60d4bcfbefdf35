#include "server/startup/networks_asio.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "net/network_asio.h"
#include "net/tls/self_signed_openssl.h"
#include "net/worker_asio.h"
#include "server/client/blocking_client_asio.h"
#include "server/discovery/discovery_asio.h"
#include "server/flags/initial_cluster.h"
#include "server/metrics/metrics.h"
#include "server/startup/absent_member.h"
#include "server/startup/bootstrap.h"
#include "storage/posix/files_posix.h"
#include "storage/whole_files.h"

namespace metastore::server {
namespace {

/// Threads for handshakes, of clients and of peers each.
constexpr int handshake_workers = 2;

/// Returns the certificate and key in `directory`, because clients may have remembered them. If there are none, it
/// stores `fresh` there.
port::StorageResult<std::string> keep_self_signed(const std::string& directory, const std::string& fresh) {
  const auto opened = TRY(storage::PosixFiles::open_or_create(directory));
  port::Files& files = *opened;
  if (files.exists("cert.pem") && files.exists("key.pem")) {
    const auto certificate = storage::read_file(files, "cert.pem");
    const auto key = storage::read_file(files, "key.pem");
    if (!certificate || !key) return certificate ? key.error() : certificate.error();
    return certificate.value() + key.value();
  }
  const std::size_t key_at = fresh.find("-----BEGIN PRIVATE KEY");
  port::StorageStatus status = storage::write_atomically(files, "key.pem", fresh.substr(key_at));
  if (status) status = storage::write_atomically(files, "cert.pem", fresh.substr(0, key_at));
  TRY(status);
  return fresh;
}

/// Encrypts what goes through `network`, as `plan` says. Errors: a sentence that names the file.
Result<std::unique_ptr<net::TlsNetwork>, std::string> encrypt(TlsPlan plan, const std::vector<Url>& urls,
                                                              const std::string& directory, std::uint64_t years,
                                                              net::LoopAsio& loop, const net::TlsPorts& ports,
                                                              std::string_view refusal) {
  const bool is_needed = plan.makes_certificate || plan.settings.has_certificate() ||
                         std::any_of(urls.begin(), urls.end(), [](const Url& url) { return url.is_encrypted(); });
  if (!is_needed) return std::unique_ptr<net::TlsNetwork>();
  if (plan.makes_certificate) {
    std::vector<std::string> hosts;
    for (const Url& url : urls) hosts.push_back(certified_host(url.host, url.port));
    plan.settings.generated = net::make_self_signed(hosts, years);
    if (!directory.empty()) {
      const auto kept = keep_self_signed(directory, plan.settings.generated);
      if (!kept) return kept.error().message();
      plan.settings.generated = kept.value();
    }
  }
  auto contexts = TRY(net::TlsContexts::open(plan.settings));
  std::vector<std::unique_ptr<port::Worker>> workers;
  for (int i = 0; i < handshake_workers; ++i)
    workers.push_back(std::make_unique<net::WorkerAsio>(loop, "tls-handshake"));
  auto network = std::make_unique<net::TlsNetwork>(std::move(contexts), ports, std::move(workers), refusal);
  network->yield_to(loop.sockets());
  return network;
}

/// Two URLs of one address, with and without TLS, become one.
std::vector<ListenAddress> addresses_of(const std::vector<Url>& urls, net::TlsNetwork* encryption) {
  std::vector<ListenAddress> addresses;
  for (const Url& url : urls) {
    const auto known = std::find_if(addresses.begin(), addresses.end(), [&url](const ListenAddress& address) {
      return address.host == url.host && address.port == url.port;
    });
    if (known != addresses.end()) {
      known->encrypted = &encryption->mixed();
    } else {
      addresses.push_back({url.host, url.port, url.is_encrypted() ? encryption : nullptr});
    }
  }
  return addresses;
}

}  // namespace

Result<Encryption, std::string> encryption_of(const Configuration& configuration, net::LoopAsio& loop,
                                              const net::TlsPorts& ports) {
  const std::string fixtures = !configuration.keeps_state ? "" : configuration.data_dir + "/fixtures/";
  std::vector<Url> client_urls = configuration.listen_client_urls;
  for (const auto* urls : {&configuration.listen_client_http_urls, &configuration.listen_metrics_urls}) {
    client_urls.insert(client_urls.end(), urls->begin(), urls->end());
  }
  auto client_tls =
      TRY(encrypt(configuration.client_tls, client_urls, fixtures.empty() ? "" : fixtures + "client",
                  configuration.self_signed_years, loop, ports, "rejected connection on client endpoint"));
  if (client_tls != nullptr) client_tls->fit_into(configuration.member.config.limits.memory_bytes_max);
  TlsPlan peer_plan = configuration.peer_tls;
  peer_plan.settings.serves_http2 = false;
  auto peer_tls = TRY(encrypt(peer_plan, configuration.listen_peer_urls, fixtures.empty() ? "" : fixtures + "peer",
                              configuration.self_signed_years, loop, ports, "rejected connection on peer endpoint"));
  return Encryption{std::move(client_tls), std::move(peer_tls)};
}

void set_addresses(const Configuration& configuration, const Encryption& encryption, MemberOptions& options) {
  options.client_addresses = addresses_of(configuration.listen_client_urls, encryption.clients.get());
  options.http_addresses = addresses_of(configuration.listen_client_http_urls, encryption.clients.get());
  options.metrics_addresses = addresses_of(configuration.listen_metrics_urls, encryption.clients.get());
  options.peer_addresses = addresses_of(configuration.listen_peer_urls, encryption.peers.get());
}

Result<Configuration, std::string> discover(const Configuration& configuration, net::LoopAsio& loop,
                                            const net::TlsPorts& ports) {
  const DiscoveryPlan& plan = configuration.discovery;
  if (!plan.is_wanted()) return configuration;
  const auto tls = TRY(encrypt({plan.tls}, plan.endpoints, {}, 0, loop, ports, "rejected a discovery endpoint"));
  const std::vector<std::string>& urls = configuration.advertise_peer_urls;
  const auto found = TRY(plan.token.empty() ? discover_by_dns(loop, ports.logger, plan, urls)
                                            : discover_by_token(loop, {ports.network, tls.get()}, ports.logger, plan,
                                                                configuration.member.config.name, urls));
  ports.logger.log({{LogLevel::info, "discovery joined cluster successfully", {{"cluster", found.members}}}});
  return with_members(configuration, found.members, found.self);
}

void await_own_urls(Configuration& configuration, port::Logger& progress) {
  net::LoopAsio loop;
  net::NetworkAsio network(loop);
  const Instant began = loop.now();
  while (!resolve_own_urls(configuration, network) && loop.now() < began + resolving_time) {
    const auto percent =
        static_cast<std::uint64_t>((loop.now() - began).milliseconds() * 100 / resolving_time.milliseconds());
    progress.log({{LogLevel::info, "waiting for the addresses of the peer URLs", {{"percent", percent}}}});
    run_for(loop, Duration::milliseconds(50));
  }
}

Status<std::string> wait_for(const Startup& startup, const MemberOptions& options, net::LoopAsio& loop,
                             port::Network& plain) {
  AbsentMember absent(options.sessions, loop, waiting_metrics_text());
  std::vector<std::unique_ptr<port::Listener>> listeners;
  for (const ListenAddress& address : startup.listens() ? options.metrics_addresses : std::vector<ListenAddress>()) {
    port::Network& network = address.encrypted != nullptr ? *address.encrypted : plain;
    auto listener = network.listen(address.host, address.port, absent.pages());
    if (!listener) return listener.error().message + "; stop what uses it, or change --listen-metrics-urls";
    listeners.emplace_back(std::move(listener).value())->accept();
  }
  loop.run();
  return Done{};
}

}  // namespace metastore::server
