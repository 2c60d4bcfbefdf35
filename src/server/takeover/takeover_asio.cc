#include "server/takeover/takeover_asio.h"

#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "backup/conversion.h"
#include "backup/file_swap.h"
#include "net/worker_asio.h"
#include "server/startup/absent_member.h"
#include "server/startup/networks_asio.h"
#include "server/takeover/drift_check_asio.h"
#include "server/takeover/takeover_checks_posix.h"
#include "storage/recovery.h"

namespace metastore::server {
namespace {

constexpr Duration between_progress_lines = Duration::seconds(2);

/// Runs the conversion on a worker, and the loop until it has ended.
class ConversionJob final : private port::Job, private port::Logger {
 public:
  ConversionJob(const Configuration& configuration, const TakeoverPorts& ports)
      : configuration_(configuration),
        ports_(ports),
        options_(conversion_options(configuration, ports.files)),
        data_id_(ports.loop.entropy()[0]) {}

  port::StorageResult<backup::Conversion> execute() && {
    net::WorkerAsio worker(ports_.loop, "migration");
    worker.submit(*this);
    show_.arm();
    ports_.loop.run();
    ports_.loop.cancel(show_);
    return std::move(result_);
  }

 private:
  struct ShowProgress final : port::Task {
    explicit ShowProgress(ConversionJob& job_) : job(job_) {}
    void arm() { job.ports_.loop.run_at(*this, job.ports_.loop.now() + between_progress_lines); }
    void run() override {
      const std::scoped_lock lock(job.mutex_);
      if (!job.progress_.empty()) job.ports_.logger.log(job.progress_);
      arm();
    }
    ConversionJob& job;
  };

  port::StorageResult<backup::Conversion> convert() {
    backup::FileSwap swap(ports_.files, "etcd");
    auto staged = TRY(backup::stage_conversion(ports_.files, ports_.engines, swap, data_id_, options_, this));
    log({{LogLevel::info, "comparing the data of the members", {}}});
    const DriftVerdict drift = check_drift(configuration_, staged);
    if (drift.refusal) return backup::abandon_conversion(swap, {*drift.refusal});
    std::vector<std::string>& notes = staged.notes;
    notes.append_range(drift.warnings);
    return backup::commit_conversion(swap, std::move(staged));
  }

  void run() override { result_ = convert(); }
  void done() override { ports_.loop.stop(); }
  void log(const std::vector<LogLine>& lines) override {
    const std::scoped_lock lock(mutex_);
    progress_ = lines;
  }

