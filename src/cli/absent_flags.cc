#include "cli/absent_flags.h"

#include <algorithm>
#include <array>

namespace metastore::cli {
namespace {

constexpr AbsentFlag ignored(std::string_view flag, std::string_view idle) { return {.flag = flag, .idle = idle}; }
constexpr AbsentFlag ignored_boolean(std::string_view flag, std::string_view idle) {
  return {.flag = flag, .idle = idle, .is_boolean = true};
}
constexpr AbsentFlag renamed(std::string_view flag, std::string_view successor) {
  return {.flag = flag, .absence = Absence::renamed, .successor = successor};
}
/// Its successor has the same name without the first word.
constexpr AbsentFlag experimental(std::string_view flag, bool is_boolean = false) {
  AbsentFlag row = renamed(flag, flag.substr(flag.find('-') + 1));
  row.is_boolean = is_boolean;
  return row;
}
constexpr AbsentFlag gate(std::string_view flag, std::string_view name) {
  return {.flag = flag, .absence = Absence::gate, .is_boolean = true, .successor = name};
}

constexpr std::array absent_rows = {
    experimental("experimental-backend-bbolt-freelist-type"),
    experimental("experimental-bootstrap-defrag-threshold-megabytes"),
    experimental("experimental-compact-hash-check-time"),
    experimental("experimental-compaction-batch-limit"),
    experimental("experimental-compaction-sleep-interval"),
    experimental("experimental-corrupt-check-time"),
    experimental("experimental-distributed-tracing-address"),
    experimental("experimental-distributed-tracing-instance-id"),
    experimental("experimental-distributed-tracing-sampling-rate"),
    experimental("experimental-distributed-tracing-service-name"),
    experimental("experimental-downgrade-check-time"),
    experimental("experimental-enable-distributed-tracing", true),
    experimental("experimental-max-learners"),
    experimental("experimental-memory-mlock", true),
    experimental("experimental-peer-skip-client-san-verification", true),
    experimental("experimental-snapshot-catchup-entries"),
    experimental("experimental-warning-apply-duration"),
    experimental("experimental-warning-unary-request-duration"),
    experimental("experimental-watch-progress-notify-interval"),
    renamed("experimental-snapshot-catch-up-entries", "snapshot-catchup-entries"),
    renamed("log-output", "log-outputs"),
    AbsentFlag{.flag = "debug",
               .idle = "false",
               .absence = Absence::renamed,
               .is_boolean = true,
               .successor = "log-level",
               .successor_value = "debug"},
    gate("experimental-compact-hash-check-enabled", "CompactHashCheck"),
    gate("experimental-enable-lease-checkpoint", "LeaseCheckpoint"),
    gate("experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
    gate("experimental-initial-corrupt-check", "InitialCorruptCheck"),
    gate("experimental-stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
    gate("experimental-txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
    AbsentFlag{.flag = "proxy",
               .idle = "off",
               .absence = Absence::refused,
               .why = "there is no proxy mode; let the clients connect to the members"},
    ignored("proxy-dial-timeout", "1000"),
    ignored("proxy-failure-wait", "5000"),
    ignored("proxy-read-timeout", "0"),
    ignored("proxy-refresh-interval", "30000"),
    ignored("proxy-write-timeout", "5000"),
    ignored("discovery-proxy", ""),
    ignored_boolean("enable-v2", "false"),
    ignored("experimental-enable-v2v3", ""),
    ignored("log-package-levels", ""),
    ignored_boolean("next-cluster-version-compatible", "false"),
    AbsentFlag{.flag = "discovery",
               .absence = Absence::bootstrap,
               .why = "discovery by etcd's v2 API has ended; use --discovery-token and --discovery-endpoints"},
    ignored("max-snapshots", "5"),
    ignored("v2-deprecation", ""),
    // etcd ignores these as well.
    ignored_boolean("cluster-active-size", ""),
    ignored_boolean("cluster-remove-delay", ""),
    ignored_boolean("cluster-sync-interval", ""),
    ignored_boolean("config", ""),
    ignored_boolean("force", ""),
    ignored_boolean("max-result-buffer", ""),
    ignored_boolean("max-retry-attempts", ""),
    ignored_boolean("peer-heartbeat-interval", ""),
    ignored_boolean("peer-election-timeout", ""),
    ignored_boolean("retry-interval", ""),
    ignored_boolean("snapshot", ""),
    ignored_boolean("v", ""),
    ignored_boolean("vv", ""),
    ignored_boolean("test.coverprofile", ""),
    ignored_boolean("test.outputdir", ""),
};

}  // namespace

std::span<const AbsentFlag> absent_flags() { return absent_rows; }

bool AbsentSetting::asks_for_nothing() const {
  if (value.empty() || value == flag->idle) return true;
  constexpr std::array<std::string_view, 5> no = {"0", "f", "F", "FALSE", "False"};
  constexpr std::array<std::string_view, 5> yes = {"1", "t", "T", "TRUE", "True"};
  const auto& same = flag->idle == "true" ? yes : no;
  const bool is_set = flag->is_boolean && !flag->idle.empty();
  return is_set && std::ranges::contains(same, value);
}

}  // namespace metastore::cli
