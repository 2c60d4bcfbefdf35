#include "core/replica/members/health.h"

#include <string>
#include <utility>

#include "core/raft/quorum.h"

namespace metastore {
namespace {

/// In election timeouts.
constexpr std::int64_t back_off_min = 20;
constexpr std::int64_t back_off_max = 1'280;

/// Keeps in `since` when an unbroken condition began.
void track(Instant& since, bool holds, Instant now) { since = holds ? std::min(since, now) : Instant::never(); }

bool reaches(const HealthReport& report, MemberId peer) { return std::ranges::count(report.reached, peer) > 0; }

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

HealthReport Health::report(Instant now) const {
  const raft::Raft& raft = state_.raft;
  HealthReport made{.applied = state_.applied_index};
  // No read is confirmed before the leader has committed an entry of its term.
  const bool is_current = made.applied >= raft.compacted_index() && raft.mark_at(made.applied).term == raft.term();
  made.serves = publication_.serves() && !is_stopping_ && !is_away_ && !state_.is_learner() && state_.has_leader() &&
                is_current && std::min(stuck_since_, read_waits_since_) > now - timeout() * 2;
  made.is_stuck = uncommitted_since_ <= now - timeout() * 2;
  made.can_vote = !is_stopping_ && raft.disk_busy_since() > now - timeout();
  const bool is_damaged = replacements_.is_damaged() || state_.applier->alarms().is_raised(kv::AlarmType::corrupt);
  made.can_lead = made.can_vote && !is_damaged && now >= std::max(declines_until_, backs_off_until_);
  for (const auto& [id, peer] : peers_) {
    if (is_fresh(now, peer.at) && changes_.is_connected(id, now)) made.reached.push_back(id);
  }
  return made;
}

void Health::on_report(Instant now, const PeerReported& event) {
  // Evidence does not span a silence, such as a pause of this process.
  std::erase_if(peers_, [&](const auto& peer) { return !is_fresh(event.at, peer.second.at); });
  if (event.report.serves) {
    if (!serving_ || !is_fresh(event.at, serving_->at)) served_since_ = now;
    serving_ = event;
  }
  raft::Raft& raft = state_.raft;
  Reporter& peer = peers_[event.peer];
  const Reporter former = std::exchange(peer, {event.report, event.at, raft.term(), {}, raft.commit_index()});
  // A follower serves on without its disk, but the cluster tolerates one failure less. One peer's reports time this.
  const Instant busy_since = raft.disk_busy_since();
  if (event.peer == peers_.begin()->first && has_lasted(event.at, busy_since) && !has_lasted(former.at, busy_since))
    state_.raft_output.log_lines.push_back({LogLevel::warn, "the disk finishes no write", {disk_field(now, raft)}});
  if (!raft.accepts_proposals()) return;
  const std::vector<raft::PeerStatus> followers = raft.peers();
  const auto follower = std::ranges::find(followers, event.peer, &raft::PeerStatus::id);
  if (!raft::is_voter(raft.conf_state(), event.peer) || follower->is_snapshotted) return;
  peer.match = follower->match_index;
  if (former.term != peer.term || !is_fresh(now, event.at)) return;

  const bool lacks_entries = peer.match == former.match && peer.match < raft.last_index();
  if (lacks_entries && peer.report.can_vote && !peer.report.is_receiving)
    peer.starved_since = std::min(former.starved_since, now);
  const std::vector<MemberId> gained = gained_by(now, event.peer);
  if (peer.match >= former.commit && peer.report.serves && !gained.empty())
    peer.better_since = std::min(former.better_since, now);
  if (!peer.report.can_lead || now < backs_off_until_) return;

  std::vector<LogLine>& lines = state_.raft_output.log_lines;
  const std::vector<MemberId> starved = starved_with(now, event.peer);
  if (starved.size() * 2 > raft.conf_state().voters.size()) {
    ++state_.counts.step_downs;
    back_off(now);
    lines.push_back({LogLevel::warn,
                     "entries do not reach a healthy quorum -> step down",
                     {{"starved-voters", ids_text(starved)},
                      {"commit-index", raft.commit_index().value()},
                      {"last-index", raft.last_index().value()},
                      {"back-off-ms", back_off_.milliseconds()}}});
    raft.step_down(now, event.peer, state_.raft_output);
  } else if (has_lasted(now, peer.better_since)) {
    ++state_.counts.handovers;
    back_off(now);
    lines.push_back({LogLevel::warn,
                     "another member reaches more voters -> hand over",
                     {{"to", raft::describe(event.peer)},
                      {"unreached-voters", ids_text(gained)},
                      {"back-off-ms", back_off_.milliseconds()}}});
    raft.transfer_leadership(now, event.peer, state_.raft_output);
  }
}

std::vector<MemberId> Health::gained_by(Instant now, MemberId peer) const {
  const HealthReport& report = peers_.at(peer).report;
  if (!reaches(report, state_.config.member)) return {};
  std::vector<MemberId> gained;
  for (const raft::PeerStatus& other : state_.raft.peers()) {
    if (other.id == peer || !raft::is_voter(state_.raft.conf_state(), other.id)) continue;
    const bool is_reached = has_report(now, other.id) || is_fresh(now, other.heard);
    if (is_reached && !reaches(report, other.id)) return {};
    if (!is_reached && reaches(report, other.id)) gained.push_back(other.id);
  }
  return gained;
}

std::vector<MemberId> Health::starved_with(Instant now, MemberId first) const {
  const Reporter& candidate = peers_.at(first);
  if (!has_lasted(now, std::max(candidate.starved_since, uncommitted_since_))) return {};
  std::vector<MemberId> group = {first};
  for (const MemberId id : state_.raft.conf_state().voters) {
    if (id == first || !has_report(now, id)) continue;
    const Reporter& peer = peers_.at(id);
    const auto is_in_contact = [&](MemberId other) {
      return std::ranges::count(peer.report.probed, other) > 0 &&
             std::ranges::count(peers_.at(other).report.probed, id) > 0;
    };
    if (has_lasted(now, peer.starved_since) && peer.match <= candidate.match &&
        std::ranges::all_of(group, is_in_contact))
      group.push_back(id);
  }
  return group;
}

void Health::back_off(Instant now) {
  const bool was_quiet = now > backs_off_until_ + timeout() * back_off_max;
  back_off_ = std::clamp(was_quiet ? Duration() : back_off_ * 2, timeout() * back_off_min, timeout() * back_off_max);
  backs_off_until_ = now + back_off_;
}

void Health::watch_leadership(Instant now, Effects& effects) {
  const raft::Raft& raft = state_.raft;
  const bool leads = state_.is_leader();
  const Term led = std::exchange(led_, leads ? raft.term() : Term());
  if (led == Term()) return;
  if (!leads && led == raft.term()) declines_until_ = now + timeout() * back_off_min;
  const LogIndex commit = raft.commit_index();
  track(uncommitted_since_, std::exchange(commit_, commit) == commit && leads && commit < raft.last_index(), now);
  // By then it would have stepped down.
  const bool stays = has_lasted(now - timeout() * 3, uncommitted_since_);
  if (std::exchange(has_warned_, stays) || !stays) return;
  std::vector<MemberId> stalled;
  for (const auto& [id, peer] : peers_) {
    if (!peer.report.can_vote) stalled.push_back(id);
  }
  effects.log_lines.push_back({LogLevel::warn,
                               "this leader commits nothing, and no other member is known to do better; staying",
                               {{"commit-index", commit.value()},
                                {"last-index", raft.last_index().value()},
                                disk_field(now, raft),
                                {"peers-with-stalled-disks", ids_text(stalled)}}});
}

void Health::run(Instant now, Effects& effects) {
  if (peers_.empty()) return;
  watch_leadership(now, effects);
  if (serving_ && !is_fresh(now, serving_->at)) serving_.reset();
  const bool has_applied = std::exchange(applied_, state_.applied_index) != state_.applied_index;
  const bool is_behind = serving_ && applied_ < serving_->report.applied;
  track(stuck_since_, !has_applied && (is_behind || applied_ < state_.raft.commit_index()), now);
  track(leaderless_since_, !state_.has_leader(), now);
  if (is_reading()) read_waits_since_ = std::min(read_waits_since_, now);
  const Instant sick_since = std::min({stuck_since_, read_waits_since_, leaderless_since_});

  if (is_away_ && (!serving_ || (!is_behind && state_.has_leader() && is_fresh(now, std::min(sick_since, now))))) {
    effects.send_away = is_away_ = false;
    const std::string reason = serving_ ? "it has caught up" : "no peer serves";
    effects.log_lines.push_back({LogLevel::info, "this member takes clients again", {{"reason", reason}}});
  } else if (!is_away_ && serving_ && has_lasted(now, std::max(sick_since, served_since_)) && publication_.serves() &&
             !state_.is_learner()) {
    effects.send_away = is_away_ = true;
    ++state_.counts.send_aways;
    const std::string reason = !state_.has_leader()         ? "it has no leader"
                               : sick_since == stuck_since_ ? "it applies nothing, although it is behind"
                                                            : "no read is confirmed";
    effects.log_lines.push_back({LogLevel::warn,
                                 "this member cannot serve; sending its clients away",
                                 {{"reason", reason},
                                  {"for-ms", (now - sick_since).milliseconds()},
                                  disk_field(now, state_.raft),
                                  {"applied-index", applied_.value()},
                                  {"serving-peer", raft::describe(serving_->peer)},
                                  {"peer-applied-index", serving_->report.applied.value()}}});
  }
}

}  // namespace metastore
