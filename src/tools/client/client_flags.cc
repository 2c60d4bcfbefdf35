#include "tools/client/client_flags.h"

namespace metastore::tools {

ClientSettings client_settings(cli::Arguments& flags) {
  ClientSettings settings;
  settings.tls = {.certificate_file = flags.text("cert"),
                  .key_file = flags.text("key"),
                  .authorities_file = flags.text("cacert"),
                  .trusts_any_server = flags.is_on("insecure-skip-tls-verify")};
  flags.demand(flags.text("cert").empty() == flags.text("key").empty(), "cert", "given together with --key");
  settings.user = flags.text("user");
  if (flags.has("password")) settings.password = flags.text("password");
  if (const std::size_t colon = settings.user.find(':'); colon != std::string::npos && !settings.password) {
    settings.password = settings.user.substr(colon + 1);
    settings.user.resize(colon);
  }
  settings.password_file = flags.text("password-file");
  settings.token = flags.text("auth-jwt-token");
  flags.demand(url_encoded(settings.token) == settings.token, "auth-jwt-token", "a token");
  settings.dial_timeout = flags.duration("dial-timeout", "1ms", "24h");
  settings.command_timeout = flags.duration("command-timeout", "1ms", "24h");
  const bool prefers_tls = !flags.is_on("insecure-transport") || settings.tls != net::TlsSettings();
  const std::string endpoints = flags.text("endpoints");
  for (const std::string_view endpoint : parts_of(endpoints)) {
    const bool has_scheme = endpoint.contains(":/");
    const auto url = parse_url((has_scheme ? "" : prefers_tls ? "https://" : "http://") + std::string(endpoint));
    if (url) settings.endpoints.push_back(url.value());
    if (!url) flags.refuse("--endpoints: " + url.error());
  }
  flags.demand(!settings.endpoints.empty(), "endpoints", "a list of addresses");
  return settings;
}

}  // namespace metastore::tools
