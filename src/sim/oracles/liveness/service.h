// liveness/quorum-serves during a run: bounds the time without a leader. A quorum of healthy voters that reach each
// other has a leader that commits entries of its own term. If the leader's process ends, or it is removed or hands
// over, the others notice at once, and the next leader serves within a few heartbeats. If the leader is silent, that
// takes election timeouts. A fault may delay an election, so each fault restarts the longer timeout (on_fault), and the
// members' states are checked before a violation is reported. ServiceTerms explains why the two timeouts
// suffice.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_SERVICE_H_
#define METASTORE_SIM_ORACLES_LIVENESS_SERVICE_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Upper bounds that follow from a run's settings, by the clock of the simulation.
struct ServiceTerms {
  Duration heartbeat;
  Duration election_timeout;
  Duration notice_max;  ///< Until the peer notices that a connection broke.
  Duration way_max;     ///< A small message to another member, behind one write in progress.
  Duration queue_max;   ///< Until all messages that were queued for a peer are sent.
  Duration disk_max;    ///< A log write, behind one in progress.

  /// One round of pre-votes and one of votes; the candidate and the voters write the vote to disk.
  Duration election() const { return queue_max + way_max * 4 + disk_max * 2; }
  /// A follower whose connection to the leader breaks forgets the leader, and starts an election one to two heartbeats
  /// later. By then all others have noticed, so none refuses its vote because it still has a leader. The target of a
  /// leader transfer campaigns at once; the leader repeats that request with each heartbeat.
  Duration announced() const { return notice_max + heartbeat * 2 + election(); }
  bool is_noticed_by_all() const { return notice_max < heartbeat; }
  /// Voters refuse until the last message of the old leader is an election timeout old. A candidate tries again after
  /// at most 1.2 election timeouts. The one with the longest log is refused at most once more: if others are in a later
  /// term, which it learns from the refusal.
  /// With slow disks, it waits for its own vote, and then up to four times as long.
  Duration silent() const {
    return way_max + election_timeout + std::max(election_timeout * 6 / 5, disk_max * 3) * 2 + election();
  }
  /// An entry is sent to a follower, or sent again with the next heartbeat, written there and acknowledged. A transfer
  /// target that then has all entries is elected.
  Duration catch_up() const { return heartbeat + way_max * 2 + disk_max + election(); }
  /// The bound of liveness/prompt-responses: a call is forwarded behind all queued messages, confirmed or written by a
  /// quorum, and answered. No timer is part of it. The constant covers tasks that lag.
  Duration response() const { return queue_max + way_max * 8 + disk_max * 3 + Duration::milliseconds(10); }
  /// After a fault, the timers that repeat lost messages have done their work within this time.
  Duration recovery() const { return election_timeout * 2 + election(); }
};

/// The state of a running member, as the simulator sees it.
struct RunningMember {
  MemberId id;
  bool serves = false;                ///< It leads, accepts proposals, and has committed an entry of its term.
  bool is_able = true;                ///< No stalled disk, snapshot, lagging successor or new connection delays it.
  MemberId leader = {};               ///< The leader that it follows; 0: none.
  bool is_connected_to_leader = {};   ///< It notices at once when the leader's process ends.
  MemberId hands_over_to = {};        ///< The target of its leader transfer; 0: none.
  bool may_lead = true;               ///< False if its state differs from that of its peers.
  std::vector<MemberId> voters = {};  ///< The voters according to its log, sorted.
  std::set<MemberId> speaks_to = {};  ///< Members that its messages reach.
  LogIndex applied_index = {};
  LogIndex last_index = {};
  // For liveness/prompt-responses.
  bool is_settled =
      true;  ///< Its data is not in doubt, its memory is not full, and the oracles know its link's faults.
  std::set<MemberId> followers = {};  ///< The members to which it sends its log.
  bool probes = false;                ///< It may wait for the next heartbeat to find a follower's last entry.
  Instant busy_at = {};               ///< See PromptnessObserver::busy_at().
  Instant engine_busy_at = {};
};

class ServiceOracle {
 public:
  explicit ServiceOracle(const ServiceTerms& terms) : terms_(terms) {}

  /// The cluster may have lost its leader: a member stopped or paused, connections were cut, a leader stepped down.
  void on_fault(Instant now);
  void on_started(Instant now, MemberId member);
  void on_stopped(MemberId member) { running_.erase(member); }
  /// An event that delays an election and does not disturb a leader: a refused vote, a slow disk, a change of members.
  void on_delay(Instant now);
  /// A stalled disk has finished a vote after so long. Its member gives the others up to four times as long.
  void on_slow_vote(Instant now, Duration took) {
    votes_awaited_until_ = std::max(votes_awaited_until_, now + std::min(took, terms_.election_timeout * 2) * 4);
  }
  /// A delay, too: a power cut swallows the end of connections that an ended process has just closed.
  void on_power_cut(Instant now);
  /// A connection to `peer` was made or lost. That is a delay, unless it was lost because the peer stopped.
  void on_connection(Instant now, MemberId peer);
  /// A member has begun to follow `leader`. A dead leader's last message can arrive after its connections broke. The
  /// follower then waits for an election timeout.
  void on_followed(Instant now, MemberId leader);
  /// Messages between members were lost, late or repeated. That is a delay, too.
  void on_message_fault(Instant now);
  /// A serving leader hands over, was removed, or its process ended.
  void on_leader_leaving(Instant now, MemberId leader);
  /// A leader that does not serve yet, or hands over, has replicated more of its log to a follower.
  void on_catching_up(Instant now);
  void on_serving(Instant now);
  /// A leader steps down because its quorum is silent. Unless a fault explains that, members have lost the messages.
  void on_silence(Instant now, MemberId leader);

  /// When to call check() next. never(): there is a leader, or none is required, until one of the events above.
  Instant due() const { return std::min(look_at_, deadline_); }
  std::optional<Violation> check(Instant now, const std::vector<RunningMember>& running);

  /// The time of the last fault or delay.
  Instant disturbed_at() const { return disturbed_at_; }
  /// The part of raft/no-needless-election that needs all members. Call it before check().
  std::optional<Violation> check_silence(Instant now, const std::vector<RunningMember>& running);

  /// Leaders that left and had a successor within a few heartbeats.
  std::uint64_t announced() const { return announced_; }
  /// Other faults after which there was a leader.
  std::uint64_t silent() const { return silent_; }

 private:
  enum class Service : std::uint8_t { there, missing, not_owed, unclear };
  struct View {
    Service service = Service::not_owed;
    std::vector<const RunningMember*> quorum;  ///< Voters that reach each other and no other voter.
  };

  static View look(const std::vector<RunningMember>& running);
  /// Whether the members notice at once that `leader` leaves, and can elect the next one.
  bool is_announced(Instant now, MemberId leader, std::vector<RunningMember> running) const;

  const ServiceTerms terms_;
  std::set<MemberId> running_;
  Instant deadline_ =
      Instant::never();                 ///< There must be a leader by then; never(): there is one, or none is required.
  Instant look_at_ = Instant::never();  ///< An earlier check, which reports no violation.
  Instant last_fault_;
  Instant disturbed_at_;
  Instant votes_awaited_until_;
  std::optional<Instant> last_message_fault_;
  std::optional<MemberId> leaving_;   ///< A leader that has just left.
  std::optional<MemberId> deserted_;  ///< A leader that has just stepped down for silence, long after the last fault.
  bool is_announced_ = false;
  std::uint64_t announced_ = 0;
  std::uint64_t silent_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_SERVICE_H_
