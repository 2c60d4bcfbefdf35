// Tells the checkers of leases (O6) what one member applies, renews and proposes. A leader must count each lease down
// as its LeaseClock does.
#ifndef METASTORE_SIM_JUDGING_LEASE_JUDGE_H_
#define METASTORE_SIM_JUDGING_LEASE_JUDGE_H_

#include <cstdint>

#include "sim/judge.h"
#include "sim/judging/countdown.h"
#include "sim/judging/subject.h"

namespace metastore::sim {

class LeaseJudge {
 public:
  LeaseJudge(const Subject& subject, Judge& judge)
      : subject_(subject), judge_(judge), countdown_(judge.lease_log(), Config()) {}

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
  Judge& judge_;
  Countdown countdown_;
  std::size_t facts_told_ = 0;
  Term led_term_;                       ///< The latest term that this run of the member led.
  Term lease_term_;                     ///< The last term in which it began to count leases down.
  std::uint64_t leases_inherited_ = 0;  ///< In former runs of the member, as the next.
  std::uint64_t leases_inherited_in_part_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_JUDGING_LEASE_JUDGE_H_
