#include "server/flags/tls_flags.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "server/flags/configuration.h"

namespace metastore::server {
namespace {

Result<Configuration, Exit> configured_with(const std::vector<std::string_view>& arguments) {
  const auto flags = TRY(parse_flags(arguments, {}));
  return configure(flags);
}

std::string mistake_of(const std::vector<std::string_view>& arguments) {
  const auto configuration = configured_with(arguments);
  return configuration ? "" : configuration.error().to_stderr;
}

constexpr std::string_view tls_url = "--listen-metrics-urls=https://127.0.0.1:1";

TEST_CASE("each flag reaches the settings for its port") {
  const auto configuration = configured_with(
      {tls_url, "--cert-file=c", "--key-file=k", "--client-cert-file=cc", "--client-key-file=ck", "--client-cert-auth",
       "--trusted-ca-file=ca", "--client-crl-file=crl", "--client-cert-allowed-hostname=a,b", "--peer-cert-file=pc",
       "--peer-key-file=pk", "--peer-client-cert-file=pcc", "--peer-client-key-file=pck", "--peer-trusted-ca-file=pca",
       "--peer-crl-file=pcrl", "--peer-cert-allowed-cn=x,y", "--peer-skip-client-san-verification",
       "--tls-max-version=TLS1.3", "--cipher-suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"});
  REQUIRE(configuration.ok());
  const std::vector<std::string> ciphers = {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"};
  CHECK(configuration.value().client_tls.settings == net::TlsSettings{.certificate_file = "c",
                                                                      .key_file = "k",
                                                                      .client_certificate_file = "cc",
                                                                      .client_key_file = "ck",
                                                                      .authorities_file = "ca",
                                                                      .revocations_file = "crl",
                                                                      .generated = "",
                                                                      .demands_certificate = true,
                                                                      .common_names = {},
                                                                      .hosts = {"a", "b"},
                                                                      .cipher_suites = ciphers,
                                                                      .version_max = "TLS1.3"});
  CHECK(configuration.value().peer_tls.settings == net::TlsSettings{.certificate_file = "pc",
                                                                    .key_file = "pk",
                                                                    .client_certificate_file = "pcc",
                                                                    .client_key_file = "pck",
                                                                    .authorities_file = "pca",
                                                                    .revocations_file = "pcrl",
                                                                    .generated = "",
                                                                    .demands_certificate = true,
                                                                    .common_names = {"x", "y"},
                                                                    .hosts = {},
                                                                    .cipher_suites = ciphers,
                                                                    .version_max = "TLS1.3"});
}

TEST_CASE("a file of authorities demands certificates, and peers must call from where theirs says") {
  const auto with_ca = configured_with({tls_url, "--auto-tls", "--trusted-ca-file=ca"});
  REQUIRE(with_ca.ok());
  CHECK(with_ca.value().client_tls.settings.demands_certificate);
  CHECK_FALSE(with_ca.value().client_tls.settings.checks_address);
  CHECK(with_ca.value().peer_tls.settings.checks_address);
  CHECK_FALSE(with_ca.value().peer_tls.settings.demands_certificate);
  CHECK(configured_with({"--peer-client-cert-auth"}).value().peer_tls.settings.demands_certificate);
  CHECK(configured_with({"--peer-cert-allowed-hostname=h"}).value().peer_tls.settings.hosts ==
        std::vector<std::string>{"h"});
}

TEST_CASE("a member makes a certificate only if it has none") {
  const auto automatic = configured_with({tls_url, "--auto-tls", "--peer-auto-tls", "--self-signed-cert-validity=3"});
  REQUIRE(automatic.ok());
  CHECK(automatic.value().client_tls.makes_certificate);
  CHECK(automatic.value().peer_tls.makes_certificate);
  CHECK(automatic.value().peer_tls.settings.trusts_any_server);
  CHECK(automatic.value().self_signed_years == 3);
  CHECK_FALSE(
      configured_with({tls_url, "--auto-tls", "--cert-file=c", "--key-file=k"}).value().client_tls.makes_certificate);
}

struct Mistake {
  std::vector<std::string_view> arguments;
  const char* sentence;
};

TEST_CASE("mistakes get a sentence, with etcd's words") {
  const std::vector<Mistake> mistakes = {
      {{tls_url, "--cert-file=c"}, "--cert-file and --key-file must both be present (set to 'c' and '')"},
      {{"--peer-client-key-file=k"},
       "--peer-client-cert-file and --peer-client-key-file must both be present (set to '' and 'k')"},
      {{"--tls-min-version=TLS1.1"}, "unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)"},
      {{"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"},
       "min version (TLS1.3) is greater than max version (TLS1.2)"},
      {{"--tls-min-version=TLS1.3", "--cipher-suites=x"},
       "cipher suites cannot be configured when only TLS1.3 is enabled"},
      {{"--peer-cert-allowed-cn=a", "--peer-cert-allowed-hostname=b"}, "are mutually exclusive"},
      {{"--listen-peer-urls=https://127.0.0.1:1", "--peer-auto-tls", "--peer-trusted-ca-file=ca"},
       "makes certificates that no authority has signed"},
      {{"--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1"},
       "TLS key/cert (--cert-file, --key-file) must be provided for client urls with HTTPS scheme"},
      {{"--listen-metrics-urls=https://127.0.0.1:1"},
       "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"},
      {{"--listen-peer-urls=https://127.0.0.1:1"},
       "TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer urls with HTTPS scheme"},
      {{"--cert-file=c", "--key-file=k", "--listen-client-urls=https://0.0.0.0:1,http://127.0.0.1:1",
        "--advertise-client-urls=https://127.0.0.1:1"},
       "give each a port of its own"},
  };
  for (const auto& [arguments, sentence] : mistakes) {
    CAPTURE(sentence);
    CHECK(mistake_of(arguments).contains(sentence));
  }
}

TEST_CASE("flags for TLS stop no start unless a URL needs them") {
  const auto plain = configured_with({"--cert-file=c", "--peer-auto-tls", "--peer-client-cert-auth"});
  REQUIRE(plain.ok());
  CHECK_FALSE(plain.value().client_tls.settings.has_certificate());
  CHECK(plain.value().warnings.size() == 2);
}

TEST_CASE("a client URL with and one without TLS can share an address") {
  const auto both =
      configured_with({"--cert-file=c", "--key-file=k", "--listen-client-urls=https://127.0.0.1:1,http://127.0.0.1:1",
                       "--advertise-client-urls=https://127.0.0.1:1"});
  REQUIRE(both.ok());
  CHECK(both.value().listen_client_urls.size() == 2);
  CHECK(both.value().warnings.size() == 1);
}

}  // namespace
}  // namespace metastore::server
