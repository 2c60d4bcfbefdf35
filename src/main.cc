// Starts one member with the real clock, sockets, files and threads, and gives the process its exit status. This is the
// only file that includes both the core and the outside world.
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "backup/file_swap.h"
#include "cli/command_line.h"
#include "core/base/text.h"
#include "login/hashes_openssl.h"
#include "login/jwt_openssl.h"
#include "net/descriptors_posix.h"
#include "net/io_threads_asio.h"
#include "net/loop_asio.h"
#include "net/network_asio.h"
#include "net/signals_asio.h"
#include "net/tls/pem_openssl.h"
#include "net/tls/tls_network_openssl.h"
#include "net/worker_asio.h"
#include "server/archive_directory_posix.h"
#include "server/flags/config_file_posix.h"
#include "server/flags/configuration.h"
#include "server/flags/default_directory_posix.h"
#include "server/flags/default_host_posix.h"
#include "server/flags/flags.h"
#include "server/flight_recorder_asio.h"
#include "server/logging/log_posix.h"
#include "server/member.h"
#include "server/process/build_version.h"
#include "server/process/exit_posix.h"
#include "server/process/init_system_posix.h"
#include "server/process/process_posix.h"
#include "server/setup_files_openssl.h"
#include "server/startup/bootstrap.h"
#include "server/startup/networks_asio.h"
#include "server/startup/startup.h"
#include "server/takeover/early_ready_posix.h"
#include "server/takeover/takeover_asio.h"
#include "server/takeover/takeover_checks_posix.h"
#include "storage/files_memory.h"
#include "storage/lmdb/engine_lmdb.h"
#include "storage/posix/files_posix.h"
#include "storage/recovery.h"
#include "tools/archive/archive_command_posix.h"
#include "tools/backup/backup_commands_posix.h"
#include "tools/bench/bench_command_posix.h"
#include "tools/doctor/doctor_command_asio.h"
#include "tools/pod_command_posix.h"
#include "tools/preflight_asio.h"
#include "tools/simulator_posix.h"
#include "tools/top/top_command_asio.h"
#include "tools/trace_commands_posix.h"
#include "tools/undo/undo_command_asio.h"
#include "tools/wal_command_posix.h"

namespace metastore::server {
namespace {

/// Threads for bcrypt and for signing tokens.
constexpr int crypto_workers = 2;
/// How long an exit waits for the workers, which may hang in a mount. An archive is often on a network mount.
constexpr unsigned closing_seconds_max = 10;
constexpr unsigned archive_patience_seconds = 3;

/// Errors quote flags, variables and paths. A carriage return from a Windows file would hide the start of its line.
std::string without_controls(std::string_view lines) {
  std::string text;
  for (const char byte : lines) {
    const bool is_control = (static_cast<unsigned char>(byte) < ' ' || byte == 0x7f) && byte != '\n' && byte != '\t';
    text += is_control ? backslash_escape(byte) : std::string(1, byte);
  }
  return text;
}

int leave(const Exit& exit) {
  std::fputs(exit.to_stdout.c_str(), stdout);
  std::fputs(without_controls(exit.to_stderr).c_str(), stderr);
  if (exit.status != 0 || (std::fflush(stdout) == 0 && std::ferror(stdout) == 0)) return exit.status;
  std::fputs("metastore: the command has finished, but cannot write to standard output\n", stderr);
  return 1;
}

/// etcd logs these lines once it is ready, and tools such as Testcontainers wait for them.
std::vector<LogLine> serving_lines(const Configuration& configuration) {
  std::vector<LogLine> lines = {{LogLevel::info,
                                 "grpc service status changed",
                                 {{"service", std::string()}, {"status", std::string("SERVING")}}}};
  const auto add = [&lines](const std::vector<Url>& urls, const std::string& traffic) {
    for (const Url& url : urls) {
      if (url.is_encrypted()) continue;
      lines.push_back({LogLevel::info,
                       "serving client traffic insecurely; this is strongly discouraged!",
                       {{"traffic", traffic}, {"address", address_text(url.host, url.port)}}});
    }
  };
  add(configuration.listen_client_urls, configuration.listen_client_http_urls.empty() ? "grpc+http" : "grpc");
  add(configuration.listen_client_http_urls, "http");
  return lines;
}

/// Ends the process once the member has drained, was removed, or cannot continue. Reports that to the init system.
class ProcessEnd final : public port::Supervisor, public port::Task {
 public:
  ProcessEnd(const Configuration& configuration, net::LoopAsio& loop, port::Logger& logger, InitSystem& init_system)
      : configuration_(configuration), loop_(loop), logger_(logger), init_system_(init_system) {}

