// The oracle raft/no-needless-election. A change of leader excuses a pause of the service, so the change itself needs a
// cause. A leader steps down only for a later term, its removal, a silent quorum or a stalled disk. It transfers
// leadership only on request. A follower gives up its leader only if that is gone, silent or replaced. Silence is no
// cause that a member may make itself: a leader sends its heartbeats in time, and a follower answers them.
#ifndef METASTORE_SIM_ORACLES_RAFT_LEADERSHIP_H_
#define METASTORE_SIM_ORACLES_RAFT_LEADERSHIP_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <utility>

#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"

namespace metastore::sim {

/// What a member believes between two inputs.
struct Allegiance {
  Term term;
  MemberId leader;
  bool is_transferring = false;
  std::span<const MemberId> voters = {};  ///< Valid only during the call that gets it.
  bool differs = false;                   ///< Its state is not that of its peers, so it may give way.
};

/// Checks one run of a member. Times are by the member's clock.
class LeadershipOracle {
 public:
  struct Terms {
    MemberId self;
    Duration heartbeat;
    Duration election_timeout;
    Duration sync_min;  ///< Of every disk in the cluster.
  };

  explicit LeadershipOracle(const Terms& terms) : terms_(terms) {}

  void on_input(const Input& input, const Allegiance& before);
  /// Returns what is wrong, or "".
  std::string_view on_turn(const Effects& effects, const Allegiance& after);
  /// Whether the member has stepped down for a silent quorum since the last call.
  bool take_silence() { return std::exchange(has_left_for_silence_, false); }

 private:
  enum class Cause : std::uint8_t { none, silence, other };

  bool leads() const { return last_.leader == terms_.self; }
  /// Checks what the last input has changed.
  void see(const Allegiance& current);
  Cause cause_to_step_down(std::span<const MemberId> voters);
  /// Returns whether the message shows that the leader is replaced.
  bool hear(const Envelope& envelope);
  void check_messages(const Effects& effects, std::span<const MemberId> voters);

  const Terms terms_;
  Allegiance last_;
  Instant now_;
  Cause cause_ = Cause::none;  ///< To give up the leader at the last input.
  Instant led_since_;
  Instant leader_heard_at_;
  Instant answered_at_;
  std::map<MemberId, Instant> heard_at_;  ///< As a leader, like the next one.
  std::map<MemberId, Instant> sent_at_;
  std::deque<std::pair<LogWriteId, Instant>> unwritten_;
  std::set<RequestId> transfers_asked_;
  bool is_leaving_ = false;  ///< It stops, or its files are damaged.
  bool is_report_ = false;   ///< The last input.
  bool has_left_for_silence_ = false;
  // Of this turn.
  std::optional<raft::Resignation> owed_;  ///< The effects must have it, so that liveness/no-false-alarm checks it.
  bool may_name_successor_ = false;
  bool has_heartbeat_ = false;
  std::string_view wrong_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_LEADERSHIP_H_
