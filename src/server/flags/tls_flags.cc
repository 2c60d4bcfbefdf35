#include "server/flags/tls_flags.h"

#include <algorithm>
#include <string_view>

namespace metastore::server {
namespace {

/// The suites that Go knows and OpenSSL is built without.
bool is_lacking(std::string_view suite) {
  constexpr std::string_view all[] = {"TLS_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                                      "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                                      "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};
  return std::ranges::contains(all, suite);
}

Status<std::string> check_pair(std::string_view prefix, const std::string& certificate, const std::string& key) {
  if (certificate.empty() == key.empty()) return Done{};
  const std::string flags = "--" + std::string(prefix) + "cert-file and --" + std::string(prefix) + "key-file";
  return flags + " must both be present (set to '" + certificate + "' and '" + key + "')";
}

Status<std::string> read_versions(const Flags& flags, net::TlsSettings& settings) {
  for (const std::string& version : {flags.tls_min_version, flags.tls_max_version}) {
    if (version.empty() || version == "TLS1.2" || version == "TLS1.3") continue;
    return "unexpected TLS version \"" + version + "\" (must be one of: TLS1.2, TLS1.3)";
  }
  // The names sort like the versions.
  if (!flags.tls_max_version.empty() && flags.tls_min_version > flags.tls_max_version) {
    return "min version (" + flags.tls_min_version + ") is greater than max version (" + flags.tls_max_version + ")";
  }
  settings.version_min = flags.tls_min_version;
  settings.version_max = flags.tls_max_version;
  settings.cipher_suites = list_of(flags.cipher_suites);
  if (settings.cipher_suites.empty()) return Done{};
  if (flags.tls_min_version == "TLS1.3") {
    return std::string("cipher suites cannot be configured when only TLS1.3 is enabled");
  }
  std::erase_if(settings.cipher_suites, is_lacking);
  if (settings.cipher_suites.empty()) return "OpenSSL has none of the cipher suites " + flags.cipher_suites;
  return Done{};
}

Result<TlsPlan, std::string> plan_of(const Flags& flags, std::string_view prefix, net::TlsSettings settings,
                                     bool is_automatic) {
  const std::string own(prefix);
  for (const auto& status : {check_pair(own, settings.certificate_file, settings.key_file),
                             check_pair(own + "client-", settings.client_certificate_file, settings.client_key_file),
                             read_versions(flags, settings)}) {
    TRY(status);
  }
  if (!settings.common_names.empty() && !settings.hosts.empty()) {
    const std::string side = own.empty() ? "client-" : own;
    return "--" + side + "cert-allowed-cn and --" + side + "cert-allowed-hostname are mutually exclusive";
  }
  const bool makes_certificate = is_automatic && !settings.has_certificate();
  return TlsPlan{std::move(settings), makes_certificate};
}

bool checks_clients(const Flags& flags) { return flags.client_cert_auth || !flags.trusted_ca_file.empty(); }
bool checks_peers(const Flags& flags) { return flags.peer_client_cert_auth || !flags.peer_trusted_ca_file.empty(); }

bool has_tls(const std::vector<Url>& urls) {
  return std::any_of(urls.begin(), urls.end(), [](const Url& url) { return url.is_encrypted(); });
}

}  // namespace

Result<TlsPlan, std::string> client_tls_of(const Flags& flags) {
  return plan_of(flags, "",
                 {.certificate_file = flags.cert_file,
                  .key_file = flags.key_file,
                  .client_certificate_file = flags.client_cert_file,
                  .client_key_file = flags.client_key_file,
                  .authorities_file = flags.trusted_ca_file,
                  .revocations_file = flags.client_crl_file,
                  .generated = {},
                  .demands_certificate = checks_clients(flags),
                  .common_names = list_of(flags.client_cert_allowed_cn),
                  .hosts = list_of(flags.client_cert_allowed_hostname),
                  .cipher_suites = {},
                  .version_max = {}},
                 flags.auto_tls);
}

Result<TlsPlan, std::string> peer_tls_of(const Flags& flags, const std::vector<Url>& urls) {
  auto plan = plan_of(flags, "peer-",
                      {.certificate_file = flags.peer_cert_file,
                       .key_file = flags.peer_key_file,
                       .client_certificate_file = flags.peer_client_cert_file,
                       .client_key_file = flags.peer_client_key_file,
                       .authorities_file = flags.peer_trusted_ca_file,
                       .revocations_file = flags.peer_crl_file,
                       .generated = {},
                       .demands_certificate = checks_peers(flags),
                       .checks_address = !flags.peer_skip_client_san_verification,
                       .common_names = list_of(flags.peer_cert_allowed_cn),
                       .hosts = list_of(flags.peer_cert_allowed_hostname),
                       .cipher_suites = {},
                       .version_max = {}},
                      flags.peer_auto_tls);
  if (!plan || !plan.value().makes_certificate) return plan;
  if (plan.value().settings.demands_certificate && has_tls(urls)) {
    return std::string(
        "--peer-auto-tls makes certificates that no authority has signed; leave out --peer-trusted-ca-file and "
        "--peer-client-cert-auth, or give --peer-cert-file and --peer-key-file");
  }
  plan.value().settings.trusts_any_server = true;
  return plan;
}

Status<std::string> check_certificate(const TlsPlan& plan, const std::vector<Url>& urls, const std::string& needed) {
  if (plan.makes_certificate || plan.settings.has_certificate() || !has_tls(urls)) return Done{};
  return needed;
}

std::vector<std::string> cipher_warnings(const Flags& flags) {
  std::vector<std::string> warnings;
  for (const std::string& suite : list_of(flags.cipher_suites)) {
    if (is_lacking(suite)) warnings.push_back("ignoring the cipher suite " + suite + ": OpenSSL does not have it");
  }
  return warnings;
}

std::vector<std::string> tls_warnings(const Flags& flags, const std::vector<Url>& client_urls,
                                      const std::vector<Url>& peer_urls) {
  std::vector<std::string> warnings;
  struct Port {
    std::string prefix;
    bool has_certificate;
    bool demands_certificate;
    const std::vector<Url>& urls;
  };
  const Port client{"--", !flags.cert_file.empty(), checks_clients(flags), client_urls};
  const Port peer{"--peer-", !flags.peer_cert_file.empty(), checks_peers(flags), peer_urls};
  for (const auto& [prefix, has_certificate, demands_certificate, urls] : {client, peer}) {
    for (const Url& url : urls) {
      if (url.is_encrypted()) continue;
      const std::string at = " for " + to_string(url);
      if (has_certificate) {
        warnings.push_back("scheme is HTTP while key and cert files are present; ignoring key and cert files" + at +
                           " (" + prefix + "cert-file)");
      }
      if (demands_certificate) {
        warnings.push_back("scheme is HTTP while " + prefix + "client-cert-auth or " + prefix +
                           "trusted-ca-file is given; ignoring client cert auth" + at);
      }
    }
  }
  if (has_tls(peer_urls) && !peer.demands_certificate) {
    warnings.push_back(
        "peer traffic is encrypted, but any program that reaches the peer port can pose as a member; "
        "--peer-trusted-ca-file prevents that");
  }
  return warnings;
}

}  // namespace metastore::server
