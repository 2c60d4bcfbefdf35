#include "server/metrics/metrics.h"

#include <array>
#include <map>
#include <string_view>

#include "api/grpc/rpc.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "server/metrics/constant_metrics.h"
#include "server/metrics/metrics_page.h"

namespace metastore::server {
namespace {

/// gRPC's names, by their numbers.
constexpr std::array<std::string_view, api::status_code_count> code_names = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

/// "3.7" of "3.7.1".
std::string_view without_patch(std::string_view version) { return version.substr(0, version.rfind('.')); }

/// Alerts for etcd divide the size by the quota. Once the store has half of its memory, the quota falls so that they
/// see how full the memory is.
std::int64_t shown_quota_bytes(const ReplicaStatus& status, const Memory& memory) {
  constexpr std::uint64_t whole = 10'000;
  const std::uint64_t filled = memory.kept() * whole / std::max<std::uint64_t>(memory.kept_max(), 1);
  if (filled < whole / 2) return status.quota_bytes;
  const auto bytes = static_cast<std::int64_t>(status.size_bytes * whole / std::min(filled, whole));
  return status.quota_bytes < 0 ? bytes : std::min(bytes, status.quota_bytes);
}

void write_server(MetricsPage& page, const MetricsSources& sources, const ReplicaMetrics& metrics) {
  const ReplicaStatus status = sources.replica.status();
  if (!status.cluster_version.empty()) {
    page.gauge("etcd_cluster_version", "The cluster's version, as the label says.")
        .sample(1, {{"cluster_version", without_patch(status.cluster_version)}});
  }
  page.gauge("etcd_server_version", "The version of etcd that this server speaks, as the label says.")
      .sample(1, {{"server_version", etcd_version}});
  page.gauge("etcd_server_id", "The id of this member, as the label says.")
      .sample(1, {{"server_id", hexadecimal(sources.member.value())}});
  page.gauge("etcd_server_has_leader", "1 if this member knows a leader.").sample(status.leader != MemberId() ? 1 : 0);
  page.gauge("etcd_server_is_leader", "1 if this member leads.").sample(status.is_leader ? 1 : 0);
  page.gauge("etcd_server_is_learner", "1 if this member is a learner.").sample(status.is_learner ? 1 : 0);
  page.counter("etcd_server_leader_changes_seen_total", "Changes of the leader that this member has seen.")
      .sample(metrics.counts.leader_changes);
  page.gauge("etcd_server_proposals_committed_total", "The index up to which the log is committed.")
      .sample(status.commit_index.value());
  page.gauge("etcd_server_proposals_applied_total", "The index up to which the log is applied.")
      .sample(status.applied_index.value());
  page.gauge("etcd_server_proposals_pending", "Proposals of clients that are not applied.")
      .sample(metrics.proposals_pending);
  page.counter("etcd_server_proposals_failed_total", "Proposals that were lost, or not applied by their deadline.")
      .sample(metrics.counts.proposals_failed);
  page.gauge("metastore_sends_clients_away", "1 while this member cannot serve, and sends its clients to others.")
      .sample(sources.replica.sends_clients_away() ? 1 : 0);
  page.gauge("metastore_data_differs", "1 while this member serves no keys, because its data differs from its peers'.")
      .sample(status.differs ? 1 : 0);
  page.gauge("metastore_root_password_unused",
             "1 while --initial-root-password-file is given, and authentication is off.")
      .sample(!sources.replica.config().root_password_hash.empty() && !sources.replica.accounts().is_enabled() ? 1 : 0);
  page.counter("metastore_health_actions_total", "How often this member has acted on --avoid-sick-members.")
      .sample(metrics.counts.handovers, {{"action", "hand_over"}})
      .sample(metrics.counts.send_aways, {{"action", "send_away"}})
      .sample(metrics.counts.step_downs, {{"action", "step_down"}});
  page.counter("etcd_server_read_indexes_failed_total", "Rounds of reads that failed because the leader changed.")
      .sample(metrics.counts.reads_failed);
  page.counter("etcd_server_slow_read_indexes_total", "Reads that no leader confirmed by their deadline.")
      .sample(metrics.counts.reads_late);
  page.gauge("etcd_server_quota_backend_bytes",
             "Maximum size of the database, by the quota or the memory; negative: no limit.")
      .sample(shown_quota_bytes(status, sources.replica.memory()));
  page.counter("etcd_debugging_server_lease_expired_total", "Leases that expired.").sample(metrics.leases.expired);
}

void write_mvcc(MetricsPage& page, const MetricsSources& sources, const ReplicaMetrics& metrics) {
  const ReplicaStatus status = sources.replica.status();
  page.counter("etcd_mvcc_put_total", "Puts, alone or in a transaction.").sample(metrics.requests.puts);
  page.counter("etcd_mvcc_delete_total", "Deletes, alone or in a transaction, and keys deleted with their lease.")
      .sample(metrics.requests.deletes);
  page.counter("etcd_mvcc_range_total", "Ranges, alone or in a transaction.").sample(metrics.requests.ranges);
  page.counter("etcd_mvcc_txn_total", "Transactions that clients sent.").sample(metrics.requests.txns);
  page.gauge("etcd_mvcc_db_total_size_in_bytes", "The size of the database, as in Status.").sample(status.size_bytes);
  page.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The part of the database that is in use, as in Status.")
      .sample(status.size_in_use_bytes);
  constexpr std::string_view former = "The name of etcd 3.4 for the metric without 'debugging'.";
  page.counter("etcd_debugging_mvcc_put_total", former).sample(metrics.requests.puts);
  page.counter("etcd_debugging_mvcc_delete_total", former).sample(metrics.requests.deletes);
  page.counter("etcd_debugging_mvcc_range_total", former).sample(metrics.requests.ranges);
  page.counter("etcd_debugging_mvcc_txn_total", former).sample(metrics.requests.txns);
  page.gauge("etcd_debugging_mvcc_db_total_size_in_bytes", former).sample(status.size_bytes);
  page.gauge("etcd_debugging_mvcc_current_revision", "The newest revision.").sample(status.revision.value());
  page.gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction; -1 before the first.")
      .sample(metrics.compact_revision.value());
  page.gauge("etcd_debugging_mvcc_keys_total", "Keys that exist.").sample(metrics.keys);
  page.gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "Bytes of keys and values in puts.")
      .sample(metrics.requests.put_bytes);
  page.gauge("etcd_debugging_mvcc_db_compaction_last", "The Unix time of the last compaction; 0 before the first.")
      .sample(sources.compacted_at.value_or(WallTime{}).unix_nanoseconds / 1'000'000'000);
  page.counter("etcd_debugging_mvcc_db_compaction_keys_total", "Records that compactions have freed.")
      .sample(metrics.records_compacted);
  page.histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", "Duration of compactions.")
      .sample(metrics.counts.compaction_milliseconds.view(), MetricUnit::plain);
  page.gauge("etcd_debugging_mvcc_watch_stream_total", "Open watch streams.").sample(metrics.watch_streams);
  page.gauge("etcd_debugging_mvcc_watcher_total", "Watchers.").sample(metrics.watchers);
  page.gauge("etcd_debugging_mvcc_slow_watcher_total", "Watchers that have not received all events yet.")
      .sample(metrics.slow_watchers);
  page.counter("etcd_debugging_mvcc_events_total", "Events sent to watchers.").sample(metrics.events_sent);
}

void write_leases(MetricsPage& page, const ReplicaMetrics& metrics) {
  page.counter("etcd_debugging_lease_granted_total", "Leases granted.").sample(metrics.leases.granted);
  page.counter("etcd_debugging_lease_revoked_total", "Leases revoked by a client or expired.")
      .sample(metrics.leases.revoked);
  page.counter("etcd_debugging_lease_renewed_total", "Keep-alives granted by this leader.")
      .sample(metrics.leases.renewed);
  page.histogram("etcd_debugging_lease_ttl_total", "Times to live of granted leases, in seconds.")
      .sample(metrics.leases.ttl_seconds.view(), MetricUnit::plain);
}

void write_disk(MetricsPage& page, const MetricsSources& sources) {
  if (sources.log != nullptr) {
    const storage::WalCosts& costs = sources.log->costs();
    page.histogram("etcd_disk_wal_fsync_duration_seconds", "Duration of each sync of the log.")
        .sample(costs.sync_nanoseconds.view(), MetricUnit::nanoseconds);
    page.histogram("etcd_disk_wal_write_duration_seconds", "Duration of each write to the log, without its sync.")
        .sample(costs.write_nanoseconds.view(), MetricUnit::nanoseconds);
    page.gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the log.").sample(costs.written_bytes);
  }
  if (sources.checkpointer != nullptr) {
    page.histogram("etcd_disk_backend_commit_duration_seconds", "Duration of each checkpoint until it was durable.")
        .sample(sources.checkpointer->write_nanoseconds().view(), MetricUnit::nanoseconds);
  }
}

/// The labels of a method, in etcd's order.
struct MethodLabels {
  explicit MethodLabels(kv::Method method) : type(api::grpc_type(method)) {
    const std::string_view path = kv::path(method);
    const std::size_t slash = path.rfind('/');
    service = path.substr(1, slash - 1);
    name = path.substr(slash + 1);
  }
  std::string_view service;
  std::string_view name;
  std::string_view type;
};

void write_calls(MetricsPage& page, const api::CallCounts& calls, MetricsDetail detail) {
  const auto each_method = [&](auto&& write) {
    for (std::size_t i = 0; i < kv::method_count; ++i) {
      const auto method = static_cast<kv::Method>(i);
      write(MethodLabels(method), calls.of(method));
    }
  };
  const auto each_sample = [&](std::uint64_t api::MethodCounts::* count) {
    each_method([&](const MethodLabels& method, const api::MethodCounts& counts) {
      page.sample(counts.*count,
                  {{"grpc_method", method.name}, {"grpc_service", method.service}, {"grpc_type", method.type}});
    });
  };
  page.counter("grpc_server_started_total", "Calls started.");
  each_sample(&api::MethodCounts::started);
  page.counter("grpc_server_msg_received_total", "Messages received.");
  each_sample(&api::MethodCounts::messages_received);
  page.counter("grpc_server_msg_sent_total", "Messages sent.");
  each_sample(&api::MethodCounts::messages_sent);
  page.counter("grpc_server_handled_total", "Calls completed, by status.");
  each_method([&](const MethodLabels& method, const api::MethodCounts& counts) {
    for (std::size_t code = 0; code < code_names.size(); ++code) {
      page.sample(counts.handled[code], {{"grpc_code", code_names[code]},
                                         {"grpc_method", method.name},
                                         {"grpc_service", method.service},
                                         {"grpc_type", method.type}});
    }
  });
  if (detail == MetricsDetail::extensive) {
    page.histogram("grpc_server_handling_seconds", "Duration of calls.");
    each_method([&](const MethodLabels& method, const api::MethodCounts& counts) {
      page.sample(counts.handling_nanoseconds.view(), MetricUnit::nanoseconds,
                  {{"grpc_method", method.name}, {"grpc_service", method.service}, {"grpc_type", method.type}});
    });
  }
  page.counter("etcd_network_client_grpc_received_bytes_total", "Bytes of received messages.")
      .sample(calls.received_bytes());
  page.counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of sent messages.").sample(calls.sent_bytes());
  page.counter("etcd_server_client_requests_total", "Calls, by the API version that the client reports.");
  for (const api::VersionCounts& counts : calls.versions()) {
    const std::string_view version = counts.version.text();
    if (counts.streams > 0) page.sample(counts.streams, {{"client_api_version", version}, {"type", "stream"}});
    if (counts.unary > 0) page.sample(counts.unary, {{"client_api_version", version}, {"type", "unary"}});
  }
}

void write_work(MetricsPage& page, const MetricsSources& sources, const ReplicaMetrics& metrics) {
  page.counter("etcd_server_slow_apply_total",
               "Event loop turns that applied entries and exceeded --warning-apply-duration.")
      .sample(sources.turns.slow_applies);
  page.counter("etcd_server_heartbeat_send_failures_total", "Times that the leader was a heartbeat interval late.")
      .sample(sources.turns.missed_heartbeats);
  page.histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds", "Duration of compaction steps.")
      .sample(sources.turns.compaction_nanoseconds.view(), MetricUnit::nanoseconds_as_milliseconds);
  page.histogram("etcd_disk_backend_defrag_duration_seconds", "Duration of defragmentations.")
      .sample(metrics.counts.defragment_nanoseconds.view(), MetricUnit::nanoseconds);
  page.gauge("etcd_disk_defrag_inflight", "1 during a defragmentation.").sample(metrics.is_defragmenting ? 1 : 0);
  page.gauge("etcd_server_snapshot_apply_in_progress_total", "1 while a snapshot is installed.")
      .sample(metrics.is_installing ? 1 : 0);
  page.gauge("etcd_debugging_auth_revision", "The revision of users and roles.").sample(metrics.auth_revision);
  page.gauge("etcd_server_feature_enabled", "1 if the feature gate is on.");
  for (const FeatureGate& gate : feature_gates) {
    page.sample(sources.gates.*gate.is_on ? 1 : 0, {{"name", gate.name}, {"stage", gate.is_beta ? "BETA" : "ALPHA"}});
  }
}

void write_peers(MetricsPage& page, const MetricsSources& sources) {
  const std::map<MemberId, net::PeerTraffic>& peers = sources.peers.counts().peers;
  const auto pair = [&](MemberId peer, std::uint64_t value) {
    page.sample(value, {{"Local", hexadecimal(sources.member.value())}, {"Remote", hexadecimal(peer.value())}});
  };
  const auto each = [&](std::string_view label, std::uint64_t net::PeerTraffic::* count) {
    for (const auto& [id, traffic] : peers) page.sample(traffic.*count, {{label, hexadecimal(id.value())}});
  };
  page.gauge("etcd_network_known_peers", "1 for each member.");
  for (const auto& [id, member] : sources.replica.members().all()) pair(id, 1);
  page.gauge("etcd_network_active_peers", "1 if the peer is connected.");
  for (const auto& [id, traffic] : peers) pair(id, sources.peers.is_connected(id) ? 1 : 0);
  page.counter("etcd_network_disconnected_peers_total", "Times that the connection to the peer was closed.");
  for (const auto& [id, traffic] : peers) pair(id, traffic.disconnections);
  page.counter("etcd_network_peer_sent_bytes_total", "Bytes sent to the peer.");
  each("To", &net::PeerTraffic::sent_bytes);
  page.counter("etcd_network_peer_received_bytes_total", "Bytes received from the peer.");
  each("From", &net::PeerTraffic::received_bytes);
  page.counter("etcd_network_peer_sent_failures_total", "Messages to the peer that were dropped.");
  each("To", &net::PeerTraffic::messages_dropped);
  page.counter("etcd_network_peer_received_failures_total", "Messages from the peer that could not be read.");
  each("From", &net::PeerTraffic::messages_damaged);
  page.histogram("etcd_network_peer_round_trip_time_seconds", "Time until the peer responds to a ping.");
  for (const auto& [id, traffic] : peers) {
    page.sample(traffic.round_trip_nanoseconds.view(), MetricUnit::nanoseconds, {{"To", hexadecimal(id.value())}});
  }
}

void write_snapshots(MetricsPage& page, const ReplicaCounts& counts) {
  const auto write = [&](const std::map<MemberId, SnapshotCounts>& peers, std::string_view label,
                         const std::array<std::string_view, 4>& names) {
    const std::string by_peer = " Label: " + std::string(label) + ".";
    page.counter(names[0], "Snapshot transfers that succeeded." + by_peer);
    for (const auto& [id, one] : peers) page.sample(one.successes, {{label, hexadecimal(id.value())}});
    page.counter(names[1], "Snapshot transfers that failed." + by_peer);
    for (const auto& [id, one] : peers) page.sample(one.failures, {{label, hexadecimal(id.value())}});
    page.gauge(names[2], "Snapshot transfers in progress." + by_peer);
    for (const auto& [id, one] : peers) page.sample(one.began ? 1 : 0, {{label, hexadecimal(id.value())}});
    page.histogram(names[3], "Duration of complete snapshot transfers." + by_peer);
    for (const auto& [id, one] : peers)
      page.sample(one.nanoseconds.view(), MetricUnit::nanoseconds, {{label, hexadecimal(id.value())}});
  };
  write(counts.snapshots_sent, "To",
        {"etcd_network_snapshot_send_success", "etcd_network_snapshot_send_failures",
         "etcd_network_snapshot_send_inflights_total", "etcd_network_snapshot_send_total_duration_seconds"});
  write(counts.snapshots_received, "From",
        {"etcd_network_snapshot_receive_success", "etcd_network_snapshot_receive_failures",
         "etcd_network_snapshot_receive_inflights_total", "etcd_network_snapshot_receive_total_duration_seconds"});
}

/// etcd's name for a request. Empty if etcd does not time it.
std::string request_type(kv::Method method) {
  const MethodLabels labels(method);
  std::string name(labels.name);
  if (method == kv::Method::compact) return "Compaction";
  if (labels.service == "etcdserverpb.Auth") return name.starts_with("Auth") ? name : "Auth" + name;
  const bool is_of_keys = labels.service == "etcdserverpb.KV" && labels.type == "unary";
  return is_of_keys || name == "LeaseGrant" || name == "LeaseRevoke" || name == "Alarm" ? name : "";
}

void write_durations(MetricsPage& page, const api::CallCounts& calls) {
  page.histogram("etcd_server_request_duration_seconds", "Duration of requests, from their arrival to their response.");
  for (std::size_t i = 0; i < kv::method_count; ++i) {
    const api::MethodCounts& counts = calls.of(static_cast<kv::Method>(i));
    const std::string type = request_type(static_cast<kv::Method>(i));
    if (type.empty() || counts.started == 0) continue;
    page.sample(counts.failure_nanoseconds.view(), MetricUnit::nanoseconds, {{"success", "false"}, {"type", type}});
    page.sample(counts.success_nanoseconds.view(), MetricUnit::nanoseconds, {{"success", "true"}, {"type", type}});
  }
  const auto write = [&](std::string_view name, std::string_view help, const auto& histogram) {
    page.histogram(name, help).sample(histogram.view(), MetricUnit::nanoseconds);
  };
  write("etcd_mvcc_hash_duration_seconds", "Duration of Hash calls.", calls.long_calls().hash);
  write("etcd_mvcc_hash_rev_duration_seconds", "Duration of HashKV calls.", calls.long_calls().hash_kv);
  write("etcd_disk_backend_snapshot_duration_seconds", "Duration of Snapshot calls.", calls.long_calls().snapshot);
  const auto& promotions = calls.of(kv::Method::member_promote).handled;
  page.counter("etcd_server_learner_promote_successes", "Successful promotions that clients asked this member for.")
      .sample(promotions[0]);
  page.counter("etcd_server_learner_promote_failures", "Promotions that failed, by gRPC's status. Label: Reason.");
  for (std::size_t code = 1; code < code_names.size(); ++code) {
    if (promotions[code] > 0) page.sample(promotions[code], {{"Reason", code_names[code]}});
  }
}

void write_pages(MetricsPage& page, const api::PageCounts& pages) {
  const api::HealthCounts& health = pages.health;
  page.counter("etcd_server_health_success", "Requests to /health that found the member healthy.")
      .sample(health.health.successes);
  page.counter("etcd_server_health_failures", "Requests to /health that found the member unhealthy.")
      .sample(health.health.errors);
  page.gauge("etcd_server_healthcheck", "1 if the last check of this name succeeded.");
  for (const auto& [check, outcomes] : health.checks) {
    page.sample(outcomes.last ? 1 : 0, {{"name", check.second}, {"type", check.first}});
  }
  page.counter("etcd_server_healthchecks_total", "Checks of /livez and /readyz.");
  for (const auto& [check, outcomes] : health.checks) {
    page.sample(outcomes.errors, {{"name", check.second}, {"status", "error"}, {"type", check.first}});
    page.sample(outcomes.successes, {{"name", check.second}, {"status", "success"}, {"type", check.first}});
  }
  page.counter("promhttp_metric_handler_requests_total", "Requests to /metrics before this one.")
      .sample(pages.metrics, {{"code", "200"}});
}

void write_recorder(MetricsPage& page, const port::RecorderCounts& counts) {
  page.counter("metastore_trace_events_total", "Inputs that the flight recorder has recorded.").sample(counts.events);
  page.counter("metastore_trace_bytes_total", "Bytes that the flight recorder has recorded.").sample(counts.bytes);
  page.counter("metastore_trace_drops_total", "Gaps in the flight recorder's trace.").sample(counts.drops);
  page.gauge("metastore_trace_replayable_seconds", "Time since the member's start that its trace can replay.")
      .sample(counts.replayable);
  page.counter("metastore_trace_anchor_seconds_total",
               "Event loop time spent on anchors, the states at which a replay can start.")
      .sample(counts.anchors_took);
}

void write_archive(MetricsPage& page, const archive::Figures& figures) {
  page.gauge("metastore_archive_newest_write_age_seconds", "The age of the newest write that the archive can restore.")
      .sample(figures.age);
  page.gauge("metastore_archive_lag_seconds", "The age of the oldest write that is not archived yet; 0 if none.")
      .sample(figures.lag);
  page.gauge("metastore_archive_oldest_restorable_timestamp_seconds", "Oldest time that can be restored; 0 if none.")
      .sample(figures.oldest_unix_seconds);
  page.gauge("metastore_archive_newest_restorable_timestamp_seconds", "Newest time that can be restored; 0 if none.")
      .sample(figures.newest_unix_seconds);
  page.gauge("metastore_archive_name_in_use", "1 while another process writes to the archive under this member's name.")
      .sample(figures.is_name_in_use ? 1 : 0);
  page.gauge("metastore_archive_failing", "1 while the archive's directory cannot be written.")
      .sample(figures.is_failing ? 1 : 0);
  page.gauge("metastore_archive_bytes", "The size of this member's files in the archive.").sample(figures.bytes);
  page.counter("metastore_archive_gaps_total", "Gaps in the archive that this process has left or found.")
      .sample(figures.gaps);
  page.counter("metastore_archive_bases_total", "Base backups that this process has written.").sample(figures.bases);
}

void write_prefix_quotas(MetricsPage& page, const Replica& replica) {
  const std::vector<mvcc::QuotaRule>& rules = replica.config().prefix_quotas;
  if (rules.empty()) return;
  page.gauge("metastore_prefix_quota_used_ratio",
             "Used share of the fullest prefix under each rule of --prefix-quotas, numbered from 1.");
  for (std::size_t i = 0; i < rules.size(); ++i) {
    const std::vector<mvcc::QuotaUse> fullest = replica.quota_usage().fullest(rules[i], 1);
    page.ratio(fullest.empty() ? 0 : fullest.front().used, rules[i].limit, {{"rule", std::to_string(i + 1)}});
  }
}

void write_memory(MetricsPage& page, const Replica& replica) {
  page.gauge("metastore_memory_limit_bytes", "The value of --memory-limit, or the current limit of the cgroup.")
      .sample(replica.memory().limit_bytes());
  page.gauge("metastore_memory_store_bytes", "Memory of the store, including fragmentation.")
      .sample(replica.memory().kept());
  page.gauge("metastore_memory_store_limit_bytes", "Memory of the store at which the member is full.")
      .sample(replica.memory().kept_max());
  page.gauge("metastore_memory_full", "1 while this member refuses writes for lack of memory.")
      .sample(std::uint64_t{replica.is_memory_full() || replica.memory().is_crowded()});
  page.gauge("metastore_memory_bytes", "Memory that counts against the limit, by its use.");
  for (std::size_t use = 0; use < use_names.size(); ++use)
    page.sample(replica.memory().charged(static_cast<Use>(use)), {{"use", use_names[use]}});
}

void write_values(MetricsPage& page, const ReplicaMetrics& replica, const Limits& limits) {
  page.gauge("metastore_value_cache_bytes", "Bytes of large values in the cache.").sample(replica.cached_bytes);
  page.gauge("metastore_value_cache_limit_bytes", "The value of --value-cache-bytes.").sample(limits.value_cache_bytes);
  page.gauge("metastore_values_on_disk_bytes", "Bytes of large values that are only on disk.")
      .sample(replica.missing_bytes);
  page.counter("metastore_values_fetched_bytes_total", "Bytes of large values that were read from disk.")
      .sample(replica.fetched_bytes);
}

/// `stage`: the one that is under way, or "".
void write_replacement(MetricsPage& page, std::string_view stage) {
  page.gauge("metastore_replacement", "1 for the stage that the replacement of a member is in.");
  for (const std::string_view one : {"waiting", "adding", "catching_up"})
    page.sample(one == stage ? 1 : 0, {{"stage", one}});
}

void write_repairs(MetricsPage& page, const MetricsSources& sources) {
  const Members& members = sources.replica.members();
  write_replacement(page, !members.replacement() ? "" : members.lacks_successor() ? "adding" : "catching_up");
  std::uint64_t lag = 0;
  for (const raft::PeerStatus& peer : sources.replica.peers()) {
    if (members.is_successor(peer.id)) lag = sources.replica.raft().last_index().value() - peer.match_index.value();
  }
  page.gauge("metastore_replacement_lag_entries", "At the leader: entries that the replacement member lacks.")
      .sample(lag);
  if (sources.scrub == nullptr) return;
  page.counter("metastore_scrubs_total", "Scrubs, which check the member's files for damage.")
      .sample(sources.scrub->passes());
  page.gauge("metastore_scrub_failed", "1 if the last scrub found damage, or could not read a file.")
      .sample(sources.scrub->finding() ? 1 : 0);
}

void write_certificates(MetricsPage& page, const MetricsSources& sources) {
  page.gauge("metastore_certificate_expiry_timestamp_seconds",
             "When the first certificate of a loaded TLS file expires, in seconds since 1970. Label: kind, use.");
  for (const auto& [use, network] : {std::pair("client", sources.client_tls), std::pair("peer", sources.peer_tls)}) {
    if (network == nullptr) continue;
    for (const auto& [kind, at] : network->expiries()) page.sample(at, {{"kind", kind}, {"use", use}});
  }
}

void write_limits(MetricsPage& page, const LimitLog& limits) {
  page.counter("metastore_limit_reached_total",
               "Calls and connections that a limit has refused or closed. Label: limit.");
  for (const auto& [limit, count] : limits.counts()) page.sample(count.total, {{"limit", limit}});
}

void write_process(MetricsPage& page, const port::ProcessUse& use) {
  page.counter("process_cpu_seconds_total", "CPU time of all threads.").sample(use.cpu);
  page.counter("metastore_loop_busy_seconds_total", "Time in which the event loop ran, or waited for a CPU.")
      .sample(use.thread_busy);
  page.counter("metastore_log_lines_dropped_total", "Log lines that a slow or failing output has missed.")
      .sample(use.dropped_log_lines);
  page.gauge("process_start_time_seconds", "Start of the process, in seconds since 1970.").sample(use.started);
  page.gauge("process_resident_memory_bytes", "Resident memory.").sample(use.resident_bytes);
  page.gauge("process_virtual_memory_bytes", "Virtual memory.").sample(use.virtual_bytes);
  page.gauge("process_virtual_memory_max_bytes", "Limit of virtual memory.").sample(use.virtual_bytes_max);
  page.gauge("process_open_fds", "Open file descriptors.").sample(use.descriptors);
  page.gauge("process_max_fds", "Limit of open file descriptors.").sample(use.descriptors_max);
  page.gauge("os_fd_used", "Open file descriptors.").sample(use.descriptors);
  page.gauge("os_fd_limit", "Limit of open file descriptors.").sample(use.descriptors_max);
}

}  // namespace

std::string_view status_name(StatusCode code) { return code_names[static_cast<std::size_t>(code)]; }

std::string waiting_metrics_text() {
  MetricsPage page;
  write_replacement(page, "waiting");
  return page.take();
}

std::string metrics_text(const MetricsSources& sources) {
  const ReplicaMetrics metrics = sources.replica.metrics();
  MetricsPage page;
  write_server(page, sources, metrics);
  write_mvcc(page, sources, metrics);
  write_leases(page, metrics);
  write_work(page, sources, metrics);
  write_peers(page, sources);
  write_snapshots(page, metrics.counts);
  write_durations(page, sources.calls);
  write_disk(page, sources);
  write_calls(page, sources.calls, sources.detail);
  write_prefix_quotas(page, sources.replica);
  write_memory(page, sources.replica);
  write_values(page, metrics, sources.replica.config().limits);
  write_recorder(page, sources.recorded);
  if (sources.archiver != nullptr) write_archive(page, sources.archiver->figures());
  write_repairs(page, sources);
  write_certificates(page, sources);
  write_limits(page, sources.limits);
  write_pages(page, sources.pages);
  write_constant_metrics(page);
  if (sources.process != nullptr) write_process(page, sources.process->use());
  return page.take();
}

}  // namespace metastore::server
