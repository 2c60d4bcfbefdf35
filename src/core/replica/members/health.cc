#include "core/replica/members/health.h"

#include <string>

#include "core/raft/quorum.h"
#include "core/replica/requests/leader_calls.h"

namespace metastore {
namespace {

/// In election timeouts.
constexpr std::int64_t back_off_min = 20;
constexpr std::int64_t back_off_max = 1'280;
/// For so long, a sickness lowers the rating of a peer.
constexpr std::int64_t recovery_time = 60;
/// Probes end soon after a single loss, and so may never show the repair.
constexpr std::int64_t loss_memory = 300;

/// Keeps in `since` when an unbroken condition began.
void track(Instant& since, bool holds, Instant now) { since = holds ? std::min(since, now) : Instant::never(); }

bool reaches(const HealthReport& report, MemberId peer) { return std::ranges::contains(report.reached, peer); }

LogField disk_field(Instant now, const raft::Raft& raft) {
  return {"disk-busy-ms", (now - std::min(now, raft.disk_busy_since())).milliseconds()};
}

std::string ids_text(const std::vector<MemberId>& members) {
  std::string text;
  for (const MemberId id : members) text += (text.empty() ? "" : ",") + raft::describe(id);
  return text;
}

}  // namespace

bool Health::has_report(Instant now, MemberId peer) const {
  return peers_.contains(peer) && is_fresh(now, peers_.at(peer).at);
}

bool Health::is_reported_down(Instant now, MemberId member) const {
  bool has_any = false;
  for (const auto& [id, peer] : peers_) {
    if (!is_fresh(now, peer.at)) continue;
    if (id == member || reaches(peer.report, member)) return false;
    has_any = true;
  }
  return has_any;
}

void Health::on_new_host() {
  links_.clear();
  reported_.reset();
  reports_at_ = Instant();
}

void Health::report(Instant now, Effects& effects) {
  if (!state_.config.avoids_sick_members || now < reports_at_) return;
  // Under load, turns are far more frequent than pings.
  reports_at_ = now + Duration::milliseconds(50);
  const raft::Raft& raft = state_.raft;
  HealthReports all{.common = {.applied = state_.applied_index}};
  HealthReport& made = all.common;
  // No read is confirmed before the leader has committed an entry of its term.
  const bool is_current = made.applied >= raft.compacted_index() && raft.mark_at(made.applied).term == raft.term();
  made.serves = publication_.serves() && !state_.differs() && !is_stopping_ && !is_away_ && !state_.is_learner() &&
                state_.has_leader() && is_current && std::min(stuck_since_, read_waits_since_) > now - timeout() * 2;
  const bool is_untested = now < probed_until_ && now >= synced_at_ + timeout() * 3;
  made.can_vote = !is_stopping_ && !is_untested && raft.disk_busy_since() > now - timeout();
  const bool is_damaged =
      replacements_.is_damaged() || state_.differs() || state_.applier->alarms().is_raised(kv::AlarmType::corrupt);
  made.can_lead = made.can_vote && !is_damaged && !has_finding_ && now >= std::max(declines_until_, backs_off_until_);
  for (const auto& [id, peer] : peers_) {
    if (is_fresh(now, peer.at) && changes_.is_connected(id, now)) made.reached.push_back(id);
  }
  for (const auto& [id, link] : links_) {
    if (link.is_blocked) all.blocked.push_back(id);
    if (link.is_probed && !link.is_blocked && has_report(now, id) && !peers_.at(id).report.is_blocked)
      made.probed.push_back(id);
  }
  if (all != reported_) effects.reports = reported_ = std::move(all);
}

void Health::on_report(Instant now, PeerReported event) {
  // A link is blocked if either end says so.
  event.report.is_blocked |= links_[event.peer].is_blocked;
  // Evidence does not span a silence, such as a pause of this process.
  std::erase_if(peers_, [&](const auto& peer) { return !is_fresh(event.at, peer.second.at); });
  if (event.report.serves) {
    if (!serving_ || !is_fresh(event.at, serving_->at)) served_since_ = now;
    serving_ = event;
    peers_applied_.emplace_back(event.at, event.report.applied);
  }
  Reporter& peer = peers_[event.peer];
  peer.report = event.report;
  peer.at = event.at;
  track(peer.blocked_since, event.report.is_blocked, now);

  raft::Raft& raft = state_.raft;
  // A hung disk shows only at a write, and no entry may arrive over a blocked link.
  if ((event.report.is_blocked || !event.report.probed.empty()) && !state_.is_leader() && publication_.serves()) {
    probed_until_ = now + timeout() * 2;
    if (now >= synced_at_ + timeout()) raft.test_disk(now, state_.raft_output);
  }
  const Followers followers = raft.peers();
  const auto follower = std::ranges::find(followers, event.peer, &raft::PeerStatus::id);
  // Under load a follower always lags a little. It must have what was committed at its previous report.
  const bool keeps_up = follower != followers.end() && peer.term == raft.term() && follower->match_index >= peer.commit;
  peer.term = raft.term();
  peer.commit = raft.commit_index();
  rate(now, event, keeps_up);
  const bool may_act =
      raft.accepts_proposals() && raft::is_voter(raft.conf_state(), event.peer) && is_fresh(now, event.at);
  const bool is_better = may_act && keeps_up && event.report.serves && !gained_by(now, event.peer, followers).empty();
  track(peer.better_since, is_better, now);
  if (may_act && !try_step_down(now, followers)) try_hand_over(now, followers);
}

void Health::rate(Instant now, const PeerReported& event, bool keeps_up) {
  const HealthReport& report = event.report;
  const bool is_well = report.serves && report.can_vote && !report.is_blocked;
  bool was_sick = false;
  if (is_well || histories_.contains(event.peer)) {
    History& history = histories_[event.peer];
    track(history.troubled_since, !is_well, now);
    // No member serves during an election, so a brief trouble does not count.
    if (history.troubled_since <= now - timeout()) history.recovers_at = now + timeout() * recovery_time;
    was_sick = now < history.recovers_at;
  }
  const std::uint8_t handicap = !report.can_vote ? 4 : !is_well ? 3 : !report.can_lead ? 2 : was_sick ? 1 : 0;
  state_.raft.rate(now, event.peer, {handicap, keeps_up && !report.is_blocked, event.at + timeout() * 2});
}

bool Health::try_step_down(Instant now, const Followers& followers) {
  raft::Raft& raft = state_.raft;
  // Evidence from before the election may count on the former leader, which may be dead.
  const auto would_vote = [&](MemberId id) {
    if (!has_report(now, id) || !changes_.is_connected(id, now)) return false;
    const Reporter& peer = peers_.at(id);
    return has_lasted(now, std::max(peer.blocked_since, leads_since_)) && peer.report.can_vote &&
           raft::is_voter(raft.conf_state(), id);
  };
  const auto quorum_for = [&](const raft::PeerStatus& candidate) {
    std::vector<MemberId> electors;
    for (const raft::PeerStatus& one : followers) {
      if (would_vote(one.id) && one.match_index <= candidate.match_index) electors.push_back(one.id);
    }
    return probed_quorum(now, candidate.id, electors);
  };
  std::vector<MemberId> candidates;
  for (const raft::PeerStatus& one : followers) {
    if (would_vote(one.id) && !one.is_snapshotted && may_choose(now, one.id) && !quorum_for(one).empty())
      candidates.push_back(one.id);
  }
  if (candidates.empty()) return false;
  const MemberId successor = raft.choose_successor(now, candidates);
  const std::vector<MemberId> quorum = quorum_for(*std::ranges::find(followers, successor, &raft::PeerStatus::id));
  left_out_at_ = now;
  loses_writes_ = true;
  ++state_.counts.step_downs;
  back_off(now);
  state_.raft_output.log_lines.push_back({LogLevel::warn,
                                          "entries do not reach a healthy quorum -> step down",
                                          {{"blocked-voters", ids_text(quorum)},
                                           {"commit-index", raft.commit_index().value()},
                                           {"last-index", raft.last_index().value()},
                                           {"back-off-ms", back_off_.milliseconds()}}});
  raft.step_down(now, successor, raft::Resignation::blocked_entries, state_.raft_output);
  return true;
}

void Health::try_hand_over(Instant now, const Followers& followers) {
  raft::Raft& raft = state_.raft;
  std::vector<MemberId> candidates;
  for (const auto& [id, peer] : peers_) {
    if (has_lasted(now, std::max(peer.better_since, leads_since_)) && is_fresh(now, peer.at) && may_choose(now, id) &&
        raft::is_voter(raft.conf_state(), id) && !gained_by(now, id, followers).empty())
      candidates.push_back(id);
  }
  if (candidates.empty()) return;
  const MemberId successor = raft.choose_successor(now, candidates);
  const std::vector<MemberId> gained = gained_by(now, successor, followers);
  ++state_.counts.handovers;
  back_off(now);
  state_.raft_output.log_lines.push_back({LogLevel::warn,
                                          "another member reaches more voters -> hand over",
                                          {{"to", raft::describe(successor)},
                                           {"unreached-voters", ids_text(gained)},
                                           {"back-off-ms", back_off_.milliseconds()}}});
  raft.transfer_leadership(now, successor, raft::Resignation::better_voter, state_.raft_output);
}

std::vector<MemberId> Health::gained_by(Instant now, MemberId peer, const Followers& followers) const {
  const HealthReport& report = peers_.at(peer).report;
  if (!reaches(report, state_.config.member)) return {};
  std::vector<MemberId> gained;
  for (const raft::PeerStatus& other : followers) {
    if (other.id == peer || !raft::is_voter(state_.raft.conf_state(), other.id)) continue;
    const bool is_reached = has_report(now, other.id) || is_fresh(now, other.heard);
    if (is_reached && !reaches(report, other.id)) return {};
    if (!is_reached && reaches(report, other.id)) gained.push_back(other.id);
  }
  return gained;
}

std::vector<MemberId> Health::probed_quorum(Instant now, MemberId first, const std::vector<MemberId>& others) const {
  std::vector<MemberId> group = {first};
  for (const MemberId id : others) {
    const auto is_in_contact = [&](MemberId other) {
      return std::ranges::contains(peers_.at(id).report.probed, other) &&
             std::ranges::contains(peers_.at(other).report.probed, id);
    };
    if (id != first && has_report(now, id) && std::ranges::all_of(group, is_in_contact)) group.push_back(id);
  }
  if (group.size() * 2 <= state_.raft.conf_state().voters.size()) group.clear();
  return group;
}

void Health::back_off(Instant now) {
  const bool was_quiet = now > backs_off_until_ + timeout() * back_off_max;
  back_off_ = std::clamp(was_quiet ? Duration() : back_off_ * 2, timeout() * back_off_min, timeout() * back_off_max);
  backs_off_until_ = now + back_off_;
}

void Health::run(Instant now, Effects& effects) {
  if (peers_.empty()) return report(now, effects);
  track_leadership(now);
  track_service(now);
  track_lost_writes(now);
  direct_clients(now, effects);
  end_failed_streams(now, effects);
  warn(now, effects);
  report(now, effects);
}

void Health::track_leadership(Instant now) {
  const raft::Raft& raft = state_.raft;
  const bool leads = state_.is_leader();
  const bool has_stepped_down = !leads && led_ != Term() && led_ == raft.term();
  if (has_stepped_down) declines_until_ = now + timeout() * back_off_min;
  led_ = leads ? raft.term() : Term();
  track(leads_since_, leads, now);
  if (!leads) {
    uncommitted_since_ = Instant::never();
    return;
  }
  const LogIndex commit = raft.commit_index();
  track(uncommitted_since_, commit == commit_ && commit < raft.last_index(), now);
  commit_ = commit;
}

void Health::track_service(Instant now) {
  if (serving_ && !is_fresh(now, serving_->at)) serving_.reset();
  if (!publication_.serves()) served_since_ = now;
  while (peers_applied_.size() > 1 && !is_fresh(now, peers_applied_[1].first)) peers_applied_.pop_front();
  const bool has_applied = applied_ != state_.applied_index;
  applied_ = state_.applied_index;
  track(stuck_since_, !has_applied && (is_behind() || applied_ < state_.raft.commit_index()), now);
  track(leaderless_since_, !state_.has_leader(), now);
  if (is_reading()) read_waits_since_ = std::min(read_waits_since_, now);
}

Instant Health::left_out_since(Instant now) const {
  const auto leader = peers_.find(state_.raft.leader());
  if (leader == peers_.end() || !leader->second.report.is_blocked || !is_fresh(now, leader->second.at))
    return Instant::never();
  const bool has_quorum = !probed_quorum(now, leader->first, state_.raft.conf_state().voters).empty();
  return has_quorum ? leader->second.blocked_since : Instant::never();
}

void Health::track_lost_writes(Instant now) {
  if (left_out_since(now) != Instant::never()) left_out_at_ = now;
  if (!left_out_at_) return;
  if (large_write_ && !is_fresh(now, large_write_->second)) loses_writes_ = true;
  const auto leader = peers_.find(state_.raft.leader());
  const bool has_passed_probe = leader != peers_.end() && !leader->second.report.is_blocked &&
                                std::ranges::contains(leader->second.report.probed, state_.config.member);
  if (!has_passed_probe && now < *left_out_at_ + timeout() * loss_memory) return;
  left_out_at_.reset();
  large_write_.reset();
  loses_writes_ = false;
}

void Health::direct_clients(Instant now, Effects& effects) {
  // After a single loss, all other calls may still work.
  const Instant blocked_since = loses_writes_ ? left_out_since(now) : Instant::never();
  const Instant sick_since = std::min({stuck_since_, read_waits_since_, leaderless_since_, blocked_since});
  if (is_away_ && (!serving_ || (has_caught_up() && state_.has_leader() && is_fresh(now, std::min(sick_since, now))))) {
    effects.send_away = is_away_ = false;
    const std::string reason = serving_ ? "it has caught up" : "no peer serves";
    effects.log_lines.push_back({LogLevel::info, "this member takes clients again", {{"reason", reason}}});
  } else if (!is_away_ && serving_ && has_lasted(now, std::max(sick_since, served_since_)) && !state_.is_learner()) {
    effects.send_away = is_away_ = true;
    ++state_.counts.send_aways;
    effects.away_cause = !state_.has_leader()          ? AwayCause::no_leader
                         : sick_since == blocked_since ? AwayCause::blocked_link
                         : sick_since == stuck_since_  ? AwayCause::stuck
                                                       : AwayCause::unconfirmed_reads;
    effects.log_lines.push_back({LogLevel::warn,
                                 "this member cannot serve; sending its clients away",
                                 {{"reason", std::string(describe(*effects.away_cause))},
                                  {"for-ms", (now - sick_since).milliseconds()},
                                  disk_field(now, state_.raft),
                                  {"applied-index", applied_.value()},
                                  {"serving-peer", raft::describe(serving_->peer)},
                                  {"peer-applied-index", serving_->report.applied.value()}}});
  }
}

void Health::end_failed_streams(Instant now, Effects& effects) {
  // The gateway ends the watches, because it spares some local ones.
  const bool is_stale = is_away_ && has_lasted(now, std::min(stuck_since_, leaderless_since_));
  if (std::exchange(is_stale_, is_stale) != is_stale) effects.stale_watches = is_stale;
  if (!is_away_ || now < checks_streams_at_) return;
  checks_streams_at_ = now + timeout() / 10;
  const Instant overdue = now - timeout() * 3;
  for (const RequestId id : leaderless_since_ <= overdue ? calls_.streams.all() : calls_.waiting.older_than(overdue)) {
    if (calls_.streams.find(id) == kv::Method::lease_keep_alive && !LeaderCalls::is_from_peer(id))
      calls_.end_stream(id, ErrorCode::stopped, effects);
  }
}

void Health::warn(Instant now, Effects& effects) {
  const raft::Raft& raft = state_.raft;
  // A follower serves on without its disk, but the cluster tolerates one failure less.
  const bool is_disk_hung = has_lasted(now, raft.disk_busy_since());
  if (is_disk_hung && !has_warned_of_disk_)
    effects.log_lines.push_back({LogLevel::warn, "the disk finishes no write", {disk_field(now, raft)}});
  has_warned_of_disk_ = is_disk_hung;

  // A leader that has a successor steps down sooner than this.
  const bool stays = uncommitted_since_ <= now - timeout() * 10;
  if (stays && !has_warned_of_staying_) {
    std::vector<MemberId> stalled;
    for (const auto& [id, peer] : peers_) {
      if (!peer.report.can_vote) stalled.push_back(id);
    }
    effects.log_lines.push_back({LogLevel::warn,
                                 "this leader commits nothing, and no other member is known to do better; staying",
                                 {{"commit-index", commit_.value()},
                                  {"last-index", raft.last_index().value()},
                                  disk_field(now, raft),
                                  {"peers-with-stalled-disks", ids_text(stalled)}}});
  }
  has_warned_of_staying_ = stays;
}

}  // namespace metastore
