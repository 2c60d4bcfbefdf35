#include "core/replica/maintenance/state_comparison.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/kv/command.h"
#include "core/raft/quorum.h"

namespace metastore {

void StateComparison::hash_state(Instant now, LogIndex index) {
  ASSERT(index == state_.applied_index);
  hashed_at_ = index;
  if (state_.members.is_provisional()) return;
  own_ = StateHash{Term(), index, state_.config.is_redacted ? 0 : state_.hash()};
  reported_to_ = {};
  vote_.on_point(now, index, own_->hash);
}

void StateComparison::on_hash(MemberId from, const StateHash& hash) {
  if (state_.members.find(from) == nullptr) return;
  if (StateBaseline::is_request(hash)) return baseline_.on_request();
  vote_.on_hash(from, hash);
  if (hash.term != Term() && state_.is_leader()) hashes_.report(from, hash.index, hash.hash);
}

void StateComparison::mark_point(Instant now) {
  const std::uint64_t entries = state_.config.limits.state_hash_entries;
  // A single member has nothing to compare with.
  if (state_.members.all().size() < 2 || !state_.raft.accepts_proposals()) return;
  // A point that was marked in an earlier term may be lost.
  LogIndex last = hashed_at_;
  if (marked_.first == state_.raft.term()) last = std::max(last, marked_.second);
  // Heartbeats wake a leader that has peers, so these times need no timer.
  const auto has_passed = [&](Duration interval, Instant since) {
    return interval > Duration() && now - since >= std::max(interval, state_.config.heartbeat_interval);
  };
  const CorruptionChecks& checks = state_.config.corruption_checks;
  const bool by_entries = entries > 0 && state_.raft.last_index().value() / entries > last.value() / entries;
  const bool by_compaction =
      compacted_ != state_.store().compact_revision() && has_passed(checks.compaction_interval, compaction_marked_at_);
  if (!by_entries && !by_compaction && !has_passed(checks.interval, marked_at_)) return;
  state_.propose_as_leader(now, kv::encode_state_hash_point(state_.next_proposal_id()));
  marked_ = {state_.raft.term(), state_.raft.last_index()};
  marked_at_ = now;
  if (!by_compaction) return;
  compaction_marked_at_ = now;
  compacted_ = state_.store().compact_revision();
  compaction_point_ = marked_.second;
}

void StateComparison::report() {
  // A new leader does not have the reports that its predecessor received, so it gets this one again.
  const std::pair leader(state_.raft.leader(), state_.raft.term());
  if (!own_.has_value() || reported_to_ == leader || !state_.has_leader()) return;
  reported_to_ = leader;
  own_->term = state_.raft.term();
  if (state_.is_leader()) return hashes_.report(state_.config.member, own_->index, own_->hash);
  state_.send(leader.first, *own_);
}

void StateComparison::run(Instant now, Effects& effects) {
  mark_point(now);
  if (!state_.is_leader()) hashes_.clear();
  if (vote_.is_agreed()) report();
  if (!state_.raft.accepts_proposals()) return;
  for (const StateHashes::Suspect& suspect : hashes_.judge(now, state_.raft.conf_state().voters)) {
    const kv::Alarm alarm{kv::AlarmType::corrupt, suspect.member};
    // An alarm behind the member's removal would outlast its replacement.
    const bool is_member = std::ranges::contains(raft::all_members(state_.raft.conf_state()), suspect.member);
    if (!is_member || state_.applier->alarms().is_raised(alarm)) continue;
    LogLine line{
        LogLevel::error,
        "found data inconsistency with peers",
        {{"member-id", raft::describe(suspect.member)}, {"index", suspect.index.value()}, {"hash", suspect.hash}}};
    if (suspect.of_majority.has_value()) line.fields.push_back({"hash-of-majority", *suspect.of_majority});
    effects.log_lines.push_back(std::move(line));
    state_.propose_as_leader(now, kv::encode_alarm(state_.next_proposal_id(), alarm));
  }
  if (!compaction_point_.has_value() || hashes_.agreed() < *compaction_point_) return;
  compaction_point_.reset();
  effects.log_lines.push_back({LogLevel::info, "finished compaction hash check", {{"revision", compacted_.value()}}});
}

Instant StateComparison::wake_at(Instant) const {
  return state_.raft.accepts_proposals() ? hashes_.wake_at() : Instant::never();
}

}  // namespace metastore
