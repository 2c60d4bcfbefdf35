// The flags that tune a member's work, with etcd's checks: feature gates, corruption checks, pauses and thresholds.
// Members of one cluster may differ in them.
#ifndef METASTORE_SERVER_FLAGS_TUNING_FLAGS_H_
#define METASTORE_SERVER_FLAGS_TUNING_FLAGS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "archive/options.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/replica/boundary/config.h"
#include "server/flags/feature_gates.h"

namespace metastore::server {

struct Flags;

/// What the replica is not told. By default, everything is off.
struct Tuning {
  FeatureGates gates;
  std::uint64_t defragment_bytes_min = 0;  ///< The start defragments if that frees so much. 0: never.
  Duration slow_apply = Duration::max();
  Duration slow_request = Duration::max();
  bool logs_all_requests = false;
  std::size_t heaviest_metrics = 0;  ///< Prefixes and clients that /metrics names.
  std::string local_address;         ///< Where connections to peers start. Empty: the system chooses.
  std::string archive_dir = {};      ///< Empty: there is no archive.
  archive::Options archive = {};
  std::optional<std::size_t> io_threads = {};  ///< Nothing: the number follows the usable cores.
};

/// Sets the replica's part in `config`, and adds to `warnings` what has no effect.
/// Errors: a sentence that says what to change.
Result<Tuning, std::string> tuning_of(const Flags& flags, Config& config, std::vector<std::string>& warnings);
/// Between the steps of a compaction.
Duration compaction_pause_of(const Flags& flags, const Limits& limits);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_TUNING_FLAGS_H_
