#include "core/replica/maintenance/space_alarm.h"

#include <string>
#include <string_view>
#include <utility>

#include "core/base/urls.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"
#include "core/mvcc/prefixes.h"

namespace metastore {
namespace {

/// "/registry/events/ (1500000 bytes), ..."
std::string describe_largest(const mvcc::Store& store) {
  std::string text;
  for (const mvcc::TreeNode& row : mvcc::largest_prefixes(store.index(), 3)) {
    text.append(text.empty() ? "" : ", ").append(row.name.empty() ? "other keys" : url_encoded(row.name));
    text.append(" (").append(std::to_string(row.sums.bytes())).append(" bytes)");
  }
  return text;
}

void add_leases(const kv::Applier& applier, LogLine& line) {
  if (!kv::is_filled_by_leases(applier)) return;
  line.fields.push_back({"leases", std::uint64_t{applier.lessor().size()}});
  line.fields.push_back({"advice", std::string("leases fill the store; revoke some, or grant shorter ones")});
}

}  // namespace

void SpaceAlarm::refuse(Instant now, const ClientRequest& client, Effects& effects) {
  if (state_.applier->alarms().is_raised({kv::AlarmType::nospace, state_.config.member})) {
    return effects.replies.push_back({client.id, ErrorCode::no_space});
  }
  if (calls_.refuse_if_crowded(Waiting::For::proposal, client.id, effects)) return;
  refused_.push_back(calls_.waiting.add(client.id, Waiting::For::proposal, now, client.deadline));
  is_wanted_ = true;
}

void SpaceAlarm::on_applied(const kv::Applied& applied, std::uint64_t in_use_bytes, Effects& effects) {
  if (applied.reply.ok() && applied.cost > 0 && state_.is_memory_full() && !state_.is_learner()) is_wanted_ = true;
  if (!applied.reply.ok() || quota_.has_room(in_use_bytes, applied.cost)) return;
  if (!is_wanted_ && !proposed_.has_value()) {
    effects.log_lines.push_back(
        {LogLevel::warn, "message exceeded backend quota; raising alarm", {{"quota-size-bytes", quota_.bytes()}}});
  }
  is_wanted_ = true;
}

void SpaceAlarm::on_alarms(const kv::Applied& applied, Effects& effects) {
  const auto log = [&](std::string_view fact, const kv::Alarm& alarm) {
    effects.log_lines.push_back(
        {LogLevel::warn, fact, {{"alarm", std::string(name(alarm.type))}, {"from", raft::describe(alarm.member)}}});
  };
  if (applied.raised.has_value()) {
    log("alarm raised", *applied.raised);
    if (applied.raised->type == kv::AlarmType::nospace) {
      effects.log_lines.back().fields.push_back({"largest-prefixes", describe_largest(state_.store())});
      add_leases(*state_.applier, effects.log_lines.back());
      if (applied.is_raised_for_memory) {
        const Member* const member = state_.members.find(applied.raised->member);
        effects.log_lines.back().fields.push_back({"member-name", member != nullptr ? member->name : std::string()});
        effects.log_lines.back().fields.push_back({"cause", std::string("its memory is full (--memory-limit)")});
      }
      if (applied.is_raised_for_memory && quota_.has_healed()) below_quota_.insert(applied.raised->member);
      // One member's alarm stops the writes of all members, so this member need not raise its own.
      answer_refused(effects);
    }
  }
  if (!applied.cleared.has_value()) return;
  log("alarm disarmed", *applied.cleared);
  if (applied.cleared->type == kv::AlarmType::nospace) below_quota_.erase(applied.cleared->member);
}

void SpaceAlarm::run(Instant now, Effects& effects) {
  const Memory& memory = state_.memory;
  // The margin keeps the alarm from coming back at once.
  const std::uint64_t margin = is_memory_full_ ? memory.kept_max() / 10 : 0;
  if ((state_.is_learner() ? memory.is_outgrown(margin) : memory.is_full(margin)) != is_memory_full_) {
    is_memory_full_ = !is_memory_full_;
    const char* const full = state_.is_learner()
                                 ? "memory is full; this learner takes no entries until you raise --memory-limit"
                                 : "memory is full; compact, delete keys, or raise --memory-limit";
    effects.log_lines.push_back({is_memory_full_ ? LogLevel::warn : LogLevel::info,
                                 is_memory_full_ ? full : "memory has room again",
                                 {{"kept-bytes", memory.kept()}, {"memory-limit", memory.limit_bytes()}}});
    if (is_memory_full_) add_leases(*state_.applier, effects.log_lines.back());
    if (is_memory_full_ && memory.charged(Use::gaps) > memory.kept() / 8)
      effects.log_lines.back().fields.push_back({"bytes-that-a-restart-frees", memory.charged(Use::gaps)});
  }
  if (memory.is_crowded(is_crowded_ ? memory.reserve() : 0) != is_crowded_ && !memory.is_full()) {
    is_crowded_ = !is_crowded_;
    effects.log_lines.push_back(
        {is_crowded_ ? LogLevel::warn : LogLevel::info,
         is_crowded_ ? "memory is full of untracked allocations; refusing writes. Restart, or raise --memory-limit"
                     : "memory has room again",
         {{"other-bytes", memory.charged(Use::other)}, {"memory-limit", memory.limit_bytes()}}});
  }
  // The size of a state that differs says nothing about the cluster's.
  if (state_.differs()) return;
  raise_if_wanted(now, effects);
  if (quota_.has_healed() && !is_memory_full_) clear_if_healed(now, effects);
}

bool SpaceAlarm::may_clear(MemberId raiser) const {
  if (raiser == state_.config.member) return state_.has_leader() && !state_.raft.lacks_committed_entries();
  if (!state_.raft.accepts_proposals()) return false;
  if (state_.members.find(raiser) == nullptr) return true;
  return !changes_.is_connected(raiser, Instant::never()) && !below_quota_.contains(raiser);
}

void SpaceAlarm::clear_if_healed(Instant now, Effects& effects) {
  const kv::Alarms& alarms = state_.applier->alarms();
  if (!alarms.is_raised(kv::AlarmType::nospace)) return;
  const auto& raised = alarms.raised();
  const auto alarm = std::find_if(raised.begin(), raised.end(), [this](const kv::Alarm& one) {
    return one.type == kv::AlarmType::nospace && may_clear(one.member);
  });
  // After an election, this member may not have applied the entries that have filled the store again.
  if (alarm == raised.end() || !state_.has_applied_current_term()) return;
  if (clearing_.has_value() && calls_.waiting.contains(*clearing_)) return;
  effects.log_lines.push_back({LogLevel::info,
                               "enough of the quota is free; disarming alarm",
                               {{"size-in-use-bytes", quota_.size_bytes()}, {"quota-size-bytes", quota_.bytes()}}});
  clearing_ = proposals_.propose_own(
      now, kv::encode_alarm(state_.next_proposal_id(), *alarm, kv::AlarmAction::deactivate), effects);
}

void SpaceAlarm::raise_if_wanted(Instant now, Effects& effects) {
  if (proposed_.has_value() && !calls_.waiting.contains(*proposed_)) {
    // The alarm is raised, or its proposal timed out. In that case the next write beyond the quota proposes it again.
    proposed_.reset();
    answer_refused(effects);
  }
  if (!is_wanted_ || proposed_.has_value() || !state_.has_leader()) return;
  const kv::Alarm alarm{kv::AlarmType::nospace, state_.config.member};
  // A compaction may have freed a little since the write was refused.
  const bool is_for_memory =
      state_.is_memory_full() || (state_.is_memory_full(state_.memory.kept_max() / 10) &&
                                  quota_.has_room(quota_.counted_bytes(), state_.config.limits.request_bytes_max));
  Bytes command = kv::encode_alarm(state_.next_proposal_id(), alarm, kv::AlarmAction::activate, is_for_memory);
  proposed_ = proposals_.propose_own(now, std::move(command), effects);
}

void SpaceAlarm::answer_refused(Effects& effects) {
  is_wanted_ = false;
  for (const Waiting::Key key : std::exchange(refused_, {})) calls_.answer(key, ErrorCode::no_space, effects);
}

}  // namespace metastore
