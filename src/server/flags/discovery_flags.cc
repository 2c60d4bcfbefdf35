#include "server/flags/discovery_flags.h"

#include <algorithm>
#include <string_view>

#include "server/flags/flags.h"

namespace metastore::server {

Result<DiscoveryPlan, std::string> discovery_plan_of(const Flags& flags) {
  if (flags.discovery_fallback != "exit" && flags.discovery_fallback != "proxy") {
    return "--discovery-fallback must be 'exit' or 'proxy' (set to '" + flags.discovery_fallback + "')";
  }
  const bool has_list = flags.given.contains("initial-cluster") && !flags.initial_cluster.empty();
  if (int{has_list} + int{!flags.discovery_srv.empty()} + int{!flags.discovery_endpoints.empty()} > 1) {
    return std::string(
        "multiple discovery or bootstrap flags are set. Choose one of --initial-cluster, --discovery-endpoints or "
        "--discovery-srv");
  }
  if (flags.discovery_token.empty() != flags.discovery_endpoints.empty()) {
    return std::string("both --discovery-token and --discovery-endpoints must be set");
  }
  if (flags.discovery_srv.empty() && !flags.discovery_srv_name.empty())
    return std::string("--discovery-srv-name needs --discovery-srv");
  // 0 turns a timer off. A day is as good, and cannot overflow.
  const auto timer = [](Duration time) {
    constexpr Duration day = Duration::seconds(86'400);
    return time == Duration() ? day : std::min(time, day);
  };
  DiscoveryPlan plan{.domain = flags.discovery_srv,
                     .service_suffix = flags.discovery_srv_name.empty() ? "" : "-" + flags.discovery_srv_name,
                     .token = flags.discovery_token,
                     .tls = {.certificate_file = flags.discovery_cert,
                             .key_file = flags.discovery_key,
                             .authorities_file = flags.discovery_cacert,
                             .trusts_any_server = flags.discovery_insecure_skip_tls_verify,
                             .offers_http2 = true},
                     .user = flags.discovery_user,
                     .password = flags.discovery_password,
                     .dial_timeout = timer(flags.discovery_dial_timeout),
                     .request_timeout = timer(flags.discovery_request_timeout),
                     .keepalive_time = timer(flags.discovery_keepalive_time),
                     .keepalive_timeout = timer(flags.discovery_keepalive_timeout)};
  if (plan.token.empty()) return plan;
  if (flags.initial_cluster_state == "existing") {
    return std::string("--discovery-token only makes new clusters; to join one, name its members in --initial-cluster");
  }
  if (flags.discovery_cert.empty() != flags.discovery_key.empty())
    return std::string("--discovery-cert and --discovery-key must both be present");
  if (const std::size_t colon = plan.user.find(':'); colon != std::string::npos && plan.password.empty()) {
    plan.password = plan.user.substr(colon + 1);
    plan.user.resize(colon);
  }
  const bool prefers_tls = !flags.discovery_insecure_transport || plan.tls.trusts_any_server ||
                           plan.tls.has_certificate() || !plan.tls.authorities_file.empty();
  for (const std::string_view endpoint : parts_of(flags.discovery_endpoints)) {
    const bool has_scheme = endpoint.contains(":/");
    const auto url = parse_url((has_scheme ? "" : prefers_tls ? "https://" : "http://") + std::string(endpoint));
    if (!url) return "--discovery-endpoints: " + url.error();
    plan.endpoints.push_back(url.value());
  }
  return plan;
}

}  // namespace metastore::server
