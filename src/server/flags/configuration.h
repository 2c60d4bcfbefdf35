// Turns flags into a configuration: it fills in defaults that depend on other flags and checks all values
// (etcd: Flags). Each mistake gets a sentence that says what to change. Nothing here looks at the machine: opening a
// port or a directory fails later, where it is used.
#ifndef METASTORE_SERVER_FLAGS_CONFIGURATION_H_
#define METASTORE_SERVER_FLAGS_CONFIGURATION_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/urls.h"
#include "server/flags/auth_flags.h"
#include "server/flags/default_urls.h"
#include "server/flags/discovery_flags.h"
#include "server/flags/flags.h"
#include "server/flags/log_flags.h"
#include "server/flags/member_options.h"
#include "server/flags/tls_flags.h"

namespace metastore::server {

/// A member of a new cluster.
struct InitialMember {
  std::string name;
  std::vector<std::string> peer_urls;  ///< Sorted.
  bool operator==(const InitialMember&) const = default;
};

struct Configuration {
  /// Without the cluster and the addresses. A flag of the core is read straight into `member.config`.
  MemberOptions member;
  std::string data_dir;
  std::string wal_dir;    ///< Empty: the log is in data_dir.
  std::string trace_dir;  ///< Empty: the trace is in data_dir.
  std::uint64_t trace_bytes = 0;
  bool trace_follows_disk = false;  ///< --trace-size was not given.
  Duration trace_retention;         ///< 0: no limit.
  std::vector<Url> listen_peer_urls;
  std::vector<Url> listen_client_urls;
  std::vector<Url> listen_client_http_urls;
  std::vector<Url> listen_metrics_urls;
  TlsPlan client_tls;
  TlsPlan peer_tls;
  AuthPlan auth;
  std::uint64_t self_signed_years = 1;
  std::vector<std::string> advertise_peer_urls;  ///< Sorted.
  // From the bootstrap flags. Only the first start uses them; once there is data they are ignored, mistakes included.
  std::vector<InitialMember> initial_cluster;  ///< Sorted by name.
  DiscoveryPlan discovery;                     ///< If it is wanted, its result replaces initial_cluster.
  std::string cluster_token;
  bool starts_new_cluster = true;
  bool has_bootstrap_flags = false;
  std::string new_cluster_mistake;  ///< A sentence that refuses only a start that would create a new cluster.
  std::string bootstrap_mistake;  ///< A sentence that says what to change. If it is empty, initial_cluster has `name`.
  bool keeps_state = true;        ///< False: nothing is written, and a restart begins empty (--engine=memory).
  bool reuses_port = false;
  bool locks_memory = false;
  bool syncs = true;
  bool discards_v2_keys = false;
  LogPlan log;
  std::vector<std::string> warnings;  ///< To be logged.
};

/// `memory_bytes`: of the control group or the machine.
Result<Configuration, Exit> configure(const Flags& flags, std::uint64_t memory_bytes = Limits().memory_bytes_max,
                                      DefaultHost default_host = nullptr);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_CONFIGURATION_H_
