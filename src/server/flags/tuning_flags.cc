#include "server/flags/tuning_flags.h"

#include <algorithm>
#include <string_view>

#include "cli/values.h"
#include "core/base/urls.h"
#include "server/flags/flags.h"
#include "server/flags/quota_flags.h"

namespace metastore::server {
namespace {

/// The first IP address in `urls` that other machines can reach.
std::string first_outer_address(std::string_view urls) {
  for (const std::string_view text : parts_of(urls)) {
    const auto url = parse_url(text);
    if (!url || url.value().is_unix() || !is_address(url.value().host)) continue;
    const std::string& host = url.value().host;
    if (!is_loopback(host) && !is_wildcard(host)) return host;
  }
  return {};
}

Status<std::string> read_archive_flags(const Flags& flags, Tuning& tuning) {
  const auto bytes = flags.archive_size.empty() ? UINT64_MAX : cli::parse_size(flags.archive_size);
  if (bytes.value_or(0) == 0) return "--archive-size: '" + flags.archive_size + "' is not a size such as 50GiB";
  if (flags.archive_retention <= Duration()) return std::string("--archive-retention must be >0");
  if (!flags.archive_dir.empty() && flags.engine != "lmdb") return std::string("--archive-dir needs --engine=lmdb");
  tuning.archive_dir = flags.archive_dir;
  tuning.archive = {.retention = flags.archive_retention, .bytes_max = *bytes};
  return Done{};
}

}  // namespace

Duration compaction_pause_of(const Flags& flags, const Limits& limits) {
  if (flags.compaction_sleep_interval != Duration()) return flags.compaction_sleep_interval;
  // About three times as long as a step, at most 4 ms. Without a pause, the turns of each write would be as long as the
  // steps.
  return Duration::microseconds(2) *
         static_cast<std::int64_t>(std::min<std::uint64_t>(limits.compact_records_a_step, 2'000));
}

Result<Tuning, std::string> tuning_of(const Flags& flags, Config& config, std::vector<std::string>& warnings) {
  const auto parsed = parse_feature_gates(flags.feature_gates);
  if (!parsed) return "--feature-gates: " + parsed.error();
  const FeatureGates& gates = parsed.value();
  if (flags.compact_hash_check_time <= Duration()) return std::string("--compact-hash-check-time must be >0");
  if (flags.compaction_sleep_interval > Duration::seconds(3'600))
    return std::string("--compaction-sleep-interval must be at most 1h");
  if (flags.metrics_heaviest > 100) return std::string("--metrics-heaviest must be at most 100");
  const auto quotas = parse_prefix_quotas(flags.prefix_quotas, config.quota_bytes, warnings);
  if (!quotas) return "--prefix-quotas: " + quotas.error();
  config.prefix_quotas = quotas.value();
  config.heals_quota = flags.auto_disarm_nospace;
  config.replaces_members = flags.auto_rejoin;
  config.avoids_sick_members = flags.avoid_sick_members;
  config.has_eager_progress = flags.eager_watch_progress;
  config.advances_first_election = flags.initial_election_tick_advance;
  config.checkpoint_records = flags.backend_batch_limit;
  config.corruption_checks = {gates.initial_corrupt_check, flags.corrupt_check_time,
                              gates.compact_hash_check ? flags.compact_hash_check_time : Duration()};
  config.is_unhealthy_in_defragment = gates.stop_grpc_service_on_defrag;
  config.prefers_revocations = gates.priority_request;
  config.has_fast_keep_alives = gates.fast_lease_keep_alive;
  const auto or_default = [&](Duration Flags::* field) {
    return flags.*field == Duration() ? Flags().*field : flags.*field;
  };
  Tuning tuning{
      .gates = gates,
      .defragment_bytes_min = std::min(flags.bootstrap_defrag_threshold_megabytes, UINT64_MAX >> 20) << 20,
      .slow_apply = or_default(&Flags::warning_apply_duration),
      .slow_request = or_default(&Flags::warning_unary_request_duration),
      .heaviest_metrics = flags.metrics_heaviest,
      .local_address = gates.set_member_local_addr ? first_outer_address(flags.initial_advertise_peer_urls) : ""};
  TRY(read_archive_flags(flags, tuning));
  if (flags.io_threads != "auto") {
    const auto count = cli::parse_value(cli::ValueKind::number, flags.io_threads);
    if (!count || count.value() > 64) return std::string("--io-threads must be auto, or a number from 0 to 64");
    tuning.io_threads = count.value();
  }
  if (gates.set_member_local_addr && tuning.local_address.empty()) {
    warnings.emplace_back("SetMemberLocalAddr is ignored: --initial-advertise-peer-urls has no outer IP address");
  }
  if (!gates.txn_mode_write_with_shared_buffer)
    warnings.emplace_back("TxnModeWriteWithSharedBuffer is ignored: transactions use no read buffer");
  return tuning;
}

}  // namespace metastore::server
