#include "server/flags/configuration.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/integer.h"
#include "core/base/memory.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/replica/boundary/config.h"
#include "net/peer/url_match.h"
#include "recorder/ring.h"
#include "server/flags/config_file.h"
#include "server/flags/dropped_settings.h"
#include "server/flags/former_flags.h"
#include "server/flags/initial_cluster.h"

namespace metastore::server {
namespace {

/// The result of a check: nothing, or a sentence that says what to change.
using Verdict = Status<std::string>;

constexpr std::uint64_t election_timeout_max = 50'000;
constexpr std::uint64_t request_bytes_max_max = 512 << 20;
constexpr std::uint64_t streams_max = 4'294'967'295;
constexpr Duration watch_progress_interval_min = Duration::milliseconds(100);
constexpr Duration peer_silence_min = Duration::seconds(5);
constexpr Duration peer_silence_max = Duration::seconds(86'400);

/// The values that etcd takes for the default, or for "off".
void replace_idle_values(Flags& flags) {
  const Flags defaults;
  for (const auto field : {&Flags::snapshot_count, &Flags::compaction_batch_limit, &Flags::max_concurrent_streams}) {
    if (flags.*field == 0) flags.*field = defaults.*field;
  }
  for (const auto field : {&Flags::auto_compaction_mode, &Flags::auto_compaction_retention, &Flags::metrics,
                           &Flags::log_format, &Flags::logger, &Flags::backend_bbolt_freelist_type}) {
    if ((flags.*field).empty()) flags.*field = defaults.*field;
  }
  for (const auto field : {&Flags::grpc_keepalive_min_time, &Flags::grpc_keepalive_interval,
                           &Flags::grpc_keepalive_timeout, &Flags::watch_progress_notify_interval}) {
    flags.*field = std::max(flags.*field, Duration());
  }
}

Verdict check_timing(const Flags& flags) {
  const std::string heartbeat = std::to_string(flags.heartbeat_interval) + "ms";
  const std::string election = std::to_string(flags.election_timeout) + "ms";
  if (flags.heartbeat_interval == 0) return "--heartbeat-interval must be >0 (set to " + heartbeat + ")";
  if (flags.election_timeout > election_timeout_max) {
    return "--election-timeout[" + election + "] is too long, and should be set less than 50000ms";
  }
  if (flags.heartbeat_interval > flags.election_timeout / 5) {
    return "--election-timeout[" + election + "] should be at least as 5 times as --heartbeat-interval[" + heartbeat +
           "]";
  }
  return Done{};
}

Verdict check_limits(const Flags& flags) {
  if (flags.max_request_bytes == 0 || flags.max_request_bytes > request_bytes_max_max) {
    return "--max-request-bytes must be from 1 to " + std::to_string(request_bytes_max_max);
  }
  if (flags.max_concurrent_streams > streams_max) {
    return "--max-concurrent-streams must be from 1 to " + std::to_string(streams_max);
  }
  const std::pair<const char*, Duration> durations[] = {
      {"--discovery-dial-timeout", flags.discovery_dial_timeout},
      {"--discovery-request-timeout", flags.discovery_request_timeout},
      {"--discovery-keepalive-time", flags.discovery_keepalive_time},
      {"--discovery-keepalive-timeout", flags.discovery_keepalive_timeout},
      {"--compaction-sleep-interval", flags.compaction_sleep_interval},
      {"--corrupt-check-time", flags.corrupt_check_time},
      {"--warning-apply-duration", flags.warning_apply_duration},
      {"--warning-unary-request-duration", flags.warning_unary_request_duration},
      {"--backend-batch-interval", flags.backend_batch_interval}};
  for (const auto& [flag, duration] : durations) {
    if (duration < Duration()) return std::string(flag) + " must not be negative";
  }
  return Done{};
}

Verdict check_engine(const Flags& flags) {
  if (flags.engine == "lmdb" || flags.engine == "memory") return Done{};
  return "--engine must be 'lmdb' or 'memory' (set to '" + flags.engine + "')";
}

Verdict check_choices(const Flags& flags) {
  if (flags.distributed_tracing_sampling_rate > 1'000'000)
    return std::string("--distributed-tracing-sampling-rate must be at most 1000000");
  for (const std::string& origin : list_of(flags.cors)) {
    if (origin == "*" || parse_url(origin) || parse_url(origin + ":443")) continue;
    return "--cors: '" + origin + "' is no origin; write https://HOST or https://HOST:PORT";
  }
  return Done{};
}

/// Settings that are ignored while the member serves.
std::vector<std::string> warnings_of(const Flags& flags, const LogPlan& log) {
  std::vector<std::string> warnings = flags.warnings;
  for (const cli::AbsentSetting& setting : flags.absent) {
    if (setting.flag->absence != cli::Absence::ignored || setting.asks_for_nothing()) continue;
    warnings.push_back(setting.spelled + " is ignored: this build has nothing like it");
  }
  const Flags defaults;
  const auto ignore = [&](auto Flags::* field, const std::string& flag) {
    if (flags.*field != defaults.*field) warnings.push_back(flag + " is ignored: this build has nothing like it");
  };
  ignore(&Flags::backend_bbolt_freelist_type, "--backend-bbolt-freelist-type");
  ignore(&Flags::enable_pprof, "--enable-pprof");
  ignore(&Flags::downgrade_check_time, "--downgrade-check-time");
  ignore(&Flags::enable_distributed_tracing, "--enable-distributed-tracing");
  ignore(&Flags::distributed_tracing_address, "--distributed-tracing-address");
  ignore(&Flags::distributed_tracing_service_name, "--distributed-tracing-service-name");
  ignore(&Flags::distributed_tracing_instance_id, "--distributed-tracing-instance-id");
  ignore(&Flags::distributed_tracing_sampling_rate, "--distributed-tracing-sampling-rate");
  ignore(&Flags::logger, "--logger=" + flags.logger);
  if (flags.metrics != "extensive") ignore(&Flags::metrics, "--metrics=" + flags.metrics);
  for (std::string& warning : cipher_warnings(flags)) warnings.push_back(std::move(warning));
  if (log.rotation && log.files.empty())
    warnings.emplace_back("--enable-log-rotation is ignored: --log-outputs names no file");
  if (flags.unsafe_no_fsync) warnings.emplace_back("--unsafe-no-fsync is set: a power cut loses or damages data");
  return warnings;
}

/// Refuses absent flags that must not be ignored.
Verdict check_absent(const Flags& flags, cli::Absence absence) {
  for (const cli::AbsentSetting& setting : flags.absent) {
    if (setting.flag->absence == absence && !setting.asks_for_nothing()) return setting.refusal();
  }
  return Done{};
}

/// Whether listening at `url` includes listening at `other`, whatever their schemes are.
bool covers(const Url& url, const Url& other) {
  // The system chooses a free port for 0.
  if (url.port != other.port || url.port == 0) return false;
  if (url.is_unix()) return url.host == other.host;
  // Both wildcards stand for all addresses of both families.
  return url.host == other.host || url.host == "0.0.0.0" || url.host == "::" ||
         (url.host == "localhost" && (other.host == "127.0.0.1" || other.host == "::1"));
}

/// Parses `list` and drops duplicates.
Result<std::vector<Url>, std::string> urls_of(std::string_view flag, const std::string& list) {
  const Result<std::vector<Url>, std::string> urls = parse_urls(list);
  if (!urls) return "--" + std::string(flag) + ": " + urls.error();
  std::vector<Url> unique;
  for (const Url& url : urls.value()) {
    if (!std::ranges::contains(unique, url)) unique.push_back(url);
  }
  return unique;
}

/// Drops duplicates, and addresses that `others` cover with the same scheme.
std::vector<Url> without_covered(const std::vector<Url>& urls, const std::vector<Url>& others) {
  std::vector<Url> left;
  for (const Url& url : urls) {
    const auto is_covering = [&url](const Url& other) { return other.scheme == url.scheme && covers(other, url); };
    if (std::any_of(others.begin(), others.end(), is_covering)) continue;
    if (std::any_of(left.begin(), left.end(), is_covering)) continue;
    std::erase_if(left, [&url](const Url& other) { return other.scheme == url.scheme && covers(url, other); });
    left.push_back(url);
  }
  return left;
}

Result<std::vector<Url>, std::string> listen_urls_of(std::string_view flag, const std::string& list) {
  Result<std::vector<Url>, std::string> urls = urls_of(flag, list);
  if (!urls) return urls;
  for (const Url& url : urls.value()) {
    if (!url.is_unix() && !is_address(url.host)) {
      return "--" + std::string(flag) + ": expected IP in URL for binding (" + to_string(url) +
             "); use an IP address or localhost";
    }
  }
  return urls;
}

struct ListenUrls {
  std::string flag;
  std::vector<Url> urls;
};

/// One port cannot be opened twice. Only clients can use the same address with and without TLS.
Verdict check_ports(const ListenUrls& some, const ListenUrls& others) {
  const bool may_share = some.flag.starts_with("--listen-client-") && others.flag == some.flag;
  for (const Url& url : some.urls) {
    for (const Url& other : others.urls) {
      const bool is_same = some.flag == others.flag && url == other;
      if (is_same || (may_share && url.host == other.host) || (!covers(url, other) && !covers(other, url))) continue;
      return some.flag + " has " + to_string(url) + " and " + others.flag + " has " + to_string(other) +
             "; give each a port of its own";
    }
  }
  return Done{};
}

Result<Retention, std::string> retention_of(const Flags& flags, std::vector<std::string>& warnings) {
  const std::string& text = flags.auto_compaction_retention;
  const bool by_revisions = flags.auto_compaction_mode == "revision";
  if (!by_revisions && flags.auto_compaction_mode != "periodic") {
    return "--auto-compaction-mode must be 'periodic' or 'revision' (set to '" + flags.auto_compaction_mode + "')";
  }
  constexpr std::int64_t hour = 3'600;
  constexpr std::int64_t number_max = Duration::max().nanoseconds() / 1'000'000'000 / hour;
  const std::int64_t number = to_integer<std::int64_t>(text).value_or(-1);
  const bool is_number = number >= 0;
  if (is_number && by_revisions) return Retention{.revisions = static_cast<std::uint64_t>(number)};
  if (is_number && number <= number_max) return Retention{.period = Duration::seconds(number * hour)};
  const std::optional<Duration> period = cli::parse_duration(text);
  if (!period.has_value() || *period < Duration()) {
    return "--auto-compaction-retention must be a number of " +
           std::string(by_revisions ? "revisions" : "hours, or a duration") + " (set to '" + text + "')";
  }
  if (!by_revisions) return Retention{.period = *period};
  const auto revisions = static_cast<std::uint64_t>(period->nanoseconds());
  warnings.push_back("--auto-compaction-retention is a duration, but the mode is 'revision'; as in etcd, " +
                     std::to_string(revisions) + " revisions are kept");
  return Retention{.revisions = revisions};
}

/// A decimal number. A limit of bytes or of time also takes a unit.
std::optional<std::uint64_t> limit_value(std::string_view name, std::string_view text) {
  if (const auto number = cli::parse_value(cli::ValueKind::decimal, text)) return number.value();
  if (name.contains("_bytes")) return cli::parse_size(text);
  const std::int64_t unit = name.ends_with("_ms") ? 1'000'000 : name.ends_with("_us") ? 1'000 : 0;
  const std::optional<Duration> period = cli::parse_period(text);
  if (unit == 0 || !period || period->nanoseconds() % unit != 0) return std::nullopt;
  return period->nanoseconds() / unit;
}

/// `list`: name=value,... It overrides limits that other flags set.
Verdict set_limits(std::string_view list, Limits& limits) {
  while (!list.empty()) {
    const std::string_view setting = list.substr(0, list.find(','));
    list.remove_prefix(std::min(setting.size() + 1, list.size()));
    const std::size_t equals = setting.find('=');
    const std::string name(setting.substr(0, equals));
    const Limit limit = limit_named(name);
    if (equals == std::string_view::npos) return "--limits: '" + name + "' is not name=value";
    if (limit == nullptr) return "--limits: '" + name + "' is no limit; remove it, or take a name from --help-limits";
    const std::string text(setting.substr(equals + 1));
    const std::optional<std::uint64_t> value = limit_value(name, text);
    if (!value) return "--limits: '" + text + "' is not a number for " + name;
    limits.*limit = *value;
  }
  return Done{};
}

Result<Limits, std::string> limits_of(const Flags& flags, const FeatureGates& gates, std::uint64_t memory_bytes,
                                      std::vector<std::string>& warnings) {
  const auto given = flags.memory_limit.empty() ? 0 : cli::parse_size(flags.memory_limit);
  if (!given) return "--memory-limit: '" + flags.memory_limit + "' is not a size such as 512MiB";
  if (*given > memory_bytes) warnings.emplace_back("--memory-limit exceeds the memory of the control group or machine");
  const std::int64_t quota = flags.quota_backend_bytes == 0 ? default_quota_bytes : flags.quota_backend_bytes;
  Limits limits = limits_for_memory(*given > 0 ? *given : std::max(memory_bytes, memory_bytes_min),
                                    quota < 0 ? UINT64_MAX : static_cast<std::uint64_t>(quota));
  limits.request_bytes_max = flags.max_request_bytes;
  limits.txn_ops_max = flags.max_txn_ops;
  limits.connection_streams_max = flags.max_concurrent_streams;
  limits.mark_entries = flags.snapshot_count;
  if (flags.snapshot_catchup_entries != 0) limits.log_entries_kept = flags.snapshot_catchup_entries;
  limits.compact_records_a_step = flags.compaction_batch_limit;
  limits.wal_files_kept = flags.max_wals;
  if (flags.quota_backend_bytes > 0) limits.pinned_bytes_max = static_cast<std::uint64_t>(flags.quota_backend_bytes);
  if (flags.value_cache_bytes != 0) limits.value_cache_bytes = flags.value_cache_bytes;
  // The recorder can begin a file only at a checkpoint.
  if (flags.trace_size > 0)
    limits.checkpoint_bytes = std::min(limits.checkpoint_bytes, flags.trace_size / recorder::ring_files);
  if (!gates.lease_checkpoint) limits.lease_checkpoint_ms = 0;
  // Source: etcd's config.go, PeerDialTimeout.
  limits.peer_hello_ms = std::max(limits.peer_hello_ms, 1'000 + flags.election_timeout);
  const Duration silence = std::max(flags.raft_read_timeout, flags.raft_write_timeout);
  limits.peer_silence_ms =
      static_cast<std::uint64_t>(std::clamp(silence, peer_silence_min, peer_silence_max).milliseconds());
  TRY(set_limits(flags.limits, limits));
  if (limits.memory_bytes_max < memory_bytes_min) return std::string("--memory-limit must be at least 32MiB");
  return limits;
}

/// A mistake in these flags matters only at a first start.
Verdict read_bootstrap_flags(const Flags& flags, Configuration& configuration) {
  configuration.has_bootstrap_flags =
      flags.given.contains("initial-cluster") || flags.given.contains("initial-advertise-peer-urls");
  if (const Verdict verdict = check_absent(flags, cli::Absence::bootstrap); !verdict) {
    configuration.has_bootstrap_flags = true;
    return verdict;
  }
  TRY(urls_of("initial-advertise-peer-urls", flags.initial_advertise_peer_urls));
  configuration.advertise_peer_urls = stored_urls(flags.initial_advertise_peer_urls);
  configuration.discovery = TRY(discovery_plan_of(flags));
  configuration.cluster_token = flags.discovery_token.empty() ? flags.initial_cluster_token : flags.discovery_token;
  configuration.starts_new_cluster = flags.initial_cluster_state == "new";
  configuration.initial_cluster = TRY(initial_cluster_of(flags, configuration.advertise_peer_urls));
  if (flags.initial_cluster_state != "new" && flags.initial_cluster_state != "existing") {
    return "--initial-cluster-state must be 'new' or 'existing' (set to '" + flags.initial_cluster_state + "')";
  }
  for (const InitialMember& member : configuration.initial_cluster) {
    if (member.name != configuration.member.config.name) continue;
    // A joining member was added with the URLs that --initial-cluster has, so it uses those, as etcd does.
    if (!configuration.starts_new_cluster) configuration.advertise_peer_urls = member.peer_urls;
    if (member.peer_urls != configuration.advertise_peer_urls &&
        net::match_urls(member.peer_urls, configuration.advertise_peer_urls, nullptr) != net::UrlMatch::different)
      configuration.member.other_spelling = member.peer_urls;
  }
  return check_self(configuration);
}

/// Where to listen, and how connections are encrypted there.
Verdict read_listen_flags(const Flags& flags, Configuration& configuration) {
  auto listen_client = listen_urls_of("listen-client-urls", flags.listen_client_urls);
  if (!listen_client) return listen_client.error();
  Result<std::vector<Url>, std::string> listen_http{std::vector<Url>()};
  if (!flags.listen_client_http_urls.empty())
    listen_http = listen_urls_of("listen-client-http-urls", flags.listen_client_http_urls);
  if (!listen_http) return listen_http.error();
  const ListenUrls http{"--listen-client-http-urls", without_covered(listen_http.value(), {})};
  listen_client = without_covered(listen_client.value(), {});
  Result<std::vector<Url>, std::string> listen_metrics{std::vector<Url>()};
  if (!flags.listen_metrics_urls.empty()) {
    listen_metrics = listen_urls_of("listen-metrics-urls", flags.listen_metrics_urls);
  }
  if (!listen_metrics) return listen_metrics.error();
  // Client URLs serve metrics, too.
  listen_metrics = without_covered(listen_metrics.value(), http.urls.empty() ? listen_client.value() : http.urls);
  auto listen_peer = listen_urls_of("listen-peer-urls", flags.listen_peer_urls);
  if (!listen_peer) return listen_peer.error();
  listen_peer = without_covered(listen_peer.value(), {});
  const ListenUrls clients{"--listen-client-urls", listen_client.value()};
  const ListenUrls metrics{"--listen-metrics-urls", listen_metrics.value()};
  const ListenUrls peers{"--listen-peer-urls", listen_peer.value()};
  for (const Verdict& verdict :
       {check_ports(clients, clients), check_ports(metrics, metrics), check_ports(metrics, clients),
        check_ports(peers, peers), check_ports(peers, clients), check_ports(peers, metrics), check_ports(http, http),
        check_ports(http, clients), check_ports(http, metrics), check_ports(http, peers)}) {
    TRY(verdict);
  }
  std::vector<Url> client_urls = clients.urls;
  client_urls.append_range(http.urls);
  const bool serves_tls =
      std::ranges::any_of(client_urls, &Url::is_encrypted) || std::ranges::any_of(metrics.urls, &Url::is_encrypted);
  // As in etcd, the flags for clients are neither checked nor used unless a URL needs them.
  const auto client_tls = TRY(serves_tls ? client_tls_of(flags) : TlsPlan());
  const auto peer_tls = TRY(peer_tls_of(flags, peers.urls));
  for (const Verdict& verdict :
       {check_certificate(client_tls, client_urls,
                          "TLS key/cert (--cert-file, --key-file) must be provided for client urls with HTTPS scheme"),
        check_certificate(client_tls, metrics.urls,
                          "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"),
        check_certificate(peer_tls, peers.urls,
                          "TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer urls with HTTPS "
                          "scheme")}) {
    TRY(verdict);
  }
  const std::vector<std::string> unsafe = tls_warnings(flags, client_urls, peers.urls);
  configuration.listen_client_urls = clients.urls;
  configuration.listen_client_http_urls = http.urls;
  configuration.listen_metrics_urls = metrics.urls;
  configuration.listen_peer_urls = peers.urls;
  configuration.client_tls = client_tls;
  configuration.peer_tls = peer_tls;
  configuration.self_signed_years = std::max<std::uint64_t>(flags.self_signed_cert_validity, 1);
  configuration.warnings.append_range(unsafe);
  if (flags.auto_rejoin &&
      !(peer_tls.settings.demands_certificate && std::ranges::all_of(peers.urls, &Url::is_encrypted))) {
    configuration.warnings.emplace_back(
        "--auto-rejoin without peer certificates: any program at a stopped member's URL gets all data; use https peer "
        "URLs and --peer-trusted-ca-file");
  }
  return Done{};
}

/// What the replica is told, except for its limits and the flags of tuning_flags.h and auth_flags.h.
Verdict read_replica_flags(const Flags& flags, Config& config, std::vector<std::string>& warnings) {
  TRY(urls_of("advertise-client-urls", flags.advertise_client_urls));
  const auto retention = TRY(retention_of(flags, warnings));
  config.name = flags.name;
  config.client_urls = stored_urls(flags.advertise_client_urls);
  config.retention = retention;
  config.heartbeat_interval = Duration::milliseconds(static_cast<std::int64_t>(flags.heartbeat_interval));
  config.election_timeout = Duration::milliseconds(static_cast<std::int64_t>(flags.election_timeout));
  config.pre_vote = flags.pre_vote;
  config.strict_reconfig_check = flags.strict_reconfig_check;
  config.max_learners = flags.max_learners;
  // As in etcd, 0 means the default, and an interval that is too short is raised.
  if (flags.quota_backend_bytes != 0) config.quota_bytes = flags.quota_backend_bytes;
  if (flags.backend_batch_interval != Duration()) config.checkpoint_interval = flags.backend_batch_interval;
  if (flags.watch_progress_notify_interval != Duration())
    config.watch_progress_interval = std::max(flags.watch_progress_notify_interval, watch_progress_interval_min);
  return Done{};
}

Verdict read_member_flags(const Flags& flags, std::uint64_t memory_bytes, Configuration& configuration) {
  MemberOptions& member = configuration.member;
  TRY(read_replica_flags(flags, member.config, configuration.warnings));
  const auto tuning = TRY(tuning_of(flags, member.config, configuration.warnings));
  const auto limits = TRY(limits_of(flags, tuning.gates, memory_bytes, configuration.warnings));
  const auto auth = TRY(auth_of(flags, configuration.warnings));
  configuration.auth = auth;
  member.config.limits = limits;
  member.follows_cgroup = (flags.memory_limit.empty() || cli::parse_size(flags.memory_limit) == 0U) &&
                          !flags.limits.contains("memory_bytes_max");
  member.config.compaction_pause = compaction_pause_of(flags, limits);
  member.config.token_ttl = auth.token_ttl;
  member.forces_new_cluster = flags.force_new_cluster;
  if (!flags.force_new_cluster_bump_amount.empty()) {
    member.forced_bump = to_integer<std::int64_t>(flags.force_new_cluster_bump_amount).value_or(-1);
    if (*member.forced_bump < 0 || *member.forced_bump > mvcc::raised_revision_max) {
      return "--force-new-cluster-bump-amount must be a number from 0 to " + std::to_string(mvcc::raised_revision_max);
    }
  }
  member.sessions = {.limits = limits,
                     .keepalive_min_time = flags.grpc_keepalive_min_time,
                     .keepalive_interval = flags.grpc_keepalive_interval,
                     .keepalive_timeout = flags.grpc_keepalive_timeout,
                     .serves_json = flags.enable_grpc_gateway,
                     .serves_keys = flags.enable_keys_routes,
                     .serves_console = flags.console && flags.enable_grpc_gateway,
                     .allowed_origins = list_of(flags.cors),
                     .allowed_hosts = list_of(flags.host_whitelist)};
  for (const std::string& url : member.config.client_urls) {
    if (const auto parsed = parse_url(url)) member.sessions.advertised_urls.push_back(parsed.value());
  }
  if (flags.given.contains("port")) member.short_paths_port = static_cast<int>(flags.port);
  if (flags.console && !flags.enable_grpc_gateway) {
    configuration.warnings.emplace_back("--console is ignored: the page needs --enable-grpc-gateway");
  }
  member.logins = {flags.client_cert_auth, auth.token_ttl};
  if (flags.metrics == "extensive") member.metrics_detail = MetricsDetail::extensive;
  member.tuning = tuning;
  member.tuning.logs_all_requests = configuration.log.level == LogLevel::debug;
  return Done{};
}

/// Like configure(); the error is a sentence.
Result<Configuration, std::string> interpret(const Flags& typed, std::uint64_t memory_bytes, DefaultHost default_host) {
  Flags flags = TRY(without_short_form(typed));
  TRY(obey_former_flags(flags));
  replace_idle_values(flags);
  if (!flags.given.contains("data-dir")) flags.data_dir = flags.name + ".metastore";
  if (!is_utf8(flags.name)) return std::string("--name has bytes that are no UTF-8");
  flags.name = trimmed(flags.name);
  set_default_urls(flags, default_host);
  for (const Verdict& verdict : {check_timing(flags), check_limits(flags), check_engine(flags), check_choices(flags),
                                 check_absent(flags, cli::Absence::refused)}) {
    TRY(verdict);
  }
  if (flags.trace_retention != Duration() && flags.trace_retention < Duration::seconds(1))
    return std::string("--trace-retention must be at least 1s, or 0 for no limit");
  if (flags.trace_size > 0 && flags.trace_size < 65'536)
    return std::string("--trace-size counts bytes: give 0, or at least 65536");
  if (flags.name.empty()) return std::string("--name must not be empty");
  if (flags.given.contains("listen-client-urls") && !flags.given.contains("advertise-client-urls")) {
    return std::string("--advertise-client-urls is required when --listen-client-urls is set explicitly");
  }
  const auto log = TRY(log_plan_of(flags));
  Configuration configuration{
      .data_dir = flags.data_dir,
      .wal_dir = flags.wal_dir,
      .trace_dir = flags.trace_dir,
      .trace_bytes = flags.trace_size,
      .trace_follows_disk = !flags.given.contains("trace-size"),
      .trace_retention = flags.trace_retention,
      .keeps_state = flags.engine == "lmdb",
      .reuses_port = flags.socket_reuse_port,
      .locks_memory = flags.memory_mlock,
      .syncs = !flags.unsafe_no_fsync,
      .discards_v2_keys = flags.discard_v2_keys,
      .log = log,
      .warnings = warnings_of(flags, log),
  };
  TRY(read_member_flags(flags, memory_bytes, configuration));
  TRY(read_listen_flags(flags, configuration));
  if (const Verdict verdict = read_bootstrap_flags(flags, configuration); !verdict) {
    configuration.bootstrap_mistake = with_lines(verdict.error(), flags);
  }
  TRY(check_dropped_settings(flags, configuration));
  // Deviates: etcd takes the default, although a script has probably lost its variable.
  if (configuration.keeps_state && flags.data_dir.empty())
    return std::string("--data-dir is empty; give a directory, or leave the flag out");
  return configuration;
}

}  // namespace

Result<Configuration, Exit> configure(const Flags& flags, std::uint64_t memory_bytes, DefaultHost default_host) {
  Result<Configuration, std::string> configuration = interpret(flags, memory_bytes, default_host);
  if (!configuration)
    return after_warnings(flags.warnings, bad_configuration(with_lines(configuration.error(), flags)));
  return std::move(configuration).value();
}

}  // namespace metastore::server
