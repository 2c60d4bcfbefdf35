// Starts one member with the real clock, sockets, files and threads, and gives the process its exit status. This is the
// only file that includes both the core and the outside world.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "login/hashes_openssl.h"
#include "login/jwt_openssl.h"
#include "net/descriptors_posix.h"
#include "net/loop_asio.h"
#include "net/network_asio.h"
#include "net/signals_asio.h"
#include "net/tls_network_openssl.h"
#include "net/worker_asio.h"
#include "server/backup_commands_posix.h"
#include "server/backup_flags.h"
#include "server/bootstrap.h"
#include "server/config_file_posix.h"
#include "server/configuration.h"
#include "server/flags.h"
#include "server/flight_recorder_asio.h"
#include "server/init_system_posix.h"
#include "server/log_posix.h"
#include "server/member.h"
#include "server/networks_asio.h"
#include "server/process_posix.h"
#include "server/trace_commands_posix.h"
#include "storage/engine_lmdb.h"
#include "storage/files_posix.h"
#include "storage/recovery.h"
#include "storage/wal_dump.h"

namespace metastore::server {
namespace {

/// Threads for bcrypt and for signing tokens.
constexpr int crypto_workers = 2;

int leave(const Exit& exit) {
  std::fputs(exit.to_stdout.c_str(), stdout);
  std::fputs(exit.to_stderr.c_str(), stderr);
  return exit.status;
}

int cannot_start(const std::string& sentence) { return leave({1, {}, "metastore: " + sentence + "\n"}); }

/// Ends the process once the member has drained, was removed, or cannot continue. Reports that to the init system.
class Ending final : public port::Supervisor, public port::Task {
 public:
  Ending(net::LoopAsio& loop, port::TraceSink& log, InitSystem& init_system)
      : loop_(loop), log_(log), init_system_(init_system) {}

  void run() override {
    log_.trace({{TraceLevel::info, "closed the member", {}}});
    loop_.stop();
  }

  void begin_with(LocalMember& member) { member_ = &member; }

  /// Repeated calls do nothing.
  void drain() {
    if (std::exchange(is_draining_, true)) return;
    init_system_.tell("STOPPING=1");
    member_->drain(*this);
  }

  void member_ready() override { init_system_.tell("READY=1"); }

  void member_removed() override { drain(); }

  void member_failed(const port::StorageError& error) override {
    log_.trace({{TraceLevel::error, "storage failed; stopping at once", {{"error", error.message}}}});
    status_ = 1;
    loop_.stop();
  }

  int status() const { return status_; }

 private:
  net::LoopAsio& loop_;
  port::TraceSink& log_;
  InitSystem& init_system_;
  LocalMember* member_ = nullptr;
  bool is_draining_ = false;
  int status_ = 0;
};

/// Two URLs of one address, with and without TLS, become one.
std::vector<ListenAddress> addresses_of(const std::vector<Url>& urls, net::TlsNetwork* encryption) {
  std::vector<ListenAddress> addresses;
  for (const Url& url : urls) {
    const auto known = std::find_if(addresses.begin(), addresses.end(), [&url](const ListenAddress& address) {
      return address.host == url.host && address.port == url.port;
    });
    if (known != addresses.end()) {
      known->encrypted = &encryption->mixed();
    } else {
      addresses.push_back({url.host, url.port, url.is_encrypted() ? encryption : nullptr});
    }
  }
  return addresses;
}

MemberOptions options_of(const Configuration& configuration, Bootstrap bootstrap, const Encryption& encryption) {
  MemberOptions options;
  options.config.name = configuration.name;
  options.config.client_urls = configuration.advertise_client_urls;
  options.config.heartbeat_interval = configuration.heartbeat_interval;
  options.config.election_timeout = configuration.election_timeout;
  options.config.pre_vote = configuration.pre_vote;
  options.config.quota_bytes = configuration.quota_bytes;
  options.config.watch_progress_interval = configuration.watch_progress_interval;
  options.config.checkpoint_interval = configuration.checkpoint_interval;
  options.config.retention = configuration.retention;
  options.config.strict_reconfig_check = configuration.strict_reconfig_check;
  options.config.max_learners = configuration.max_learners;
  options.config.limits = configuration.limits;
  options.config.token_ttl = configuration.auth.token_ttl;
  options.logins = {configuration.auth.trusts_common_names, configuration.auth.token_ttl};
  options.sessions = {.limits = net::with_room_for_files(configuration.limits),
                      .keepalive_min_time = configuration.keepalive_min_time,
                      .keepalive_interval = configuration.keepalive_interval,
                      .keepalive_timeout = configuration.keepalive_timeout,
                      .serves_json = configuration.serves_json,
                      .allowed_origins = configuration.allowed_origins,
                      .allowed_hosts = configuration.allowed_hosts};
  if (configuration.has_extensive_metrics) options.metrics_detail = MetricsDetail::extensive;
  options.client_addresses = addresses_of(configuration.listen_client_urls, encryption.clients.get());
  options.http_addresses = addresses_of(configuration.listen_client_http_urls, encryption.clients.get());
  options.metrics_addresses = addresses_of(configuration.listen_metrics_urls, encryption.clients.get());
  options.peer_addresses = addresses_of(configuration.listen_peer_urls, encryption.peers.get());
  const Tuning& tuning = options.tuning = configuration.tuning;
  options.config.advances_first_election = tuning.advances_first_election;
  options.config.compaction_pause = tuning.compaction_pause;
  options.config.checkpoint_records = tuning.checkpoint_records;
  options.config.corruption_checks = {tuning.gates.initial_corrupt_check, tuning.corruption_check_interval,
                                      tuning.compaction_check_interval};
  options.config.is_unhealthy_in_defragment = tuning.gates.stop_grpc_service_on_defrag;
  options.config.prefers_revocations = tuning.gates.priority_request;
  options.config.has_fast_keep_alives = tuning.gates.fast_lease_keep_alive;
  options.config.erases_wait = configuration.keeps_state && configuration.trace_bytes > 0;
  options.forces_new_cluster = configuration.forces_new_cluster;
  options.config.initial_peers = std::move(bootstrap.initial_peers);
  options.initial_peers_cluster = bootstrap.initial_peers_cluster;
  options.new_cluster = std::move(bootstrap.new_cluster);
  return options;
}

/// The data directory and its engines.
struct Directory {
  Directory(std::unique_ptr<storage::PosixFiles> files_, const Configuration& configuration)
      : files(std::move(files_)),
        engines(*files, configuration.data_dir,
                {.file_bytes_max = configuration.limits.engine_file_bytes_max, .syncs = configuration.syncs}) {
    if (!configuration.syncs) files->stop_syncing();
  }

