#include "core/replica/maintenance/state_vote.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "core/kv/command.h"
#include "core/raft/quorum.h"
#include "core/replica/maintenance/state_hashes.h"

namespace metastore {
namespace {

/// A pending member asks at a new point after each election timeout.
constexpr std::uint64_t points_before_warning = 5;

LogLine difference_line(Standing standing, const std::set<MemberId>& differing) {
  std::string peers;
  for (const MemberId id : differing) peers += (peers.empty() ? "" : ",") + raft::describe(id);
  const bool is_outvoted = standing == Standing::outvoted;
  return {LogLevel::error,
          "found data inconsistency with peers; this member serves no keys",
          {{"differing-peers", std::move(peers)},
           {"verdict", std::string(is_outvoted ? "a majority has other data" : "no data has a majority")},
           {"advice", std::string(is_outvoted ? "remove this member, and add it again with an empty data directory"
                                              : "start the missing members, or remove those with the wrong data")}}};
}

}  // namespace

bool StateVote::is_alarmed() const {
  return state_.applier->alarms().is_raised({kv::AlarmType::corrupt, state_.config.member});
}

bool StateVote::may_send_snapshots(Instant now) const {
  if (!is_pending_) return !state_.differs();
  if (!differing_.empty()) return false;
  if (leader_.leader() == state_.config.member && now >= leader_.led_since() + state_.config.election_timeout)
    return true;
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  const auto can_compare = [&](const raft::PeerStatus& peer) {
    return !peer.is_snapshotted && std::ranges::contains(voters, peer.id) && changes_.is_connected(peer.id, now);
  };
  return (1 + std::ranges::count_if(state_.raft.peers(), can_compare)) * 2 <= std::ssize(voters);
}

StateVote::Point& StateVote::point_at(LogIndex index) {
  if (points_.size() >= StateHashes::points_max && !points_.contains(index)) points_.erase(points_.begin());
  return points_[index];
}

void StateVote::on_point(Instant now, LogIndex index, std::uint64_t hash) {
  Point& point = point_at(index);
  point.hashes[state_.config.member] = hash;
  respond(index, point);
  if (index <= judged_) return;
  newest_ = index;
  asks_at_ = now;
  // A peer has no hash at this point if it has restarted since, or has installed a snapshot.
  // A tie can last for days. The points must not fill the log, or the missing member would need a snapshot.
  const Duration tied_for = now - std::min(differs_since_, now);
  marks_at_ =
      now + (is_pending_ ? state_.config.election_timeout : std::max(state_.config.request_timeout(), tied_for));
}

void StateVote::on_hash(MemberId from, const StateHash& hash) {
  Point& point = point_at(hash.index);
  point.hashes[from] = state_.config.is_redacted ? 0 : hash.hash;
  (hash.term == Term() ? point.asking : point.serving).insert(from);
  respond(hash.index, point);
}

void StateVote::respond(LogIndex index, Point& point) {
  const auto own = point.hashes.find(state_.config.member);
  if (!is_agreed() || own == point.hashes.end()) return;
  for (const MemberId id : std::exchange(point.asking, {}))
    state_.send(id, StateHash{state_.raft.term(), index, own->second});
}

void StateVote::on_replaced() {
  points_.erase(points_.begin(), points_.upper_bound(state_.applied_index));
  judged_ = state_.applied_index;
  newest_ = LogIndex();
  differing_.clear();
  differs_since_ = Instant::never();
  // The log can no longer show what has become of that proposal.
  calls_.waiting.take(proposed_);
  marks_at_ = Instant::from_nanoseconds(0);
}

bool StateVote::run(Instant now, Effects& effects) {
  if (is_agreed() && !is_alarmed()) return false;
  const Standing before = state_.standing;
  if (before == Standing::outvoted) {
    settle(now, before, effects);
    return false;
  }
  // A change of the members counts for Raft before it is committed. It may still be undone, so it decides nothing here.
  if (state_.raft.conf_index() > state_.applied_index) return false;
  if (state_.raft.conf_state().voters == std::vector{state_.config.member}) {
    settle(now, Standing::agreed, effects);
    return false;
  }
  judge(now, effects);
  if (state_.differs()) give_way(now);
  if (!is_settled() && state_.has_leader()) ask(now, effects);
  return state_.standing != before && state_.differs();
}

void StateVote::judge(Instant now, Effects& effects) {
  differing_.clear();
  for (auto next = points_.rbegin(); next != points_.rend() && next->first > judged_; ++next) {
    const Point& point = next->second;
    const auto own = point.hashes.find(state_.config.member);
    if (own == point.hashes.end()) continue;
    bool is_served = false;
    for (const auto& [id, hash] : point.hashes) {
      if (hash != own->second) differing_.insert(id);
      is_served = is_served || (hash == own->second && point.serving.contains(id));
    }
    const std::optional<std::uint64_t> majority = majority_hash(point.hashes, state_.raft.conf_state().voters);
    // After members have diverged, one that still serves may be about to stop.
    const bool is_vouched = is_served && (differing_.empty() || !is_alarmed());
    if (!majority.has_value() && !is_vouched) continue;
    judged_ = next->first;
    differs_since_ = Instant::never();
    return settle(now, majority.value_or(own->second) == own->second ? Standing::agreed : Standing::outvoted, effects);
  }
  differs_since_ = differing_.empty() ? Instant::never() : std::min(differs_since_, now);
  if (!state_.differs() && differs_since_ <= now - state_.config.election_timeout) settle(now, Standing::tied, effects);
}

void StateVote::settle(Instant now, Standing standing, Effects& effects) {
  if (!std::exchange(is_pending_, false) && standing == state_.standing) return;
  state_.standing = standing;
  if (standing == Standing::outvoted) {
    state_.raft.abstain(now, state_.raft_output);
    effects.outvoted = true;
    if (state_.config.replaces_members) effects.stop_as_corrupt = Corruption::outvoted;
  }
  if (standing != Standing::agreed) return effects.log_lines.push_back(difference_line(standing, differing_));
  effects.log_lines.push_back({LogLevel::info, "initial corruption checking passed; no corruption", {}});
  for (auto& [index, point] : points_) respond(index, point);
}

void StateVote::ask(Instant now, Effects& effects) {
  const Config& config = state_.config;
  if (state_.members.is_provisional()) {
    // The state has no hash before its baseline, and that may be too large for an entry.
    if (!is_pending_ || state_.raft.lacks_committed_entries() || state_.applied_index < state_.raft.commit_index())
      return;
    ends_at_ = std::min(ends_at_, now + config.request_timeout());
    if (now < ends_at_) return;
    is_pending_ = false;
    return effects.log_lines.push_back(
        {LogLevel::warn, "skipped the initial corruption check: the leader has sent no baseline", {}});
  }
  if (now >= marks_at_ && !calls_.waiting.contains(proposed_)) {
    marks_at_ = now + config.heartbeat_interval;
    if (is_pending_ && ++points_asked_ == points_before_warning) {
      effects.log_lines.push_back(
          {LogLevel::warn,
           "serving no clients until a peer that serves, or a majority, has the same data; start the missing members",
           {}});
    }
    proposed_ = proposals_.propose_own(now, kv::encode_state_hash_point(state_.next_proposal_id()), effects);
  }
  const auto point = points_.find(newest_);
  if (now < asks_at_ || point == points_.end() || !point->second.hashes.contains(config.member)) return;
  asks_at_ = now + config.heartbeat_interval;
  for (const MemberId id : raft::all_members(state_.raft.conf_state())) {
    if (id != config.member) state_.send(id, StateHash{Term(), newest_, point->second.hashes.at(config.member)});
  }
}

void StateVote::give_way(Instant now) {
  const auto point = points_.find(newest_);
  if (!state_.raft.accepts_proposals() || point == points_.end()) return;
  // Each response leads to one attempt, so that a voter that has gone does not keep the leader from proposing.
  for (const MemberId id : std::exchange(point->second.serving, {})) {
    if (state_.raft.transfer_leadership(now, id, raft::Resignation::damaged, state_.raft_output)) return;
  }
}

}  // namespace metastore
