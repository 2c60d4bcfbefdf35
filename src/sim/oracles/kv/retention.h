// Checks automatic compaction: a leader that compacts without a request must keep every revision that was the newest
// within the retention period, and a configured number of the newest revisions. A revision cannot be older than the
// request that wrote it, so the ages are checked by when writes were sent.
#ifndef METASTORE_SIM_ORACLES_KV_RETENTION_H_
#define METASTORE_SIM_ORACLES_KV_RETENTION_H_

#include <cstdint>
#include <optional>

#include "core/base/time.h"
#include "sim/history/history.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

struct RetentionTerms {
  Duration period;
  std::uint64_t revisions = 0;
  std::uint32_t clock_pace_ppm = 0;  ///< How much faster a member's clock may be than the world's.
};

std::optional<Violation> check_retention(const History& history, const RetentionTerms& terms);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_RETENTION_H_
