// Turns flags into a configuration: it fills in defaults that depend on other flags and checks all values
// (etcd: Flags). Each mistake gets a sentence that says what to change. Nothing here looks at the machine: opening a
// port or a directory fails later, where it is used.
#ifndef METASTORE_SERVER_CONFIGURATION_H_
#define METASTORE_SERVER_CONFIGURATION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/limits.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/base/urls.h"
#include "core/replica/maintenance/auto_compaction.h"
#include "server/auth_flags.h"
#include "server/discovery_flags.h"
#include "server/flags.h"
#include "server/log_flags.h"
#include "server/tls_flags.h"
#include "server/tuning_flags.h"

namespace metastore::server {

/// A member of a new cluster.
struct InitialMember {
  std::string name;
  std::vector<std::string> peer_urls;  ///< Sorted.
  bool operator==(const InitialMember&) const = default;
};

struct Configuration {
  std::string name;
  std::string data_dir;
  std::string wal_dir;    ///< Empty: the log is in data_dir.
  std::string trace_dir;  ///< Empty: the trace is in data_dir.
  std::uint64_t trace_bytes = 0;
  std::vector<Url> listen_peer_urls;
  std::vector<Url> listen_client_urls;
  std::vector<Url> listen_client_http_urls;
  std::vector<Url> listen_metrics_urls;
  std::vector<std::string> advertise_client_urls;
  TlsPlan client_tls;
  TlsPlan peer_tls;
  AuthPlan auth;
  std::uint64_t self_signed_years = 1;
  // From the bootstrap flags. Only the first start uses them; once there is data they are ignored, mistakes included.
  std::vector<std::string> advertise_peer_urls;  ///< Sorted.
  std::vector<InitialMember> initial_cluster;    ///< Sorted by name.
  DiscoveryPlan discovery;                       ///< If it is wanted, its result replaces initial_cluster.
  std::string cluster_token;
  bool starts_new_cluster = true;
  bool has_bootstrap_flags = false;
  std::string bootstrap_mistake;  ///< A sentence that says what to change. If it is empty, initial_cluster has `name`.
  bool forces_new_cluster = false;  ///< --force-new-cluster; it needs data.
  Duration heartbeat_interval;
  Duration election_timeout;
  bool pre_vote = true;
  bool strict_reconfig_check = true;
  std::uint64_t max_learners = 1;
  Duration keepalive_min_time;
  Duration keepalive_interval;
  Duration keepalive_timeout;
  Duration watch_progress_interval;
  Duration checkpoint_interval;
  Retention retention;
  bool keeps_state = true;       ///< False: nothing is written, and a restart begins empty (--engine=memory).
  std::int64_t quota_bytes = 0;  ///< Negative: none.
  Limits limits;
  bool has_extensive_metrics = false;
  bool reuses_port = false;
  bool locks_memory = false;
  bool syncs = true;
  bool serves_json = true;
  std::vector<std::string> allowed_origins;
  std::vector<std::string> allowed_hosts;
  Tuning tuning;
  LogPlan log;
  std::vector<std::string> warnings;  ///< To be logged.
};

Result<Configuration, Exit> configure(const Flags& flags);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_CONFIGURATION_H_
