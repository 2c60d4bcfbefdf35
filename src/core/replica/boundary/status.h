// What a replica reports about itself. The values are copies, and do not follow later steps.
#ifndef METASTORE_CORE_REPLICA_BOUNDARY_STATUS_H_
#define METASTORE_CORE_REPLICA_BOUNDARY_STATUS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "core/kv/alarms.h"

namespace metastore {

/// The state of a replica, for health checks, logs and tests.
struct ReplicaStatus {
  MemberId leader;  ///< 0 if none is known.
  bool is_leader = false;
  bool is_learner = false;
  Term term;
  LogIndex commit_index;
  LogIndex applied_index;
  Revision revision;
  std::uint64_t size_in_use_bytes = 0;
  std::uint64_t size_bytes = 0;
  std::int64_t quota_bytes = 0;   ///< Negative: no quota.
  std::vector<kv::Alarm> alarms;  ///< Of all members.
  std::string cluster_version;    ///< Empty until the leader has set it.
  bool is_published = false;      ///< This member's name and client URLs are in the member table.
  bool is_idle = true;            ///< No request waits for its reply, and no backup is under way.
  bool is_handing_over = false;   ///< This member leads and is transferring leadership.
  bool is_removed = false;
  bool differs = false;  ///< Its state differs from that of its peers, so it serves no keys.
};

/// The numbers are those of grpc.health.v1.
enum class HealthStatus : std::uint8_t { serving = 1, not_serving = 2, service_unknown = 3 };

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_BOUNDARY_STATUS_H_