  void run() override {
    logger_.log({{LogLevel::info, "closed the member", {}}});
    // A supervisor must start the process again, as the replacement member.
    if (member_->has_left_damaged()) status_ = 1;
    loop_.stop();
  }

  void begin_with(LocalMember& member) { member_ = &member; }

  /// Repeated calls do nothing.
  void drain() {
    if (std::exchange(is_draining_, true)) return;
    init_system_.tell("STOPPING=1");
    member_->drain(*this);
  }

  void member_ready() override {
    logger_.log(serving_lines(configuration_));
    init_system_.tell("READY=1");
  }

  void member_removed() override { drain(); }

  void member_failed(const port::StorageError& error) override {
    const char* const message = error.kind == port::StorageError::Kind::foreign
                                    ? "the cluster does not know this data directory; stopping at once"
                                    : "storage failed; stopping at once";
    logger_.log({{LogLevel::error, message, {{"error", error.message()}}}});
    status_ = 1;
    loop_.stop();
  }

  int status() const { return status_; }

 private:
  const Configuration& configuration_;
  net::LoopAsio& loop_;
  port::Logger& logger_;
  InitSystem& init_system_;
  LocalMember* member_ = nullptr;
  bool is_draining_ = false;
  int status_ = 0;
};

/// For remove_locks().
std::atomic<const storage::PosixFiles*> locked_files = nullptr;

/// The data directory and its engines.
struct DataDirectory {
  DataDirectory(std::unique_ptr<storage::PosixFiles> files_, const Configuration& configuration)
      : files(std::move(files_)),
        engines(*files, configuration.data_dir,
                {.file_bytes_max = configuration.member.config.limits.engine_file_bytes_max,
                 .syncs = configuration.syncs}) {
    if (!configuration.syncs) files->stop_syncing();
    locked_files = files.get();
  }
  ~DataDirectory() { locked_files = nullptr; }
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  const std::unique_ptr<storage::PosixFiles> files;
  storage::EnginesLmdb engines;
};

void remove_locks() {
  if (const storage::PosixFiles* files = locked_files) files->remove_locks();
}

/// Whether there is data to start with. Creates and locks nothing.
bool has_begun(const Configuration& configuration) {
  if (!configuration.keeps_state) return false;
  const auto files = storage::PosixFiles::open_existing(configuration.data_dir);
  if (!files) return false;
  if (!configuration.wal_dir.empty() || backup::is_swap_unfinished(*files.value()))
    return files.value()->exists("member");
  const auto found = storage::holds_member(*files.value());
  return !found || found.value();
}

/// Whether --engine=memory would serve an empty store in place of a member's data.
bool hides_data(const Configuration& configuration) {
  if (configuration.keeps_state) return false;
  const auto files = storage::PosixFiles::open_existing(configuration.data_dir);
  return files && (files.value()->exists(storage::identity_path) || files.value()->exists(storage::etcd_database));
}

Status<std::string> choose_data_directory(Flags& flags) {
  if (flags.given.contains("data-dir")) return Done{};
  const DefaultDirectory directory = default_directory(flags.name);
  const bool has_name = !flags.given.contains("cluster") || flags.given.contains("name");
  if (directory.is_ambiguous && has_name && flags.engine != "memory") {
    return "both " + directory.path + " and " + directory.passed_over +
           " hold a member; choose one with --data-dir, or move the other one away";
  }
  for (const Setting& name : flags.settings) {
    if (name.flag != "name" || name.fate.empty() || flags.given.contains("name")) continue;
    const std::string asked = default_directory(name.value).path;
    if (asked == directory.path || ::access((asked + "/member").c_str(), F_OK) != 0) continue;
    return name.spelled + " " + name.fate + ", so the member would pass over its data in " + asked +
           "; set its name or its data directory, or remove the ignored setting";
  }
  // The short form derives another name later, and its members share a working directory.
  const bool is_from_etcd =
      directory.path.ends_with(".etcd") && ::access((directory.path + "/member").c_str(), F_OK) == 0;
  if (flags.given.contains("cluster") && !is_from_etcd) return Done{};
  flags.data_dir = directory.path;
  flags.given.insert("data-dir");
  if (directory.passed_over.empty() || flags.engine == "memory") return Done{};
  flags.warnings.push_back(directory.passed_over + " is ignored: the data directory is " + directory.path +
                           ". Set --data-dir to choose");
  return Done{};
}

/// One run of the member in this process. The fields end in reverse order: each outlives those that use it.
class Server {
 public:
  /// The result of a step of the start: nothing, or why the member cannot start.
  using Step = Status<std::string>;

