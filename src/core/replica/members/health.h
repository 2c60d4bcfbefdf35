// Keeps clients and leadership away from a member that is half alive. Raft does not notice such a member, because it
// still responds to heartbeats. So members exchange a HealthReport twice a second, and three rules follow:
//
// 1. A leader that cannot replicate steps down, if the other voters could form a quorum without it.
// 2. A member that cannot serve sends its clients away, while a peer does serve. Some clients know no other member, so
//    their streams stay open for as long as they work.
// 3. A leader hands over to a voter that reaches more voters than it does.
//
// A rule acts only when its evidence has held for five election timeouts, and only if there is a better place. No
// rule affects safety: the first and the third begin ordinary elections. Each election prolongs all leases, so a member
// that has caused one backs off. Meanwhile it causes no other, and is not chosen. tests/model/handover.m shows when
// leadership comes to rest. The reports also rate each peer, for every choice of a successor (raft/handover.h).
#ifndef METASTORE_CORE_REPLICA_MEMBERS_HEALTH_H_
#define METASTORE_CORE_REPLICA_MEMBERS_HEALTH_H_

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/boundary/input.h"
#include "core/replica/members/publication.h"
#include "core/replica/members/replacements.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class Health {
 public:
  Health(ReplicaState& state, Calls& calls, const Reconfiguration& changes, const Publication& publication,
         const Replacements& replacements)
      : state_(state), calls_(calls), changes_(changes), publication_(publication), replacements_(replacements) {}

  /// Applies the rules for leaders.
  void on_report(Instant now, PeerReported event);
  void on_link(const LinkChanged& event) { links_[event.peer] = event; }
  void on_scrub(const ScrubEnded& event) { has_finding_ = event.has_finding; }
  void on_new_host();
  void on_read_confirmed() { read_waits_since_ = Instant::never(); }
  void on_log_written(Instant now) { synced_at_ = now; }
  /// A client's write of so many bytes is proposed, or applied.
  void on_proposed(Instant now, Waiting::Key key, std::uint64_t bytes) {
    if (left_out_at_ && !large_write_ && bytes > small_packet_bytes) large_write_ = {key, now};
  }
  void on_applied(Waiting::Key key) {
    if (large_write_ && large_write_->first == key) large_write_.reset();
  }
  /// The peer's process has probably exited. Forgets its history, so that its restart does not count as sickness.
  void on_unreachable(MemberId peer) { histories_.erase(peer); }
  void on_stopping() { is_stopping_ = true; }
  /// Applies the rule for clients and reports, at the end of a turn.
  void run(Instant now, Effects& effects);

  bool sends_clients_away() const { return is_away_; }
  /// Whether a ReadIndex round must show that reads work again, because the clients have given theirs up.
  bool needs_read() const { return read_waits_since_ != Instant::never() && !is_reading(); }
  /// Whether peers report, and none of them reaches `member`.
  bool is_reported_down(Instant now, MemberId member) const;
  void on_replaced() {}
  /// Never: heartbeats and election timeouts bring enough turns.
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  struct Reporter {
    HealthReport report;
    Instant at;
    Instant blocked_since = Instant::never();
    // What a leader knew at that report.
    Term term;
    LogIndex commit;
    Instant better_since = Instant::never();
    METASTORE_FIELDS(report, at, blocked_since, term, commit, better_since);
  };
  /// Of a peer that has served.
  struct History {
    Instant troubled_since = Instant::never();
    Instant recovers_at;
    METASTORE_FIELDS(troubled_since, recovers_at);
  };
  using Followers = std::vector<raft::PeerStatus>;

  /// An election timeout, but no less than the time of two reports.
  Duration timeout() const { return std::max(state_.config.election_timeout, Duration::seconds(1)); }
  bool has_lasted(Instant now, Instant since) const { return since <= now - timeout() * 5; }
  bool is_fresh(Instant now, Instant at) const { return now < at + timeout() * 2; }
  bool has_report(Instant now, MemberId peer) const;
  bool is_reading() const { return calls_.reads.has_gathered() || calls_.reads.confirmed() < calls_.reads.begun(); }

  /// A quorum of `first` and some of `others` that exchange large packets with each other. Empty if there is none.
  std::vector<MemberId> probed_quorum(Instant now, MemberId first, const std::vector<MemberId>& others) const;
  /// Since when the link to the leader loses large packets, if the leader's quorum exchanges them.
  Instant left_out_since(Instant now) const;
  /// The voters that `peer` reaches and this leader does not. Empty if the reverse is true for any voter.
  std::vector<MemberId> gained_by(Instant now, MemberId peer, const Followers& followers) const;

  void report(Instant now, Effects& effects);

  // The three rules.
  bool try_step_down(Instant now, const Followers& followers);
  void direct_clients(Instant now, Effects& effects);
  void try_hand_over(Instant now, const Followers& followers);

  /// Closes the streams that no longer work, while clients are sent away.
  void end_failed_streams(Instant now, Effects& effects);
  void rate(Instant now, const PeerReported& event, bool keeps_up);

  bool may_choose(Instant now, MemberId peer) const {
    return peers_.at(peer).report.can_lead && now >= backs_off_until_;
  }
  void back_off(Instant now);
  void track_leadership(Instant now);
  void track_service(Instant now);
  void track_lost_writes(Instant now);
  /// Under load a member always lags a little, so it needs only what a peer reported two election timeouts ago.
  bool has_caught_up() const { return peers_applied_.empty() || applied_ >= peers_applied_.front().second; }
  bool is_behind() const { return serving_ && applied_ < serving_->report.applied; }
  /// Logs the faults that no rule can avoid.
  void warn(Instant now, Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  const Reconfiguration& changes_;
  const Publication& publication_;
  const Replacements& replacements_;
  std::map<MemberId, Reporter> peers_;
  std::map<MemberId, History> histories_;
  std::map<MemberId, LinkChanged> links_;
  std::optional<HealthReports> reported_;
  Instant reports_at_;
  bool has_finding_ = false;
  bool is_stopping_ = false;
  Instant probed_until_;  ///< Links are probed, so a leader may step down on the word of this member.
  Instant synced_at_;

  std::optional<PeerReported> serving_;  ///< The last report of a peer that serves, until it expires.
  /// Since then a peer serves, and this member is ready.
  Instant served_since_ = Instant::never();
  std::deque<std::pair<Instant, LogIndex>> peers_applied_;  ///< From the recent reports of peers that serve.
  LogIndex applied_;
  Instant stuck_since_ = Instant::never();
  Instant read_waits_since_ = Instant::never();
  Instant leaderless_since_ = Instant::never();
  std::optional<Instant> left_out_at_;  ///< When the link to the leader was last seen to lose large packets.
  std::optional<std::pair<Waiting::Key, Instant>> large_write_;  ///< Proposed after such a loss, and not applied.
  bool loses_writes_ = false;                                    ///< The link has repeatedly lost large writes.
  bool is_away_ = false;
  bool is_stale_ = false;
  Instant checks_streams_at_;

  Term led_;  ///< In the last turn, or 0.
  Instant leads_since_ = Instant::never();
  LogIndex commit_;
  Instant uncommitted_since_ = Instant::never();
  Instant declines_until_;
  Instant backs_off_until_;
  Duration back_off_;

  bool has_warned_of_disk_ = false;
  bool has_warned_of_staying_ = false;
  METASTORE_FIELDS(peers_, is_stopping_, serving_, served_since_, applied_, stuck_since_, read_waits_since_,
                   leaderless_since_, is_away_, led_, leads_since_, commit_, uncommitted_since_, declines_until_,
                   backs_off_until_, back_off_, has_warned_of_disk_, has_warned_of_staying_, histories_, probed_until_,
                   synced_at_, peers_applied_, left_out_at_, large_write_, loses_writes_, is_stale_, checks_streams_at_,
                   links_, reported_, reports_at_, has_finding_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_HEALTH_H_
