// Tells the checkers of leases (O6) what one member applies, renews and proposes. A leader must count each lease down
// as its LeaseClock does.
#ifndef METASTORE_SIM_JUDGING_LEASE_JUDGE_H_
#define METASTORE_SIM_JUDGING_LEASE_JUDGE_H_

#include <cstdint>
#include <set>

#include "sim/checkers/lease_clocks.h"
#include "sim/judge.h"
#include "sim/judging/subject.h"

namespace metastore::sim {

class LeaseJudge {
 public:
  LeaseJudge(const Subject& subject, Judge& judge)
      : subject_(subject), judge_(judge), lease_clock_(judge.lease_log(), Duration(), Duration()) {}

  void on_booted(const MemberSettings& settings);
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

 private:
  bool counts_leases(const ReplicaStatus& status) const;
  /// Tells the history that a new leader may have renewed all leases.
  void tell_of_leadership(const ReplicaStatus& status);
  /// Adds what the log says about leases to the shared LeaseLog, as soon as one member has applied it.
  void tell_of_leases(LogIndex applied);

  const Subject& subject_;
  Judge& judge_;
  LeaseClock lease_clock_;
  Term led_term_;                       ///< The latest term that this run of the member led.
  Term lease_term_;                     ///< The last term in which it began to count leases down.
  std::set<RequestId> keep_alives_;     ///< Open keep-alive streams.
  std::uint64_t leases_inherited_ = 0;  ///< In former runs of the member, as the next.
  std::uint64_t leases_inherited_in_part_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_JUDGING_LEASE_JUDGE_H_
