// Draws the clients' requests by the plan's mix, over few keys, so that clients compete for them. Every value is
// written only once, so that an oracle can tell which write produced it.
#ifndef METASTORE_SIM_CLIENTS_WORKLOAD_H_
#define METASTORE_SIM_CLIENTS_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "core/base/prng.h"
#include "sim/clients/traffic.h"
#include "sim/history/history.h"
#include "sim/plan/plan.h"

namespace metastore::sim {

/// A revision that no run reaches. A request for it is always one for the future, whatever writes remain unseen.
inline constexpr std::int64_t far_future = 1'000'000'000;
/// The time to live of leases that outlive every run.
inline constexpr std::int64_t long_ttl_seconds = 10'000'000;

class Workload {
 public:
  Workload(const Plan& plan, const History& history)
      : plan_(plan),
        history_(history),
        prng_(plan.seed, "workload"),
        rarities_(plan.seed, "workload rarities"),
        whole_hashes_(plan.seed, "whole hashes"),
        traffic_(plan, history) {}

  Request draw(Instant now);
  /// Remembers what was seen, so that later transactions can compare with it.
  void learn(const Operation& operation);
  const Traffic& traffic() const { return traffic_; }

 private:
  std::string draw_key();
  std::string draw_new_key(std::set<std::string>& used);
  std::string draw_value();
  KeyRange draw_range();
  Get draw_get(bool is_list);
  Comparison draw_comparison();
  TxnOp draw_txn_op(std::set<std::string>& used, bool may_write, bool may_nest);
  Txn draw_txn();
  /// Stores many values again, by ignore_value.
  Txn draw_rewrite();
  Compact draw_compact();
  Request draw_malformed();
  Grant draw_grant();
  /// The id of a recent, an old or an unknown lease; 0 if none was asked for.
  std::int64_t draw_lease();
  Put draw_put(std::string key);
  void keep_some(Put& put);
  HashKv draw_hash();
  Request make_room();

  const Plan& plan_;
  const History& history_;
  Prng prng_;
  Prng rarities_;  ///< For options that few requests use.
  Prng whole_hashes_;
  Prng rewrites_{plan_.seed, "rewrites"};
  std::uint64_t values_ = 0;
  std::int64_t leases_asked_ = 0;
  std::int64_t compacted_ = 0;  ///< The revision that was asked for last.
  std::int64_t hashed_ = 0;
  std::uint64_t hashes_left_ = 0;       ///< Requests for the hash of that revision that are still to be sent.
  std::uint64_t room_steps_ = 0;        ///< Steps left until there is space again.
  std::deque<std::uint64_t> alarming_;  ///< Members that have reported that they are out of space.
  Traffic traffic_;
  std::int64_t lease_of_txn_ = 0;  ///< The only lease that its puts may name.
  std::map<std::string, KeyValue, std::less<>> seen_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_WORKLOAD_H_
