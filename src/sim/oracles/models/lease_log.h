// What the log says about leases: grants, checkpoints and revocations. The oracles of leases derive their bounds from
// it.
#ifndef METASTORE_SIM_ORACLES_MODELS_LEASE_LOG_H_
#define METASTORE_SIM_ORACLES_MODELS_LEASE_LOG_H_

#include <cstdint>
#include <vector>

#include "core/base/tagged.h"

namespace metastore::sim {

/// What one log entry says about a lease.
struct LeaseFact {
  enum class Kind : std::uint8_t { granted, noted, revoked };
  LogIndex index;
  LeaseId lease;
  Kind kind = Kind::granted;
  std::int64_t seconds = 0;  ///< The time granted or remaining. In a note, 0 means the full time.
};

/// The facts of the whole log, in log order. All members share it.
struct LeaseLog {
  std::vector<LeaseFact> facts;
  LogIndex applied;  ///< Facts are complete up to this index, the highest that any member has applied.

  /// etcd's files keep no remaining times, so a conversion gives each lease its full time again.
  void on_converted() {
    for (LeaseFact& fact : facts) {
      if (fact.kind == LeaseFact::Kind::noted) fact.seconds = 0;
    }
  }
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_LEASE_LOG_H_