  const std::unique_ptr<storage::PosixFiles> files;
  storage::EnginesLmdb engines;
};

/// Handles signals until the member can be drained. Without a handler, the first process of a container ignores them.
extern "C" void leave_at_once(int) { ::_exit(0); }

int dump_wal(const std::string& directory) {
  const auto files = storage::PosixFiles::open_existing(directory);
  if (!files) return cannot_start(files.error().message);
  auto dump = storage::WalDump::open(*files.value());
  if (!dump) return cannot_start(dump.error().message);
  for (;;) {
    std::string text;
    const auto more = dump.value().next(text);
    std::fputs(text.c_str(), stdout);
    if (!more) return cannot_start(more.error().message);
    if (!more.value()) return 0;
  }
}

/// Whether there is data to start with. Creates and locks nothing.
bool has_begun(const Configuration& configuration) {
  if (!configuration.keeps_state) return false;
  const auto files = storage::PosixFiles::open_existing(configuration.data_dir);
  if (!files) return false;
  if (!configuration.wal_dir.empty()) return files.value()->exists("member");
  const auto found = storage::holds_member(*files.value());
  return !found || found.value();
}

int serve(const Configuration& configuration, std::span<const std::string_view> environment) {
  const std::string& mistake = configuration.bootstrap_mistake;
  if (!mistake.empty() && !has_begun(configuration)) return leave(bad_configuration(mistake));
  // A write beyond the file size limit (ulimit -f) is an error, not a signal.
  std::signal(SIGXFSZ, SIG_IGN);
  std::signal(SIGUSR1, SIG_IGN);
  std::signal(SIGTERM, leave_at_once);
  std::signal(SIGINT, leave_at_once);
  net::LoopAsio loop;
  LogPosix log(loop, configuration.log);
  if (const auto opened = log.open(); !opened) return cannot_start(opened.error());
  if (const auto locked = configuration.locks_memory ? lock_memory() : Done{}; !locked) {
    log.trace({{TraceLevel::warn, "failed to lock memory", {{"error", locked.error()}}}});
  }
  net::NetworkAsio network(loop, {}, {configuration.reuses_port, configuration.tuning.local_address});
  const ProcessPosix process;
  InitSystem init_system(loop, log, environment);
  Ending ending(loop, log, init_system);

  const login::HashesOpenssl hashes(configuration.auth.bcrypt_cost);
  const std::optional<JwtPlan>& jwt = configuration.auth.jwt;
  const auto signer = jwt ? login::open_jwt_signer(jwt->sign_method, jwt->public_key_file, jwt->private_key_file)
                          : std::unique_ptr<port::TokenSigner>();
  if (!signer) return cannot_start("--auth-token: " + signer.error());

  std::unique_ptr<Directory> directory;
  MemberPorts ports{.loop = loop,
                    .storage = {},
                    .crypto = {hashes, signer.value().get()},
                    .network = network,
                    .trace = log,
                    .supervisor = ending,
                    .process = &process};
  for (int i = 0; i < crypto_workers; ++i) ports.crypto.workers.push_back(std::make_unique<net::WorkerAsio>(loop));
  if (configuration.keeps_state) {
    auto files = storage::PosixFiles::open_exclusively(configuration.data_dir);
    if (!files) return cannot_start(files.error().message);
    const auto has_moved = files.value()->keep_log_in(configuration.wal_dir);
    if (!has_moved) return cannot_start(has_moved.error().message);
    if (!has_moved.value()) log.trace({{TraceLevel::warn, "--wal-dir is ignored: the log is in --data-dir", {}}});
    directory = std::make_unique<Directory>(std::move(files).value(), configuration);
    ports.storage.emplace(StoragePorts{.files = *directory->files,
                                       .engines = directory->engines,
                                       .log_worker = std::make_unique<net::WorkerAsio>(loop),
                                       .engine_worker = std::make_unique<net::WorkerAsio>(loop)});
  }
  port::StorageResult<bool> has_data = false;
  if (directory != nullptr) has_data = storage::holds_member(*directory->files);
  if (!has_data) return cannot_start(has_data.error().message);
  const net::TlsPorts tls_ports{loop, network, log};
  const auto discovered = has_data.value() ? configuration : discover(configuration, loop, tls_ports);
  if (!discovered) return cannot_start(discovered.error());
  const auto encrypted = encryption_of(discovered.value(), loop, tls_ports);
  if (!encrypted) return cannot_start(encrypted.error());
  const Encryption& encryption = encrypted.value();
  ports.peer_tls = encryption.peers.get();
  auto roster = ask_others(loop, {network, ports.peer_tls}, inquiry(discovered.value(), has_data.value()));
  auto bootstrap = plan_bootstrap(discovered.value(), has_data.value(), roster);
  if (!bootstrap) return cannot_start(bootstrap.error());
  FlightRecorder recorder(loop, log);
  auto member =
      LocalMember::boot(options_of(configuration, std::move(bootstrap).value(), encryption), std::move(ports));
  if (!member) return cannot_start(member.error().message);
  const port::StorageStatus recording =
      directory == nullptr
          ? port::StorageError{"--engine=memory records nothing"}
          : recorder.start(*member.value(), *directory->files, configuration.trace_dir, configuration.trace_bytes);
  if (!recording) {
    if (directory != nullptr && !configuration.trace_dir.empty())
      return cannot_start("--trace-dir: " + recording.error().message);
    log.trace({{directory == nullptr ? TraceLevel::info : TraceLevel::warn,
                "the flight recorder is off",
                {{"reason", recording.error().message}}}});
  }
  if (has_data.value()) {
    const net::PeerIdentity& self = member.value()->peer_link().self();
    const Members& members = member.value()->replica().members();
    if (const auto line = ignored_flags(configuration, self.member, self.cluster, members)) log.trace({*line});
  }
  for (const std::string& warning : configuration.warnings) {
    log.trace({{TraceLevel::warn, "check the configuration", {{"warning", warning}}}});
  }
  ending.begin_with(*member.value());
  const net::SignalsAsio signals(loop, [&](int number) {
    log.trace({{TraceLevel::info,
                "received signal; shutting down",
                {{"signal", std::string(number == SIGINT ? "interrupt" : "terminated")}}}});
    ending.drain();
  });
  loop.run();
  recorder.stop(ending.status() != 0);
  return ending.status();
}

}  // namespace
}  // namespace metastore::server

int main(int argc, char** argv) {
  using namespace metastore::server;
  hold_freed_memory();
  open_standard_descriptors();
  const std::vector<std::string_view> arguments(argv + 1, argv + argc);
  if (is_backup_command(arguments)) return leave(run_backup_command(arguments));
  if (!arguments.empty() && arguments[0] == "trace") return leave(run_trace_command(std::span(arguments).subspan(1)));
  if (!arguments.empty() && arguments[0] == "wal") {
    if (arguments.size() == 3 && arguments[1] == "dump") return dump_wal(argv[3]);
    return leave({2, {}, "usage: metastore wal dump DIR\n"});
  }
  std::vector<std::string_view> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) environment.emplace_back(*variable);
  auto flags = parse_flags(arguments, environment);
  if (flags && !flags.value().config_file.empty()) flags = read_config_file(flags.value());
  if (!flags) return leave(flags.error());
  const auto configuration = configure(flags.value());
  if (!configuration) return leave(configuration.error());
  return serve(configuration.value(), environment);
}