  const Configuration& configuration_;
  const TakeoverPorts& ports_;
  const backup::ConversionOptions options_;
  const DataId data_id_;
  ShowProgress show_{*this};
  std::mutex mutex_;
  std::vector<LogLine> progress_;  ///< The newest. Under mutex_.
  port::StorageResult<backup::Conversion> result_ = backup::Conversion();
};

/// Listens at all addresses of the member, so that a mistake in them shows before the directory changes. It also keeps
/// an etcd with the same flags from starting meanwhile. Only probes are accepted.
Result<std::vector<std::unique_ptr<port::Listener>>, std::string> listen_everywhere(const MemberOptions& options,
                                                                                    port::Network& plain,
                                                                                    port::Acceptor& pages) {
  std::vector<std::unique_ptr<port::Listener>> listeners;
  for (const auto* addresses :
       {&options.client_addresses, &options.http_addresses, &options.peer_addresses, &options.metrics_addresses}) {
    for (const ListenAddress& address : *addresses) {
      port::Network& network = address.encrypted != nullptr ? *address.encrypted : plain;
      auto listener = network.listen(address.host, address.port, pages);
      if (!listener) return listener.error().message + "; stop what uses it";
      if (addresses == &options.metrics_addresses) listener.value()->accept();
      listeners.push_back(std::move(listener).value());
    }
  }
  return listeners;
}

Result<backup::Conversion, std::string> convert_while_alive(const Configuration& configuration,
                                                            const TakeoverPorts& ports) {
  const std::string database = ports.files.full_path(storage::etcd_database);
  if (storage::PosixFiles::is_locked(database)) return database + " is in use; stop etcd first";
  const auto encryption = TRY(encryption_of(configuration, ports.loop, {ports.loop, ports.network, ports.logger}));
  std::vector<std::string> notes;
  TRY(check_certificates(configuration, notes));
  for (const std::string& note : notes)
    ports.logger.log({{LogLevel::warn, "check the certificates", {{"warning", note}}}});
  MemberOptions options = configuration.member;
  set_addresses(configuration, encryption, options);
  AbsentMember absent(options.sessions, ports.loop);
  const auto listeners = TRY(listen_everywhere(options, ports.network, absent.pages()));
  ports.logger.log({{LogLevel::info, "converting etcd's data directory", {{"data-dir", configuration.data_dir}}}});
  auto conversion = ConversionJob(configuration, ports).execute();
  if (!conversion) return conversion.error().message();
  return std::move(conversion).value();
}

}  // namespace

Status<std::string> take_over(const Configuration& configuration, bool has_log_elsewhere, const TakeoverPorts& ports) {
  const Status<std::string> installer = check_installer(configuration);
  if (backup::is_swap_unfinished(ports.files)) {
    if (const auto status = backup::finish_swap(ports.files); !status) return status.error().message();
    ports.logger.log(
        {{LogLevel::info, "finished an interrupted swap of files; former files end in .etcd-N or the like", {}}});
  }
  if (!backup::belongs_to_etcd(ports.files)) {
    // A refusal would save nothing here, and the operator may have insisted.
    if (!installer) ports.logger.log({{LogLevel::warn, "check the installer", {{"warning", installer.error()}}}});
    const auto status = backup::check_log_is_ours(ports.files);
    return status ? Status<std::string>(Done{}) : status.error().message();
  }
  const std::string refusal = "cannot convert etcd's data directory " + configuration.data_dir + ": ";
  if (!installer) {
    return refusal + installer.error() +
           ". Nothing was changed, so start etcd again. To insist, move the directory's contents to another path, and "
           "start with that path as --data-dir, or make a new cluster with 'metastore migrate --from " +
           configuration.data_dir + "'";
  }
  if (const auto status = check_layout(configuration, ports.files, has_log_elsewhere); !status)
    return refusal + status.error();
  const Instant began = ports.loop.now();
  const auto converted = convert_while_alive(configuration, ports);
  if (!converted) return refusal + converted.error();
  const backup::Conversion& conversion = converted.value();
  std::vector<LogLine> lines;
  if (conversion.has_member) {
    lines.push_back({LogLevel::info,
                     "converted etcd's data directory",
                     {{"etcd-version", conversion.etcd_version},
                      {"revision", conversion.revision.value()},
                      {"checkpoint-index", conversion.checkpoint.value()},
                      {"entries-behind-it", conversion.entries},
                      {"took", std::to_string((ports.loop.now() - began).milliseconds()) + "ms"}}});
  }
  for (const std::string& note : conversion.notes) {
    lines.push_back({LogLevel::warn, "check the converted data", {{"warning", note}}});
  }
  lines.push_back({LogLevel::info,
                   "kept etcd's files; delete them once all members serve and you have saved a snapshot. Never put "
                   "them back: the way back is 'metastore revert'",
                   {{"files", kept_files(ports.files, conversion.kept_suffix)}}});
  ports.logger.log(lines);
  return Done{};
}

Status<std::string> check_addresses(const Configuration& configuration, port::Loop& loop, port::Network& network) {
  AbsentMember absent(configuration.member.sessions, loop);
  for (const auto* urls : {&configuration.listen_client_urls, &configuration.listen_client_http_urls,
                           &configuration.listen_peer_urls, &configuration.listen_metrics_urls}) {
    for (const Url& url : *urls) {
      if (url.port == unix_socket_port) continue;
      if (const auto listener = network.listen(url.host, 0, absent.pages()); !listener) return listener.error().message;
    }
  }
  return Done{};
}

Status<std::string> keep_etcd_out(storage::PosixFiles& files, port::Logger& logger) {
  const auto suffix = backup::place_guard(files);
  if (!suffix) return suffix.error().message();
  if (suffix.value().empty()) return Done{};
  logger.log({{LogLevel::warn,
               "etcd was started on this data directory and wrote no entry; its files can be deleted",
               {{"files", files.full_path(backup::snap_path) + suffix.value()}}}});
  return Done{};
}

}  // namespace metastore::server
