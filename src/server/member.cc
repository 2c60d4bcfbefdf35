#include "server/member.h"

#include <algorithm>
#include <array>
#include <utility>

#include "backup/exporter.h"
#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/base/urls.h"
#include "core/base/version.h"
#include "core/host/port/remedy.h"
#include "core/raft/quorum.h"
#include "core/replica/members/forced_cluster.h"
#include "core/replica/stored/conf_change.h"
#include "core/replica/stored/raise.h"
#include "core/replica/stored/state_rows.h"
#include "server/metrics/debug_variables.h"
#include "server/startup/directory.h"
#include "storage/diverged_copy.h"
#include "storage/marks.h"
#include "storage/packed_size.h"

namespace metastore::server {
namespace {

/// Two layers of DNS caches may each keep a peer's former address for 30 s.
constexpr Duration meeting_time = Duration::seconds(65);

std::string milliseconds(Duration duration) { return std::to_string(duration.milliseconds()) + "ms"; }

/// These are etcd's messages, because operators search for them.
LogLine quota_line(std::int64_t bytes) {
  LogLine line{LogLevel::info, "enabled backend quota", {{"quota-size-bytes", bytes}}};
  if (bytes < 0) line.message = "disabled backend quota";
  if (bytes == default_quota_bytes) line.message = "enabled backend quota with default value";
  if (bytes > quota_bytes_advised_max) {
    line.level = LogLevel::warn;
    line.message = "quota exceeds the maximum value";
    line.fields.push_back({"quota-maximum-size-bytes", quota_bytes_advised_max});
  }
  return line;
}

/// Whether it takes connections to a Unix socket, or to a loopback address that is not advertised. Those clients have
/// chosen this member on purpose.
bool has_local_clients(const ListenAddress& address, const std::vector<std::string>& advertised) {
  if (address.port == unix_socket_port) return true;
  const auto is_vague = [](std::string_view host) { return is_wildcard(host) || host == "localhost"; };
  const auto is_local = [](std::string_view host) { return is_wildcard(host) || is_loopback(host); };
  return is_local(address.host) && std::ranges::none_of(advertised, [&](const std::string& text) {
           const auto url = parse_url(text);
           if (!url || url.value().port != address.port || !is_local(url.value().host)) return false;
           return url.value().host == address.host || is_vague(address.host) || is_vague(url.value().host);
         });
}

/// A new cluster's log begins with its members, committed.
raft::LogWrite first_write(const MemberOptions::NewCluster& cluster) {
  raft::LogWrite write;
  // A member that joins an existing cluster begins with an empty log.
  if (cluster.members.empty()) {
    write.hard_state = raft::HardState{};
    return write;
  }
  write.append = bootstrap_entries(cluster.members);
  write.hard_state = raft::HardState{Term(1), MemberId(), write.append.back().index};
  return write;
}

DataId data_id_of(const MemberOptions::NewCluster& cluster, std::uint64_t drawn) {
  return cluster.data_id.is_known() ? cluster.data_id : DataId(drawn);
}

/// Rewrites the engine's file if that frees at least `bytes_min`.
port::StorageStatus defragment_at_start(port::Engine& engine, std::optional<Image>& image, std::uint64_t bytes_min,
                                        port::Logger& log) {
  if (bytes_min == 0) return Done{};
  const std::uint64_t unused =
      TRY(image ? storage::reclaimable_bytes(engine, image->applier->store()) : engine.unused_bytes());
  const bool is_due = unused >= bytes_min;
  log.log({{LogLevel::info,
            is_due ? "starting defragment" : "Skipping defragmentation",
            {{"unused-bytes", unused}, {"bootstrap-defrag-threshold-bytes", bytes_min}}}});
  if (!is_due) return Done{};
  if (image) {
    RowWriter erases;
    image->applier->store().take_changes(
        [](mvcc::Record) {}, [&](mvcc::RevisionPair freed) { erases.erase(Table::records, NumberKey(freed).view()); });
    TRY(engine.write({image->applied.index, erases.take()}));
  }
  const auto failure = TRY(engine.defragment());
  if (!failure.empty()) log.log({{LogLevel::warn, "failed to defragment", {{"error", failure}}}});
  return Done{};
}

std::optional<kv::RevisionRaise> forced_raise(const MemberOptions& options, storage::Recovery& recovery,
                                              port::Files& files, WallTime now) {
  if (options.forced_bump) {
    return *options.forced_bump > 0 ? std::optional(kv::RevisionRaise{*options.forced_bump, {}}) : std::nullopt;
  }
  raft::Recovered& log = recovery.recovered.log;
  if (const auto& image = recovery.recovered.image)
    log.hard_state.commit = std::max(log.hard_state.commit, image->applied.index);
  const bool lacks_writes = files.exists(storage::outdated_path) || files.exists(storage::diverged_path);
  if (!lacks_writes && !may_have_missed_writes(log, recovery.metadata.member_id)) return std::nullopt;
  return raise_at(now);
}

port::StorageStatus force(storage::Recovery& recovery, TokenHash token, const std::optional<kv::RevisionRaise>& raise) {
  BootError refusal{
      "--force-new-cluster goes on with what the data directory holds, and this member has no entry of its cluster "
      "yet",
      "start it without the flag, or use it on a member that has served. If this one has served, check its volume "
      "and --data-dir"};
  const raft::Recovered& log = recovery.recovered.log;
  if (log.entries.empty() && log.compacted.index == LogIndex(0)) return refusal;
  if (!std::ranges::contains(raft::all_members(last_configuration(log)), recovery.metadata.member_id)) {
    return BootError{
        "--force-new-cluster keeps only this member, but by its own log it has been removed, or has not yet joined",
        "use the flag on another member. To go on with this data, run 'metastore snapshot save FILE --data-dir DIR', "
        "and restore that file"};
  }
  // Term 1 has no leader. So a directory that began empty still is, and would expel the members with data.
  const Term last_term = log.entries.empty() ? log.compacted.term : log.entries.back().term;
  const bool is_still_empty = last_term == Term(1) && recovery.identity.data_id.shows(token);
  const auto write = force_new_cluster(recovery.recovered, recovery.metadata.member_id, raise);
  if (write && is_still_empty) return refusal;
  return write ? recovery.wal->append({&*write, 1}) : Done{};
}

}  // namespace

Result<std::unique_ptr<LocalMember>, BootError> LocalMember::boot(const MemberOptions& options, MemberPorts ports) {
  auto member = std::unique_ptr<LocalMember>(new LocalMember(options, std::move(ports)));
  // The ports are opened first, so that a port in use leaves no trace in the data directory. Clients are accepted only
  // once the member is ready, as in etcd. Before that, requests would fail for lack of a leader, and some clients do
  // not retry.
  api::Gateway& gateway = member->gateway_;
  gateway.calls().log_calls(member->limit_log_, options.tuning.slow_request, options.tuning.logs_all_requests);
  TRY(member->listen_for_clients(options));
  TRY(member->listen(options.metrics_addresses, gateway.pages(), "--listen-metrics-urls"));
  TRY(member->listen(options.peer_addresses, member->peers_, "--listen-peer-urls"));
  TRY(member->recover(options));
  for (const auto& listener : member->listeners_) listener->accept();
  return member;
}

LocalMember::LocalMember(const MemberOptions& options, MemberPorts ports)
    : ports_(std::move(ports)),
      metrics_detail_(options.metrics_detail),
      heaviest_metrics_(options.tuning.heaviest_metrics),
      gates_(options.tuning.gates),
      setup_(options.setup),
      limit_log_(options.sessions.limits, ports_.loop, ports_.logger),
      host_(ports_.loop, {options.tuning.slow_apply, options.config.heartbeat_interval}),
      retirement_(options,
                  {host_, ports_.loop, ports_.network, ports_.storage ? &ports_.storage->files : nullptr,
                   ports_.storage ? ports_.storage->engine_worker.get() : nullptr, ports_.logger, ports_.supervisor}),
      authenticator_(options.logins, options.config.limits, std::move(ports_.crypto), ports_.loop, host_),
      locks_(options.config.limits, ports_.loop, authenticator_, *this),
      gateway_(options.sessions, ports_.loop, locks_, *this),
      log_memory_(host_) {
  authenticator_.log_to(limit_log_);
  locks_.log_to(limit_log_);
  gateway_.log_to(limit_log_);
  authenticator_.answer_to(locks_);
  authenticator_.check_locally_at(host_);
  locks_.answer_to(ports_.clients != nullptr ? *ports_.clients : gateway_);
}

LocalMember::~LocalMember() {
  // The parts that submit jobs must outlive the workers' last ones.
  ports_.storage.reset();
}

Status<BootError> LocalMember::listen(const std::vector<ListenAddress>& addresses, port::Acceptor& acceptor,
                                      std::string_view flag) {
  for (const ListenAddress& address : addresses) {
    port::Network& network = address.encrypted != nullptr ? *address.encrypted : ports_.network;
    auto listener = network.listen(address.host, address.port, acceptor);
    if (!listener) {
      return BootError{listener.error().message, "stop what uses it, or change " + std::string(flag)};
    }
    listeners_.push_back(std::move(listener).value());
  }
  return Done{};
}

Status<BootError> LocalMember::listen_for_clients(const MemberOptions& options) {
  using enum api::Admission;
  for (const api::Admission admission : {http, options.http_addresses.empty() ? served : grpc}) {
    const char* const flag = admission == http ? "--listen-client-http-urls" : "--listen-client-urls";
    for (const ListenAddress& address : admission == http ? options.http_addresses : options.client_addresses) {
      const bool is_short = admission != http && address.port == options.short_paths_port;
      port::Acceptor& acceptor =
          gateway_.acceptor(is_short ? short_paths : admission, has_local_clients(address, options.config.client_urls));
      TRY(listen({address}, acceptor, flag));
    }
  }
  gateway_.serve_at(std::exchange(listeners_, {}));
  return Done{};
}

Result<storage::Recovery, BootError> LocalMember::recover_storage(const MemberOptions& options) {
  // A conversion may have left many freed pages.
  if (ports_.process != nullptr) ports_.process->trim();
  storage::NewMember new_member;
  if (options.new_cluster.has_value()) {
    new_member = {.data_id = data_id_of(*options.new_cluster, ports_.loop.entropy()[0]),
                  .metadata = {options.new_cluster->self, options.new_cluster->cluster},
                  .first = first_write(*options.new_cluster)};
  } else if (const auto has_data = storage::holds_member(ports_.storage->files); has_data && !has_data.value()) {
    return BootError{"the data directory is empty, and nothing says which cluster the member belongs to"};
  }
  auto recovered = TRY(storage::recover(ports_.storage->files, ports_.storage->engines, options.config.limits,
                                        new_member, options.config.residence(), &ports_.logger));
  TRY(drop_promise(ports_.storage->files));
  storage::Recovery& recovery = recovered;
  recovery.recovered.is_outvoted = !recovery.created && ports_.storage->files.exists(storage::outvoted_path);
  if (recovery.recovered.is_outvoted && options.forces_new_cluster) {
    return BootError{
        "--force-new-cluster goes on with this member's data, but a majority of its cluster had other data",
        "use the flag on another member. If this data is the right one, first delete the file " +
            std::string(storage::outvoted_path)};
  }
  // A forced cluster goes on with this member's own entries.
  if (!options.forces_new_cluster) {
    TRY(storage::copy_if_diverged(ports_.storage->files, recovery.recovered.log, ports_.logger));
  }
  TRY(defragment_at_start(*recovery.engine, recovery.recovered.image, options.tuning.defragment_bytes_min,
                          ports_.logger));
  if (options.forces_new_cluster) {
    const auto raise = forced_raise(options, recovery, ports_.storage->files, ports_.loop.wall_now());
    TRY(force(recovery, options.token, raise));
  }
  TRY(recovery.created ? storage::clear_mark(ports_.storage->files, storage::raise_path) : Done{});
  for (const std::string_view path : storage::mark_paths) {
    if (!options.forces_new_cluster && !recovery.created && path != storage::removed_path) continue;
    TRY(storage::clear_mark(ports_.storage->files, path));
  }
  return std::move(recovery);
}

Result<storage::Recovery, BootError> LocalMember::begin_anew(const MemberOptions& options) {
  if (!options.new_cluster.has_value()) {
    return BootError{"--engine=memory keeps nothing, and nothing says which cluster the member belongs to"};
  }
  raft::LogWrite first = first_write(*options.new_cluster);
  storage::Recovery recovery;
  recovery.created = true;
  // The number of former runs is unknown. A random incarnation makes this run's ids differ from theirs.
  const std::array<std::uint64_t, 2> drawn = ports_.loop.entropy();
  recovery.identity = {.data_id = data_id_of(*options.new_cluster, drawn[0]),
                       .incarnation = Incarnation::drawn(drawn[1])};
  // The only member of a cluster gets a new cluster id, so that clients and peers do not take it for its former run.
  const bool is_alone = options.new_cluster->members.size() == 1;
  const ClusterId cluster = is_alone ? ClusterId(ports_.loop.entropy()[0]) : options.new_cluster->cluster;
  recovery.metadata = {options.new_cluster->self, cluster};
  recovery.recovered.log.hard_state = *first.hard_state;
  recovery.recovered.log.entries = std::move(first.append);
  return recovery;
}

Status<BootError> LocalMember::recover(const MemberOptions& options) {
  storage::Recovery recovery = TRY(ports_.storage ? recover_storage(options) : begin_anew(options));

  Config config = options.config;
  config.member = id_ = recovery.metadata.member_id;
  config.cluster = recovery.metadata.cluster_id;
  const bool knows_others =
      options.initial_peers_cluster != ClusterId() && options.initial_peers_cluster != config.cluster;
  if (knows_others) config.initial_peers.clear();
  config.incarnation = recovery.identity.incarnation;
  config.has_engine = ports_.storage.has_value();
  // The checkpointer executes erases in later slices.
  config.erases_wait = config.has_engine;
  if (const auto& image = recovery.recovered.image) {
    config.unused_file_bytes = TRY(storage::reclaimable_bytes(*recovery.engine, image->applier->store()));
  }
  config.data_id = recovery.identity.data_id;
  const std::array<std::uint64_t, 2> drawn = ports_.loop.entropy();
  config.seed = drawn[0];
  config.run_id = RunId::drawn(drawn[1]);
  if (ports_.storage && ports_.storage->files.exists(storage::raise_path)) config.raise_clock = ports_.loop.wall_now();
  config.root_password_hash = authenticator_.hash_root_password();
  announce(options, config, recovery);
  port::Engine* const engine = recovery.engine.get();
  if (ports_.storage) {
    log_store_ =
        std::make_unique<storage::LogStore>(std::move(recovery.wal), config.limits, *ports_.storage->log_worker, host_);
    log_store_->log_to(ports_.logger);
    entry_reader_ = std::make_unique<storage::EntryReader>(ports_.storage->files, log_store_->extent(),
                                                           *ports_.storage->bulk_fetch_worker, host_);
    fetcher_ = std::make_unique<storage::Fetcher>(*recovery.engine, *ports_.storage->light_fetch_worker,
                                                  *ports_.storage->bulk_fetch_worker, host_, config.limits.fetch_bytes);
    for (const auto& worker : ports_.storage->more_bulk_fetch_workers) fetcher_->add_bulk_lane(*worker);
    checkpointer_ = std::make_unique<storage::Checkpointer>(std::move(recovery.engine), *ports_.storage->engine_worker,
                                                            host_, config.limits, ports_.loop);
    const std::optional<Image>& image = recovery.recovered.image;
    scrub_ = std::make_unique<storage::Scrub>(storage::ScrubPorts{checkpointer_->jobs(), ports_.storage->files,
                                                                  *log_store_, ports_.loop, ports_.logger, retirement_},
                                              config.limits, image && image->applier->store().values().has_missing(),
                                              config.seed);
  }
  exporter_ = std::make_unique<backup::Exporter>(engine, ports_.storage ? ports_.storage->engine_worker.get() : nullptr,
                                                 scrub_.get(), host_, config.limits.upkeep_slice_bytes);
  peers_.link = std::make_unique<net::PeerLink>(
      net::PeerIdentity{config.member, config.cluster, config.data_id, config.incarnation, config.run_id},
      config.limits, config.seed,
      net::PeerPorts{ports_.loop, {ports_.network, ports_.peer_tls}, host_, ports_.logger, &table_},
      net::PeerFlags{config.name, options.peer_urls, options.token});
  retirement_.watch(scrub_.get(), *peers_.link);
  peers_.link->acceptor().pass_http_to(gateway_.peer_pages());
  auto replica = ports_.forked ? std::move(ports_.forked)
                               : std::make_unique<Replica>(config, std::move(recovery.recovered), ports_.loop.now());
  if (options.is_contradicted && has_always_been_alone(*replica, options.token)) return port::second_cluster_error();
  meter_.emplace(MemoryMeter::Sources{host_, gateway_, locks_, *peers_.link, archiver_, ports_.process},
                 options.follows_cgroup);
  host_.start({.log = log_store_ ? static_cast<port::LogExecutor&>(*log_store_) : log_memory_,
               .log_reads = entry_reader_.get(),
               .checkpoints = checkpointer_ ? static_cast<port::CheckpointExecutor&>(*checkpointer_) : log_memory_,
               .fetches = fetcher_.get(),
               .backups = *exporter_,
               .clients = authenticator_,
               .passwords = authenticator_,
               .peers = ports_.peers != nullptr ? *ports_.peers : static_cast<port::PeerExecutor&>(*peers_.link),
               .logger = limit_log_,
               .supervisor = retirement_,
               .meter = *meter_,
               .observer = ports_.observer},
              std::move(replica));
  if (!ports_.storage || ports_.storage->archive == nullptr) return Done{};
  archiver_ = std::make_unique<archive::Archiver>(
      host_.replica(), options.tuning.archive, options.forces_new_cluster,
      archive::ArchiverPorts{ports_.loop, *ports_.storage->archive, *ports_.storage->archive_worker, *checkpointer_,
                             *scrub_, host_, ports_.logger});
  host_.archive_with(*archiver_);
  return Done{};
}

void LocalMember::announce(const MemberOptions& options, const Config& config, const storage::Recovery& recovery) {
  std::vector<LogLine> lines;
  if (!recovery.torn.empty()) {
    lines.push_back({LogLevel::warn, "cut off a torn end of the log", {{"found", recovery.torn}}});
  }
  lines.push_back({LogLevel::info,
                   recovery.created ? "starting a new member" : "restarting a member",
                   {{"version", std::string(metastore_version)},
                    {"etcd-version", std::string(etcd_version)},
                    {"name", config.name},
                    {"local-member-id", hexadecimal(config.member.value())},
                    {"cluster-id", hexadecimal(config.cluster.value())},
                    {"commit-index", recovery.recovered.log.hard_state.commit.value()},
                    {"heartbeat-interval", milliseconds(config.heartbeat_interval)},
                    {"election-timeout", milliseconds(config.election_timeout)},
                    {"snapshot-catchup-entries", config.limits.log_entries_kept}}});
  lines.push_back(quota_line(config.quota_bytes));
  for (std::uint64_t number = 0; const mvcc::QuotaRule& rule : config.prefix_quotas) {
    lines.push_back({LogLevel::info,
                     "enabled prefix quota",
                     {{"rule", ++number},
                      {"prefix", to_notation(rule.prefix) + (rule.is_for_children ? "*/" : "")},
                      {rule.counts_keys ? "quota-keys" : "quota-size-bytes", rule.limit}}});
  }
  // Recovery has freed all that the last compaction left. Scripts wait for this line after a restart.
  if (const auto& image = recovery.recovered.image; image && image->applier->store().compact_revision().value() > 0) {
    const auto revision = image->applier->store().compact_revision().value();
    lines.push_back({LogLevel::info,
                     "finished scheduled compaction",
                     {{"compact-revision", revision}, {"took", duration_field({})}}});
  }
  for (const ListenAddress& address : options.client_addresses) {
    const std::string at = address_text(address.host, address.port);
    const bool is_plain = address.encrypted == nullptr;
    lines.push_back({LogLevel::info,
                     is_plain ? "serving client traffic without encryption" : "serving client traffic securely",
                     {{"address", at}}});
  }
  for (const ListenAddress& address : options.http_addresses) {
    lines.push_back(
        {LogLevel::info, "serving client traffic by HTTP", {{"address", address_text(address.host, address.port)}}});
  }
  for (const ListenAddress& address : options.metrics_addresses) {
    const std::string at = address_text(address.host, address.port);
    lines.push_back({LogLevel::info, "serving metrics and health", {{"address", at}}});
  }
  for (const ListenAddress& address : options.peer_addresses) {
    const std::string at = address_text(address.host, address.port);
    const bool is_plain = address.encrypted == nullptr;
    lines.push_back({LogLevel::info,
                     is_plain ? "serving peer traffic without encryption" : "serving peer traffic securely",
                     {{"address", at}}});
  }
  ports_.logger.log(lines);
}

void LocalMember::drain(port::Task& drained) {
  ASSERT(!shutdown_);
  listeners_.clear();
  shutdown_.emplace(Shutdown::Ports{ports_.loop, host_, gateway_, ports_.clients != nullptr, archiver_.get(), drained});
}

bool LocalMember::has_leader() const { return replica().raft().leader() != MemberId(); }

Instant LocalMember::awaits_leader_until(Instant deadline) const {
  return replica().awaits_leader_until(ports_.loop.now(), deadline);
}

std::string LocalMember::cluster_id() const { return hexadecimal(peers_.link->self().cluster.value()); }

std::string LocalMember::members() const { return members_json(replica().members()) + "\n"; }

bool LocalMember::is_learner() const { return replica().status().is_learner; }

bool LocalMember::awaits_peers() const {
  const Instant now = ports_.loop.now();
  const auto is_down = [&](MemberId voter) {
    if (replica().config().avoids_sick_members) return replica().is_reported_down(now, voter);
    // Without reports, it knows only its own connections.
    return gateway_.serves_since() <= now - Duration::seconds(5) && !peers_.link->is_connected(voter) &&
           !peers_.link->acceptor().is_admitted(voter);
  };
  const auto is_settled = [&](MemberId voter) {
    return voter == id_ || is_down(voter) ||
           (peers_.link->is_connected(voter) && peers_.link->acceptor().is_admitted(voter));
  };
  if (has_started() && std::ranges::all_of(replica().raft().conf_state().voters, is_settled)) has_met_peers_ = true;
  return !has_met_peers_ && gateway_.serves_since() > now - meeting_time;
}

std::vector<std::string> LocalMember::alarms() const {
  std::vector<std::string> names;
  for (const kv::Alarm& alarm : replica().status().alarms) names.emplace_back(name(alarm.type));
  return names;
}

port::Versions LocalMember::versions() const {
  const std::string cluster = replica().status().cluster_version;
  return {.server = std::string(etcd_version), .cluster = cluster, .storage = cluster};
}

std::string LocalMember::debug_variables() const { return debug_variables_text(id_, replica(), ports_.process); }

AccountingSources LocalMember::accounting_sources() const {
  return {replica(),         *peers_.link,           gateway_.calls(),        gateway_.connections(),
          ports_.loop.now(), ports_.loop.wall_now(), gateway_.serves_since(), setup_,
          metrics_sources()};
}

Result<std::string> LocalMember::accounting(const port::AccountingQuery& query,
                                            const port::Credentials& credentials) const {
  return accounting_page(accounting_sources(), query, authenticator_.caller_of(credentials));
}

std::string LocalMember::user_of(const port::Credentials& credentials) const {
  return std::string(identified(replica(), authenticator_.caller_of(credentials), ports_.loop.now()).name.view());
}

port::Waits LocalMember::waits(port::Awaited awaited, Instant began, Instant now) const {
  return host_.timeline().waits(awaited, began, now);
}

std::string LocalMember::metrics() const {
  const std::string heaviest = heaviest_metrics_ > 0 ? heaviest_metrics(accounting_sources(), heaviest_metrics_) : "";
  return metrics_text(metrics_sources()) + heaviest;
}

MetricsSources LocalMember::metrics_sources() const {
  std::optional<WallTime> compacted_at;
  if (const auto instant = replica().metrics().counts.compacted_at) {
    const Duration ago = ports_.loop.now() - *instant;
    compacted_at = WallTime{ports_.loop.wall_now().unix_nanoseconds - ago.nanoseconds()};
  }
  return {.member = id_,
          .replica = replica(),
          .calls = gateway_.call_counts(),
          .pages = gateway_.page_counts(),
          .limits = limit_log_,
          .turns = host_.times(),
          .recorded = host_.recorded(),
          .peers = *peers_.link,
          .gates = gates_,
          .log = log_store_.get(),
          .checkpointer = checkpointer_.get(),
          .scrub = scrub_.get(),
          .archiver = archiver_.get(),
          .process = ports_.process,
          .client_tls = ports_.client_tls,
          .peer_tls = ports_.peer_tls,
          .compacted_at = compacted_at,
          .detail = metrics_detail_};
}

void LocalMember::PeerForwarder::on_accepted(std::unique_ptr<port::Connection> connection) {
  link->acceptor().on_accepted(std::move(connection));
}

}  // namespace metastore::server
