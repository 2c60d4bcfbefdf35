#include "tools/preflight_asio.h"

#include <optional>
#include <string>
#include <vector>

#include "backup/file_swap.h"
#include "core/base/json_text.h"
#include "login/jwt_openssl.h"
#include "net/network_asio.h"
#include "server/logging/log_posix.h"
#include "server/startup/networks_asio.h"
#include "server/takeover/drift_check_asio.h"
#include "server/takeover/takeover_asio.h"
#include "server/takeover/takeover_checks_posix.h"
#include "storage/recovery.h"

namespace metastore::tools {
namespace {

std::string stricter_logins(const std::string& version) {
  return "Authentication is on, and etcd " + version +
         " may serve calls that MetaStore denies. The newest releases of etcd deny them too. "
         "Compact, MoveLeader and disarming an alarm need root. MemberList, Status, listing alarms, LeaseGrant and "
         "LeaseTimeToLive need a valid token. "
         "Nested transactions, and a transaction's put with prev_kv or a lease, need rights on all keys involved. "
         "Listing leases, keep-alives and a watch without an end need rights on the keys. Known to fail: Patroni up to "
         "4.1.0, which then takes its database "
         "down, the peer discovery of RabbitMQ 3.10, and any compactor that is not root. Upgrade such clients first; "
         "see docs/operating/migration.md#upgrade-clients-first";
}

class Preflight {
 public:
  explicit Preflight(const server::Configuration& configuration)
      : configuration_(configuration), notes_(configuration.warnings) {}

  cli::Exit run(bool writes_json) && {
    report("flags", check_flags());
    report("certificates", check_keys());
    if (const auto status = server::check_installer(configuration_); !status) report("installer", status);
    const Status<std::string> opened = open_directory();
    report("layout", opened ? server::check_layout(configuration_, *files_, has_log_elsewhere_) : opened);
    if (opened) report("data, disk and memory", check_data());
    for (const std::string& need : needs_) exit_.to_stdout += "  " + need + "\n";
    if (tried_) report_drift(server::check_drift(configuration_, *tried_));
    const bool needs_care = tried_ && tried_->has_logins;
    if (needs_care) notes_.push_back(stricter_logins(tried_->etcd_version));
    if (exit_.status == 0) exit_.to_stdout += "MetaStore can take this member's place. Nothing was changed.\n";
    if (needs_care) exit_.to_stdout += "Check your clients first: see the warning about authentication.\n";
    JsonText json;
    json.flag("ok", exit_.status == 0).table("checks", checks_, [&](const Check& check) {
      json.string("subject", check.subject).string("result", check.result).string("reason", check.reason);
    });
    json.strings("needs", needs_);
    json.strings("warnings", notes_);
    if (writes_json) exit_.to_stdout = json.line();
    return server::after_warnings(notes_, std::move(exit_));
  }

 private:
  struct Check {
    std::string subject;
    std::string result;
    std::string reason;
  };

  void report(const std::string& subject, const Status<std::string>& status) {
    exit_.to_stdout += subject + (status ? ": ok\n" : ": failed\n");
    checks_.push_back({subject, status ? "ok" : "failed", status ? "" : status.error()});
    if (status) return;
    exit_.status = 1;
    exit_.to_stderr += "metastore: " + subject + ": " + status.error() + "\n";
  }

  void report_drift(const server::DriftVerdict& drift) {
    notes_.append_range(drift.warnings);
    const std::string subject = "comparison of the members";
    if (drift.refusal) return report(subject, *drift.refusal);
    const std::string result = drift.warnings.empty() ? "ok" : "incomplete";
    checks_.push_back({subject, drift.skipped ? "skipped" : result, drift.skipped.value_or("")});
    exit_.to_stdout += subject + ": " + (drift.skipped ? "skipped, because " + *drift.skipped : result) + "\n";
  }

  Status<std::string> check_flags() {
    if (!configuration_.keeps_state) return std::string("--engine=memory would start without etcd's data");
    if (!configuration_.new_cluster_mistake.empty() && configuration_.starts_new_cluster &&
        !storage::PosixFiles::open_existing(configuration_.data_dir + "/member"))
      return configuration_.new_cluster_mistake;
    TRY(server::check_new_directories(configuration_));
    for (const std::string& path : configuration_.log.files) {
      if (const auto status = server::check_writable(path); !status) return "--log-outputs: " + status.error();
    }
    return server::check_addresses(configuration_, loop_, network_);
  }

  Status<std::string> check_keys() {
    if (const std::optional<server::JwtPlan>& jwt = configuration_.auth.jwt) {
      const auto signer = login::open_jwt_signer(jwt->sign_method, jwt->public_key_file, jwt->private_key_file);
      if (!signer) return "--auth-token: " + signer.error();
    }
    // This keeps the certificates of --auto-tls in memory.
    server::Configuration without_files = configuration_;
    without_files.keeps_state = false;
    server::LogPosix silent(loop_, {});
    TRY(server::encryption_of(without_files, loop_, {loop_, network_, silent}));
    return server::check_certificates(configuration_, notes_);
  }

  Status<std::string> open_directory() {
    const std::string& directory = configuration_.data_dir;
    auto files = storage::PosixFiles::open_existing(directory);
    if (!files) return files.error().message();
    files_ = std::move(files).value();
    if (backup::is_swap_unfinished(*files_))
      return directory + " has 'proxy': a swap was interrupted, or it belongs to etcd's v2 proxy";
    if (files_->exists(storage::identity_path)) return directory + " is a data directory of MetaStore already";
    if (const auto names = files_->list(backup::snap_path); !names)
      return "no member of etcd was found: " + names.error().message();
    const auto is_used = files_->find_log_in(configuration_.wal_dir);
    if (!is_used) return is_used.error().message();
    has_log_elsewhere_ = !is_used.value();
    return Done{};
  }

  Status<std::string> check_data() {
    const bool is_running = storage::PosixFiles::is_locked(files_->full_path(storage::etcd_database));
    auto tried = backup::try_conversion(*files_, server::conversion_options(configuration_, *files_), is_running);
    if (!tried) return configuration_.data_dir + ": " + tried.error().message();
    if (!tried.value().has_member) return "etcd has never served from " + configuration_.data_dir;
    notes_.insert(notes_.end(), tried.value().notes.begin(), tried.value().notes.end());
    needs_ = tried.value().needs;
    tried_ = std::move(tried).value();
    return Done{};
  }

  const server::Configuration& configuration_;
  net::LoopAsio loop_;
  net::NetworkAsio network_{loop_, {}, {}};
  std::unique_ptr<storage::PosixFiles> files_;
  bool has_log_elsewhere_ = false;
  std::vector<std::string> notes_;
  std::vector<std::string> needs_;
  std::optional<backup::Conversion> tried_;
  std::vector<Check> checks_;
  cli::Exit exit_;
};

}  // namespace

cli::Exit run_preflight(const server::Configuration& configuration, bool writes_json) {
  return Preflight(configuration).run(writes_json);
}

}  // namespace metastore::tools
