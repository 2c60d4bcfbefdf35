#include "sim/cluster/flags.h"

#include <algorithm>

#include "sim/oracles/archive/archive_disk.h"
#include "sim/plan/origin.h"

namespace metastore::sim {
namespace {

std::string name_on(std::uint64_t machine) { return "m" + std::to_string(machine); }

std::vector<mvcc::QuotaRule> quota_rules_of(const Tuning& tuning) {
  std::vector<mvcc::QuotaRule> rules;
  for (const bool counts_keys : {true, false}) {
    const auto limit = static_cast<std::int64_t>(counts_keys ? tuning.prefix_keys : tuning.prefix_bytes);
    if (limit == 0) continue;
    rules.push_back({"", true, counts_keys, limit});
    rules.push_back({"registry/", false, counts_keys, limit * 2});
    rules.push_back({"lock/", true, counts_keys, limit / 2 + 1});
    rules.push_back({"key/1", false, counts_keys, limit / 2 + 1});
  }
  if (rules.empty()) return tuning.quota_rules;
  // The checkup expects that its writes succeed.
  for (const char* prefix : {"~e/", "~l/", "~m/", "~p/"}) rules.push_back({prefix, false, true, INT64_MAX});
  return rules;
}

server::MemberOptions options_of(const Plan& plan, const MemberSettings& settings, const Start& start) {
  server::MemberOptions options;
  options.config.name = name_on(start.machine);
  options.config.client_urls = {"http://127.0.0.1:" + std::to_string(client_port(start.machine))};
  options.config.heartbeat_interval = settings.heartbeat_interval;
  options.config.election_timeout = settings.election_timeout;
  options.config.checkpoint_interval = settings.checkpoint_interval;
  options.config.watch_progress_interval = plan.watch_progress_interval;
  options.config.limits = settings.limits;
  if (start.machine == plan.tuning.large_machine) options.config.limits.memory_bytes_max *= 16;
  if (const Limit inflated = plan.tuning.inflated_limit)
    options.config.limits.*inflated = std::min(settings.limits.*inflated * 1'000, no_bound);
  options.sessions.limits = options.config.limits;
  options.config.quota_bytes = plan.quota_bytes;
  options.config.retention = {.period = plan.retention_period, .revisions = plan.retention_revisions};
  const Tuning& tuning = plan.tuning;
  options.config.advances_first_election = tuning.advances_first_election;
  options.config.compaction_pause = tuning.compaction_pause;
  options.config.checkpoint_records = tuning.checkpoint_records;
  options.config.corruption_checks = {tuning.checks_at_start, tuning.check_interval, tuning.compaction_check_interval};
  options.config.is_unhealthy_in_defragment = tuning.is_unhealthy_in_defragment;
  options.config.prefers_revocations = tuning.prefers_revocations;
  options.config.has_fast_keep_alives = tuning.has_fast_keep_alives;
  options.config.version = published_version(start.level);
  options.config.keeps_copies = true;
  options.config.is_redacted = plan.origin != nullptr && plan.origin->is_redacted;
  options.config.token_ttl = plan.token_ttl;
  options.logins = {.trusts_common_names = true, .signed_token_ttl = plan.token_ttl};
  if (tuning.has_root_password) options.logins.root_password = "first password of " + options.config.name;
  options.config.avoids_sick_members = tuning.avoids_sick_members;
  options.config.has_eager_progress = tuning.has_eager_progress;
  options.config.heals_quota = tuning.heals_quota;
  if (start.machine != tuning.without_quotas) options.config.prefix_quotas = quota_rules_of(tuning);
  options.config.pre_vote = !tuning.skips_pre_vote;
  options.config.strict_reconfig_check = !tuning.skips_reconfig_check;
  options.config.replaces_members = tuning.rejoins;
  options.config.max_learners = tuning.max_learners;
  options.tuning.defragment_bytes_min = tuning.defragments_at_start ? 1 : 0;
  options.tuning.archive = draw_archive_options(plan);
  if (start.machine != plan.undialable) options.peer_addresses = {{"127.0.0.1", peer_port(start.machine)}};
  options.client_addresses = {{"127.0.0.1", client_port(start.machine)}};
  return options;
}

}  // namespace

server::Configuration configuration_of(const Plan& plan, const MemberSettings& settings, const Start& start) {
  server::Configuration configuration;
  configuration.member = options_of(plan, settings, start);
  configuration.advertise_peer_urls = {peer_url_of(start.machine)};
  configuration.cluster_token = cluster_token;
  configuration.starts_new_cluster = start.founds;
  for (std::uint64_t number = 1; number <= (start.founds ? plan.members : plan.machines()); ++number) {
    configuration.initial_cluster.push_back({name_on(number), {peer_url_of(number)}});
  }
  return configuration;
}

}  // namespace metastore::sim