  Server(const Configuration& configuration, std::span<const std::string_view> environment)
      : configuration_(configuration), init_system_(loop_, logger_, environment) {}

  Step open_log() {
    TRY(logger_.open());
    if (const auto locked = configuration_.locks_memory ? lock_memory() : Done{}; !locked) {
      logger_.log({{LogLevel::warn, "failed to lock memory", {{"error", locked.error()}}}});
    }
    return Done{};
  }

  Step read_root_password() {
    const std::string& path = configuration_.auth.root_password_file;
    if (path.empty()) return Done{};
    std::string text;
    if (const Step read = net::read_key_file(path, text); !read) return "--initial-root-password-file: " + read.error();
    const Step parsed = read_password(text, root_password_);
    if (trimmed(root_password_) != root_password_) {
      logger_.log({{LogLevel::warn,
                    "the root password begins or ends with a space, which a login must have too",
                    {{"path", path}}}});
    }
    if (has_hidden_characters(trimmed(root_password_))) {
      logger_.log({{LogLevel::warn,
                    "the root password has a no-break space or an invisible character, which a login must have too",
                    {{"path", path}}}});
    }
    return parsed ? parsed : "--initial-root-password-file: " + path + " " + parsed.error();
  }

  Step read_token_keys() {
    const std::optional<JwtPlan>& jwt = configuration_.auth.jwt;
    if (!jwt) return Done{};
    auto signer = login::open_jwt_signer(jwt->sign_method, jwt->public_key_file, jwt->private_key_file);
    if (!signer) return "--auth-token: " + signer.error();
    signer_ = std::move(signer).value();
    return Done{};
  }

  /// Each round opens the data directory anew, because a volume may have been mounted over it.
  Step start_member() {
    if (net::sockets_max() == 0)
      return std::string("file descriptor limit is too low for the member's own files; raise ulimit -n above 150");
    loop_.sockets().limit_to(net::sockets_max());
    while (member_ == nullptr) {
      TRY(open_directory());
      TRY(run_startup());
    }
    if (directory_ == nullptr) return Done{};
    directory_->files->adopt_locks();
    return keep_etcd_out(*directory_->files, logger_);
  }

  Step start_recorder() {
    storage::PosixFiles* const data = directory_ != nullptr ? directory_->files.get() : nullptr;
    const port::StorageStatus status =
        data == nullptr && configuration_.trace_dir.empty()
            ? port::StorageError{"--engine=memory records only with --trace-dir"}
            : recorder_.start(
                  *member_, data, configuration_.trace_dir,
                  configuration_.trace_follows_disk ? std::nullopt : std::optional(configuration_.trace_bytes),
                  configuration_.trace_retention);
    if (status) return Done{};
    if (!configuration_.trace_dir.empty()) return "--trace-dir: " + status.error().message();
    logger_.log({{directory_ == nullptr ? LogLevel::info : LogLevel::warn,
                  "the flight recorder is off",
                  {{"reason", status.error().message()}}}});
    return Done{};
  }

