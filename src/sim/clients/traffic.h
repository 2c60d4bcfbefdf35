// Imitates the requests of Kubernetes: transactions that change an object if it is unchanged since it was read, lists
// in pages at the revision of the first page, watches from there on (watcher.cc), leases on some keys, and a periodic
// compaction at the revision that was the newest one period earlier.
// Source: the storage layer of Kubernetes' apiserver (storage/etcd3), its store, its lists and its compactor.
#ifndef METASTORE_SIM_CLIENTS_TRAFFIC_H_
#define METASTORE_SIM_CLIENTS_TRAFFIC_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/base/prng.h"
#include "core/base/time.h"
#include "sim/history/history.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"

namespace metastore::sim {

struct TrafficCounts {
  std::uint64_t won = 0;    ///< Optimistic transactions whose object was unchanged.
  std::uint64_t lost = 0;   ///< Those that failed and returned the current object.
  std::uint64_t pages = 0;  ///< Pages of lists, except first pages.
  std::uint64_t compactions = 0;
};

class Traffic {
 public:
  Traffic(const Plan& plan, const History& history) : plan_(plan), history_(history), prng_(plan.seed, "traffic") {}

  Request draw(Instant now);
  void learn(const Operation& operation);
  /// The range of all objects.
  static KeyRange objects();
  /// The revision of the latest complete list; 0 if there is none.
  std::int64_t listed_revision() const { return listed_revision_; }
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  Txn draw_update(bool is_deletion);
  Txn take_compactor_turn() const;
  void learn_txn(const Operation& operation, const Txn& txn);
  void learn_list(const Operation& operation, const Get& get);
  void see(const GetReply& reply);

  const Plan& plan_;
  const History& history_;
  Prng prng_;
  std::uint64_t values_ = 0;
  /// The last seen revisions of objects. A missing entry means that the object does not exist.
  std::map<std::string, std::int64_t, std::less<>> seen_;
  std::optional<Get> next_page_;
  std::int64_t listed_revision_ = 0;
  Instant compactor_due_;
  std::int64_t compactor_version_ = 0;  ///< The version of the key that elects one compactor at a time.
  std::int64_t compactable_ = 0;        ///< The newest revision at its last turn.
  std::int64_t to_compact_ = 0;
  TrafficCounts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_TRAFFIC_H_
