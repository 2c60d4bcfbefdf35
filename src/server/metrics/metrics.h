// The page of /metrics: every metric of etcd that has a meaning here, under etcd's name, type and labels. The values
// are what the parts of the member have counted. Metrics without a value here are left out, and listed with their
// reasons in tests/integration/metrics_absent.txt.
#ifndef METASTORE_SERVER_METRICS_METRICS_H_
#define METASTORE_SERVER_METRICS_METRICS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "api/gateway.h"
#include "archive/archiver.h"
#include "core/base/time.h"
#include "core/host/port/process.h"
#include "core/host/turn_times.h"
#include "core/replica/replica.h"
#include "net/peer/peer_link.h"
#include "server/flags/feature_gates.h"
#include "server/flags/member_options.h"
#include "server/logging/limit_log.h"
#include "storage/checkpointer.h"
#include "storage/log_store.h"
#include "storage/scrub.h"

namespace metastore::server {

/// Where the numbers come from. The metrics of a null source are left out.
struct MetricsSources {
  MemberId member;
  const Replica& replica;
  const api::CallCounts& calls;
  const api::PageCounts& pages;
  const LimitLog& limits;
  const TurnTimes& turns;
  port::RecorderCounts recorded;
  const net::PeerLink& peers;
  const FeatureGates& gates;
  const storage::LogStore* log = nullptr;
  const storage::Checkpointer* checkpointer = nullptr;
  const storage::Scrub* scrub = nullptr;
  const archive::Archiver* archiver = nullptr;
  const port::Process* process = nullptr;
  const port::Network* client_tls = nullptr;
  const port::Network* peer_tls = nullptr;
  std::optional<WallTime> compacted_at;  ///< When the last compaction was done.
  MetricsDetail detail = MetricsDetail::basic;
};

/// gRPC's name, such as "DeadlineExceeded".
std::string_view status_name(StatusCode code);

std::string metrics_text(const MetricsSources& sources);
/// Of a process that waits for a place in its cluster.
std::string waiting_metrics_text();

}  // namespace metastore::server

#endif  // METASTORE_SERVER_METRICS_METRICS_H_
