// The oracle liveness/no-false-alarm, as far as one run of one member shows it: each action of --avoid-sick-members
// follows five election timeouts of trouble. faults/sickness.h knows the real fault, and checks the rest.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_FALSE_ALARMS_H_
#define METASTORE_SIM_ORACLES_LIVENESS_FALSE_ALARMS_H_

#include <map>
#include <string_view>
#include <vector>

#include "core/replica/replica.h"

namespace metastore::sim {

class FalseAlarmOracle {
 public:
  explicit FalseAlarmOracle(bool may_drop_large_packets = false, bool has_undialable_member = false)
      : may_drop_large_packets_(may_drop_large_packets), has_undialable_member_(has_undialable_member) {}

  void on_input(const Input& input);
  /// Returns what is wrong, or "".
  std::string_view on_turn(const Replica& replica, const Effects& effects);

 private:
  std::string_view check_leader(const Replica& replica, bool steps_down, Duration timeout);
  /// Small writes may then make progress while all large ones fail.
  bool loses_large_messages(Duration timeout) const;

  bool may_drop_large_packets_;
  bool has_undialable_member_;
  // By the member's clock.
  Instant now_;
  Instant peer_served_at_;
  Instant applied_at_;
  Instant committed_at_;
  Instant led_at_;
  Instant followed_at_;
  Instant read_at_;
  Instant acted_at_;
  std::map<MemberId, Instant> heard_at_;
  std::map<MemberId, Instant> blocked_since_;
  std::map<MemberId, bool> is_blocked_here_;
  std::vector<MemberId> reporters_;  ///< Of this turn.
  Term answered_in_;                 ///< The term of a message of this turn that can confirm a read, or 0.
  bool awaits_read_ = false;         ///< It stays set when the clients give up, until a peer responds.
  LogIndex applied_;
  LogIndex commit_;
  Duration back_off_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_FALSE_ALARMS_H_
