// The flags that tune a member's work, with etcd's checks: feature gates, corruption checks, pauses and thresholds.
// Members of one cluster may differ in them.
#ifndef METASTORE_SERVER_TUNING_FLAGS_H_
#define METASTORE_SERVER_TUNING_FLAGS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "server/feature_gates.h"

namespace metastore::server {

struct Flags;

/// By default, everything is off.
struct Tuning {
  FeatureGates gates;
  bool advances_first_election = false;
  Duration compaction_pause;
  std::uint64_t checkpoint_records = 0;
  Duration corruption_check_interval;
  Duration compaction_check_interval;
  std::uint64_t defragment_bytes_min = 0;  ///< The start defragments if that frees so much. 0: never.
  Duration slow_apply = Duration::max();
  Duration slow_request = Duration::max();
  std::string local_address;  ///< Where connections to peers start. Empty: the system chooses.
};

/// Adds to `warnings` what has no effect. Errors: a sentence that says what to change.
Result<Tuning, std::string> tuning_of(const Flags& flags, std::vector<std::string>& warnings);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TUNING_FLAGS_H_