  void log_warnings() {
    if (has_data_) {
      const net::PeerIdentity& self = member_->peer_link().self();
      const Members& members = member_->replica().members();
      if (const auto line = ignored_flags(configuration_, self.member, self.cluster, members, &network_))
        logger_.log({*line});
    }
    log_configuration_warnings();
    const Limits& wanted = configuration_.member.sessions.limits;
    const std::uint64_t connections_max = net::with_room_for_peers(wanted, net::sockets_max()).connections_max;
    if (connections_max == wanted.connections_max) return;
    logger_.log({{LogLevel::info,
                  "the limit of open files lowers connections_max; raise ulimit -n for more clients",
                  {{"connections-max", connections_max}}}});
  }

  /// Returns the exit status.
  int run() {
    if (const std::uint64_t count = io_threads_.count(); count > 0)
      logger_.log({{LogLevel::info, "started I/O threads", {{"io-threads", count}}}});
    ending_.begin_with(*member_);
    EarlyReady early_ready(loop_, {network_, encryption_.peers.get()}, member_->replica(), init_system_);
    const net::SignalsAsio signals(loop_, [this](int number) {
      for (const int next : {SIGTERM, SIGINT}) std::signal(next, exit_by_signal);
      logger_.log({{LogLevel::info,
                    "received signal; shutting down",
                    {{"signal", std::string(number == SIGINT ? "interrupt" : "terminated")}}}});
      ending_.drain();
    });
    loop_.run();
    const int status = ending_.status();
    exit_within(status != 0 ? failing_seconds_max : closing_seconds_max, status);
    recorder_.stop(status != 0);
    exit_within(member_->archiver() != nullptr ? archive_patience_seconds : closing_seconds_max, status);
    return status;
  }

 private:
  Step open_directory() {
    if (!configuration_.keeps_state) return Done{};
    directory_.reset();
    auto files = storage::PosixFiles::open_exclusively(configuration_.data_dir);
    if (!files) return files.error().message();
    const auto has_moved = files.value()->keep_log_in(configuration_.wal_dir);
    if (!has_moved) return has_moved.error().message();
    if (!has_moved.value()) logger_.log({{LogLevel::warn, "--wal-dir is ignored: the log is in --data-dir", {}}});
    directory_ = std::make_unique<DataDirectory>(std::move(files).value(), configuration_);
    return take_over(configuration_, !has_moved.value(),
                     {loop_, network_, logger_, *directory_->files, directory_->engines});
  }

  /// Runs discovery, and sets up TLS.
  Result<Configuration, std::string> flags_for(const DirectoryState& state) {
    const net::TlsPorts tls_ports{loop_, network_, logger_};
    // The members that still run tell a damaged one about its cluster.
    auto flags =
        state.kind == DirectoryState::Kind::empty ? discover(configuration_, loop_, tls_ports) : configuration_;
    if (!flags) return flags;
    encryption_ = TRY(encryption_of(flags.value(), loop_, tls_ports));
    MemberOptions& options = flags.value().member;
    options.sessions.limits = net::with_room_for_peers(options.sessions.limits, net::sockets_max());
    options.logins.root_password = root_password_;
    set_addresses(configuration_, encryption_, options);
    return flags;
  }

