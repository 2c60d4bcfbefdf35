// kv/members-agree, seen by clients: the hash of all keys at one revision, above one compaction, is the same on every
// member and at every time. A hash below the compacted revision is refused; the compacted revision itself still has
// one. The value of the hash is not checked.
#ifndef METASTORE_SIM_ORACLES_KV_HASHES_H_
#define METASTORE_SIM_ORACLES_KV_HASHES_H_

#include <cstdint>
#include <optional>

#include "sim/history/history.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

struct HashCounts {
  std::uint64_t hashes = 0;
  std::uint64_t of_several = 0;     ///< Hashes that another member had reported before.
  std::uint64_t at_compaction = 0;  ///< Hashes of the compacted revision itself.
  std::uint64_t refused = 0;        ///< Requests that were refused because the revision was compacted.
};

std::optional<Violation> check_hashes(const History& history, HashCounts& counts);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_HASHES_H_
