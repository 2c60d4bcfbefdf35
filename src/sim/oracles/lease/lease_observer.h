// Tells the oracles of leases (lease/expires-on-time) what one member applies, renews and proposes. A leader must count
// each lease down as its LeaseClock does.
#ifndef METASTORE_SIM_ORACLES_LEASE_LEASE_OBSERVER_H_
#define METASTORE_SIM_ORACLES_LEASE_LEASE_OBSERVER_H_

#include <cstdint>

#include "sim/oracles/auth/access.h"
#include "sim/oracles/lease/countdown.h"
#include "sim/oracles/subject.h"

namespace metastore::sim {

class LeaseObserver {
 public:
  LeaseObserver(const Subject& subject, LeaseLog& lease_log, const AccessOracle& access)
      : subject_(subject), lease_log_(lease_log), access_(access), countdown_(lease_log, Config()) {}

  void on_booted();
  void on_input(const Input& input) { countdown_.on_input(input); }
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

 private:
  /// Tells the history that a new leader may have renewed all leases.
  void tell_of_leadership(const ReplicaStatus& status);
  /// Adds what the log says about leases to the shared LeaseLog, as soon as one member has applied it.
  void tell_of_leases(LogIndex applied);
  /// Tells the history of the grants that this member has applied as a leader.
  void tell_of_countdowns(const ReplicaStatus& status);

  const Subject& subject_;
  LeaseLog& lease_log_;
  const AccessOracle& access_;
  Countdown countdown_;
  std::size_t facts_told_ = 0;
  Term led_term_;                       ///< The latest term that this run of the member led.
  Term lease_term_;                     ///< The last term in which it began to count leases down.
  std::uint64_t leases_inherited_ = 0;  ///< In former runs of the member, as the next.
  std::uint64_t leases_inherited_in_part_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LEASE_LEASE_OBSERVER_H_
