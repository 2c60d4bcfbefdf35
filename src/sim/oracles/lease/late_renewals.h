// lease/expires-on-time at a follower: if the leader's response to a keep-alive takes longer than an election timeout,
// or outlasts the contact with that leader, the client's TTL is shorter by the whole seconds of that wait (etcd:
// Leases).
#ifndef METASTORE_SIM_ORACLES_LEASE_LATE_RENEWALS_H_
#define METASTORE_SIM_ORACLES_LEASE_LATE_RENEWALS_H_

#include <map>
#include <set>
#include <utility>

#include "sim/oracles/subject.h"

namespace metastore::sim {

class LateRenewalOracle {
 public:
  explicit LateRenewalOracle(const Subject& subject) : subject_(subject) {}

  void on_booted() { run_ = {}; }
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

 private:
  struct Run {
    std::map<std::uint64_t, Instant> asked_at;                     ///< By the id of the call to the leader.
    std::multiset<std::pair<std::int64_t, std::int64_t>> allowed;  ///< A lease and a TTL for each of its responses.
    Instant last_turn;
    MemberId leader;
    std::uint64_t asked_of_lost_leader = 0;  ///< The newest such call.
    bool has_led = false;                    ///< Then it may still hold responses of its own.
  };

  const Subject& subject_;
  Run run_;
  std::uint64_t late_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LEASE_LATE_RENEWALS_H_