  /// Boots the member, unless the directory changes before that.
  Step run_startup() {
    port::Files& files = directory_ != nullptr ? static_cast<port::Files&>(*directory_->files) : no_disk_;
    auto state = read_directory(files, rejoins(configuration_));
    if (!state) return state.error().message();
    const auto flags = TRY(flags_for(state.value()));
    net::StopLoop stop(loop_);
    Startup startup(flags, std::move(state).value(),
                    {loop_, {network_, encryption_.peers.get()}, files, logger_, stop});
    for (;;) {
      TRY(startup.listens() ? prepare_to_wait() : Done{});
      TRY(wait_for(startup, flags.member, loop_, network_));
      auto options = TRY(startup.finish());
      if (!options) return Done{};
      // Discovery may know the member by another name.
      options->config.name = configuration_.member.config.name;
      has_data_ = !options->new_cluster;
      auto member = LocalMember::boot(*options, ports());
      if (member) {
        member_ = std::move(member).value();
        return Done{};
      }
      if (!startup.on_boot_failed(member.error())) return member.error().message();
    }
  }

  /// A wait may be long, and may end with the removal of the former member. So mistakes must show before it.
  Step prepare_to_wait() {
    log_configuration_warnings();
    const Step writable = configuration_.trace_dir.empty() ? Done{} : check_writable(configuration_.trace_dir);
    return writable ? writable : "--trace-dir: " + writable.error();
  }

  void log_configuration_warnings() {
    if (std::exchange(has_warned_, true)) return;
    for (const std::string& warning : configuration_.warnings) {
      logger_.log({{LogLevel::warn, "check the configuration", {{"warning", warning}}}});
    }
  }

  MemberPorts ports() {
    MemberPorts ports{.loop = loop_,
                      .storage = {},
                      .crypto = {hashes_, signer_.get()},
                      .network = network_,
                      .peer_tls = encryption_.peers.get(),
                      .client_tls = encryption_.clients.get(),
                      .logger = logger_,
                      .supervisor = ending_,
                      .process = &process_};
    for (int i = 0; i < crypto_workers; ++i)
      ports.crypto.workers.push_back(std::make_unique<net::WorkerAsio>(loop_, "login"));
    if (directory_ != nullptr) {
      constexpr auto bulk = net::WorkerAsio::Kind::bulk;
      ports.storage.emplace(
          StoragePorts{.files = *directory_->files,
                       .engines = directory_->engines,
                       .log_worker = std::make_unique<net::WorkerAsio>(loop_, "wal"),
                       .engine_worker = std::make_unique<net::WorkerAsio>(loop_, "engine", bulk),
                       .light_fetch_worker = std::make_unique<net::WorkerAsio>(loop_, "light-fetch"),
                       .bulk_fetch_worker = std::make_unique<net::WorkerAsio>(loop_, "bulk-fetch", bulk)});
      // Fetching a value costs less than half as much as encrypting and sending it.
      const std::size_t lanes = std::min((io_threads_.count() + 1) / 2, port::RecordSource::bulk_lanes_max);
      for (std::size_t lane = 1; lane < lanes; ++lane)
        ports.storage->more_bulk_fetch_workers.push_back(std::make_unique<net::WorkerAsio>(loop_, "bulk-fetch", bulk));
      if (configuration_.member.tuning.archive_dir.empty()) return ports;
      ports.storage->archive = &archive_;
      ports.storage->archive_worker = std::make_unique<net::WorkerAsio>(loop_, "archive", bulk);
    }
    return ports;
  }

