// watch/no-missed-event: checks watches. A watch receives each change of its keys from its start revision on, once, in
// order, and whole revisions at a time. Progress notifications and previous values are correct. A watch that is open at
// the end has received everything. A watch is refused if and only if etcd refuses it, with the same reason. Changes are
// compared with the model, which the serializability oracle built from all replies and surveys. Source: etcd's
// guarantees (etcd: Watch).
#ifndef METASTORE_SIM_ORACLES_WATCH_WATCHES_H_
#define METASTORE_SIM_ORACLES_WATCH_WATCHES_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "sim/history/watch_session.h"
#include "sim/oracles/models/model.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

struct WatchCounts {
  std::uint64_t events = 0;
  std::uint64_t fragments = 0;
  std::uint64_t progress = 0;
  std::uint64_t compacted = 0;
  std::uint64_t refused = 0;
};

/// `compactions`: the revisions at which a compaction was requested.
std::optional<Violation> check_watches(const std::deque<WatchSession>& sessions, const Model& truth,
                                       const std::set<std::int64_t>& compactions, WatchCounts& counts);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_WATCH_WATCHES_H_
