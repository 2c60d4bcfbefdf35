#include "server/flags/setup.h"

#include <algorithm>
#include <set>

#include "core/base/text.h"
#include "server/flags/configuration.h"

namespace metastore::server {
namespace {

std::string in_order(const std::set<std::string>& parts) { return joined({parts.begin(), parts.end()}); }

std::string retention_text(const Retention& retention) {
  if (retention.revisions > 0) return std::to_string(retention.revisions) + " revisions";
  return retention.period > Duration() ? std::to_string(retention.period.milliseconds() / 1'000) + "s" : "0";
}

std::string quotas_text(const std::vector<mvcc::QuotaRule>& rules) {
  std::set<std::string> parts;
  for (const mvcc::QuotaRule& rule : rules) {
    parts.insert(url_encoded(rule.prefix) + (rule.is_for_children ? "*/=" : "=") + std::to_string(rule.limit) +
                 (rule.counts_keys ? "keys" : ""));
  }
  return in_order(parts);
}

/// Only those of --limits. The defaults of others follow the memory, which is compared by itself.
std::string limits_text(const Flags& flags, const Limits& limits) {
  std::set<std::string> parts;
  for (const std::string& given : list_of(flags.limits)) {
    const Limit limit = limit_named(trimmed(BytesView(given).substr(0, given.find('='))));
    if (limit != nullptr) parts.insert(std::string(name(limit)) + "=" + std::to_string(limits.*limit));
  }
  return in_order(parts);
}

}  // namespace

Setup setup_of(const Flags& flags, const Configuration& configuration, bool has_cgroup_limit) {
  const Config& config = configuration.member.config;
  const auto flag_text = [](bool value) { return value ? "true" : "false"; };
  Setup setup{.settings = {{"quota-backend-bytes", std::to_string(config.quota_bytes)},
                           {"auto-compaction-retention", retention_text(config.retention)},
                           {"heartbeat-interval", std::to_string(config.heartbeat_interval.milliseconds())},
                           {"election-timeout", std::to_string(config.election_timeout.milliseconds())},
                           {"pre-vote", flag_text(config.pre_vote)},
                           {"max-request-bytes", std::to_string(config.limits.request_bytes_max)},
                           {"max-txn-ops", std::to_string(config.limits.txn_ops_max)},
                           {"auth-token", configuration.auth.jwt ? "jwt" : "simple"},
                           {"prefix-quotas", quotas_text(config.prefix_quotas)},
                           {"auto-disarm-nospace", flag_text(config.heals_quota)},
                           {"auto-rejoin", flag_text(config.replaces_members)},
                           {"limits", limits_text(flags, config.limits)}},
              .ports = {},
              .has_memory_limit = has_cgroup_limit || !configuration.member.follows_cgroup,
              .has_own_token = flags.initial_cluster_token != Flags().initial_cluster_token,
              .is_durable = configuration.keeps_state && configuration.syncs,
              .forces_new_cluster = flags.force_new_cluster,
              .serves_any_origin = configuration.member.sessions.serves_json &&
                                   std::ranges::contains(configuration.member.sessions.allowed_origins, "*")};
  const auto add = [&](std::string_view use, const std::vector<Url>& urls, const TlsPlan& tls) {
    for (const Url& url : urls)
      setup.ports.push_back({use, url, url.is_encrypted() && tls.settings.demands_certificate});
  };
  add("client", configuration.listen_client_urls, configuration.client_tls);
  add("client", configuration.listen_client_http_urls, configuration.client_tls);
  add("peer", configuration.listen_peer_urls, configuration.peer_tls);
  return setup;
}

}  // namespace metastore::server