  const Configuration& configuration_;
  net::LoopAsio loop_;
  LogPosix logger_{loop_, configuration_.log};
  net::IoThreads io_threads_{loop_,
                             configuration_.member.tuning.io_threads.value_or(net::io_threads_for(usable_cores()))};
  net::NetworkAsio network_{loop_, {}, {configuration_.reuses_port, configuration_.member.tuning.local_address}};
  ProcessPosix process_{logger_.dropped_lines()};
  InitSystem init_system_;
  ProcessEnd ending_{configuration_, loop_, logger_, init_system_};
  const login::HashesOpenssl hashes_{configuration_.auth.bcrypt_cost};
  std::unique_ptr<port::TokenSigner> signer_;  ///< Null with simple tokens.
  std::unique_ptr<DataDirectory> directory_;   ///< Null with --engine=memory.
  storage::MemoryFiles no_disk_;
  bool has_data_ = false;
  std::string root_password_;
  bool has_warned_ = false;
  Encryption encryption_;
  ArchiveDirectory archive_{configuration_.member.tuning.archive_dir};
  FlightRecorder recorder_{loop_, logger_};
  std::unique_ptr<LocalMember> member_;
};

int serve(const Configuration& configuration, std::span<const std::string_view> environment) {
  const std::string& mistake = configuration.bootstrap_mistake;
  const auto refuse = [&](const Exit& exit) { return leave(after_warnings(configuration.warnings, exit)); };
  if (!mistake.empty() && configuration.member.other_spelling.empty() && !has_begun(configuration))
    return refuse(bad_configuration(mistake));
  if (hides_data(configuration)) {
    return refuse(bad_configuration("--engine=memory would serve an empty store, but " + configuration.data_dir +
                                    " holds a member; remove --engine to serve its data, or give another --data-dir"));
  }
  if (const auto status = check_new_directories(configuration); !status) return refuse(cli::failed(status.error()));
  guard_member_exits(remove_locks);
  fit_pages_to(configuration.member.config.limits.memory_bytes_max);
  Server server(configuration, environment);
  for (const auto step : {&Server::open_log, &Server::read_root_password, &Server::read_token_keys,
                          &Server::start_member, &Server::start_recorder}) {
    const Server::Step done = (server.*step)();
    if (done) continue;
    exit_within(closing_seconds_max, 1);
    return refuse({1, {}, "metastore: " + done.error() + "\n"});
  }
  server.log_warnings();
  return server.run();
}

/// The commands of cli/table.cc that need only their arguments, by their first word.
constexpr std::pair<std::string_view, Exit (*)(cli::Arguments&)> tool_commands[] = {
    {"archive", tools::run_archive_command}, {"bench", bench::run_command},   {"doctor", tools::doctor::run_command},
    {"migrate", tools::run_backup_command},  {"pod", tools::run_pod_command}, {"revert", tools::run_backup_command},
    {"snapshot", tools::run_backup_command}, {"top", tools::run_top_command}, {"trace", tools::run_trace_command},
    {"undo", tools::undo::run_command},      {"wal", tools::run_wal_command}};

int run_program(int argc, char** argv) {
  obey_signals_as_process_1();
  open_standard_descriptors();
  const std::vector<std::string_view> words(argv + 1, argv + argc);
  std::vector<std::string_view> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) environment.emplace_back(*variable);
  auto arguments = cli::read_command_line({cli::Home::server, version_fields()}, words, environment);
  if (!arguments) return leave(arguments.error());
  const cli::CommandRow& command = *arguments.value().command;
  if (command.home == cli::Home::both) return leave(tools::run_simulator(argv));
  for (const auto& [word, run] : tool_commands) {
    if (command.name == word || command.group() == word) return leave(run(arguments.value()));
  }
  ASSERT(command.has_go_syntax);
  auto flags = read_flags(arguments.value(), environment);
  if (flags && !flags.value().config_file.empty()) flags = read_config_file(flags.value());
  if (!flags) return leave(flags.error());
  if (const auto chosen = choose_data_directory(flags.value()); !chosen) return leave(cli::failed(chosen.error()));
  const std::uint64_t memory_bytes = usable_memory_bytes();
  auto configuration = configure(flags.value(), memory_bytes, default_host);
  if (!configuration) return leave(configuration.error());
  configuration.value().member.setup =
      setup_of(flags.value(), configuration.value(), memory_bytes < machine_memory_bytes());
  examine_files(configuration.value());
  if (command.name.empty()) return serve(configuration.value(), environment);
  return leave(tools::run_preflight(configuration.value(), arguments.value().writes_json()));
}

}  // namespace
}  // namespace metastore::server

int main(int argc, char** argv) { return metastore::server::run_program(argc, argv); }
