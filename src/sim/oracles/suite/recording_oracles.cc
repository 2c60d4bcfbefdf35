#include "sim/oracles/suite/recording_oracles.h"

#include <algorithm>

#include "explain/texts.h"

namespace metastore::sim {
namespace {

/// Whether the call was executed, and its response may wait until `wake_at` for memory or for values from the disk.
bool may_response_wait(const Replica& replica, RequestId call, Instant wake_at) {
  const auto waits_as = [&](mvcc::Holder::Kind kind) { return replica.holds().is_waiting({kind, call.value()}); };
  const auto is_its_grant = [call](const auto& queued) { return queued.second.id == call; };
  const Calls& calls = replica.calls();
  if (!waits_as(mvcc::Holder::Kind::small_answer) && !waits_as(mvcc::Holder::Kind::answer))
    return calls.scheduler.is_short_of_memory() && std::ranges::any_of(calls.scheduler.queue(), is_its_grant);
  // A disk can hang. The manual promises a timeout for responses of up to 128 KiB.
  const Instant timer = calls.large_answers.wake_at();
  return wake_at <= timer && (timer != Instant::never() || calls.large_answers.answer(call).message_bytes() > 131'072);
}

}  // namespace

RecordingOracles::RecordingOracles(const Replica& replica, const explain::Dialogue& dialogue,
                                   const explain::TracePoint& at, RecordedClusterOracle& cluster, std::uint64_t source,
                                   port::RecordSource* disk)
    : replica_(replica), dialogue_(dialogue), cluster_(cluster), source_(source), disk_(disk) {
  adopt(at);
  watches_.emplace(expected_state_);
  for (const explain::Dialogue::Line& line : dialogue_.lines()) on_line(line);
}

void RecordingOracles::adopt(const explain::TracePoint& at) {
  status_ = expected_state_.adopt(replica_, at, disk_);
  if (!replica_.config().prefix_quotas.empty()) quotas_.emplace(expected_state_, replica_.config());
  replies_.forget_calls();
  proposals_.emplace(replica_, expected_state_, at.event);
  countdown_.emplace(expected_state_.lease_log(), replica_.config()).on_anchor(replica_, at.now);
}

std::optional<Finding> RecordingOracles::on_turn(std::span<const Input> inputs, const Effects& effects,
                                                 const explain::TracePoint& first) {
  const explain::TracePoint last{first.wall, first.now, first.event + inputs.size() - 1};
  confirmations_.on_turn(replica_, inputs, effects, last.event);
  std::optional<Finding> finding = check(inputs, effects, last);
  if (finding) finding->at = last;
  if (!finding && status_ && last.now >= forgets_at_) forget(last);
  return finding;
}

void RecordingOracles::forget(const explain::TracePoint& at) {
  // A client that stalls for longer is no longer checked.
  constexpr Duration patience = Duration::seconds(120);
  forgets_at_ = at.now + Duration::milliseconds(100);
  if (expected_state_.forget_leases()) countdown_->on_log_rewritten();
  expected_state_.forget_tokens(replica_, at.event);
  // The event at the compacted revision may still carry its previous value.
  const std::int64_t unneeded = expected_state_.compacted() - 1;
  if (unneeded <= expected_state_.oldest_revision()) return;
  unforgotten_since_ = std::min(unforgotten_since_, at.now);
  const std::int64_t needed = std::min(replies_.oldest_needed(), watches_->oldest_needed());
  if (needed < unneeded && at.now < unforgotten_since_ + patience) return expected_state_.forget_before(needed);
  unforgotten_since_ = Instant::never();
  replies_.forget_calls_before(unneeded);
  watches_->forget_watchers_before(unneeded);
  expected_state_.forget_before(unneeded);
}

std::optional<Finding> RecordingOracles::check(std::span<const Input> inputs, const Effects& effects,
                                               const explain::TracePoint& last) {
  const ReplicaStatus status = replica_.status();
  for (const explain::Dialogue::Line& line : dialogue_.lines()) {
    if (line.kind != explain::Dialogue::Line::Kind::asked || line.call->is_stream()) continue;
    replies_.on_asked(replica_, line);
    if (quotas_ && replica_.has_store()) quotas_->on_asked(*line.call);
  }
  const auto is_snapshot = [](const Input& input) { return holds_alternative<ImageInstalled>(input.event); };
  const bool jumps = std::ranges::any_of(inputs, is_snapshot) ||
                     !std::ranges::all_of(replica_.trail().applied, ExpectedState::can_follow);
  if (jumps) {
    adopt(last);
    if (!status_) return std::nullopt;
  } else {
    if (auto finding = follow_log(last)) return finding;
    if (auto finding = proposals_->on_turn(dialogue_, effects, last.now)) return finding;
    for (const Input& input : inputs) countdown_->on_input(input);
    if (const auto violation = countdown_->on_turn(replica_, status, effects, last.now))
      return Finding{violation->oracle, violation->rule, violation->message};
  }
  watches_->on_changes();
  if (jumps) watches_->on_jump();
  for (const explain::Dialogue::Line& line : dialogue_.lines()) {
    if (auto finding = on_line(line)) return finding;
  }
  if (auto finding = watches_->on_turn_over(replica_, inputs, effects)) return finding;
  if (auto finding = check_calls(inputs, status, effects)) return finding;
  if (auto finding = stuck_leader_.on_turn(dialogue_, effects, last.now)) return finding;
  return cluster_.on_turn(source_, replica_, status);
}

std::optional<Finding> RecordingOracles::check_calls(std::span<const Input> inputs, const ReplicaStatus& status,
                                                     const Effects& effects) {
  for (const Input& input : inputs) {
    refusals_.on_input(input);
    const auto* request = get_if<ClientRequest>(&input.event);
    if (request == nullptr) continue;
    // A put may be held for one timeout, and wait for another.
    const Instant timeout =
        request->method == kv::Method::put ? input.now + replica_.config().request_timeout() * 2 : Instant::never();
    const Open& call = open_[request->id] = {std::min(request->deadline, timeout), request->deadline};
    due_.emplace(call.due, request->id);
  }
  if (std::string wrong = refusals_.on_turn(status, effects, {replica_.is_memory_full(), !replica_.has_store()});
      !wrong.empty())
    return Finding{Oracle::no_needless_refusal, "", wrong};
  for (const explain::Dialogue::Line& line : dialogue_.lines()) {
    if (line.kind != explain::Dialogue::Line::Kind::answered && line.kind != explain::Dialogue::Line::Kind::left)
      continue;
    if (const auto call = open_.extract(line.call->id)) due_.erase({call.mapped().due, call.key()});
  }
  if (due_.empty() || effects.wake_at <= std::max(due_.begin()->first, inputs.back().now)) return std::nullopt;
  const RequestId late = due_.begin()->second;
  // An applied put may outlast the member's timeout, but not its client's deadline.
  if (effects.wake_at <= open_.at(late).deadline && may_response_wait(replica_, late, effects.wake_at))
    return std::nullopt;
  return Finding{Oracle::one_reply, "oversleeps",
                 "the member sleeps beyond the time of call " + std::to_string(late.value()), late};
}

std::optional<Finding> RecordingOracles::follow_log(const explain::TracePoint& last) {
  for (const explain::Dialogue::Applied& applied : dialogue_.applied()) {
    ++entries_;
    ExpectedState::Result result;
    if (auto finding = expected_state_.follow(*applied.command, last, result)) return finding;
    if (applied.call != nullptr) replies_.on_applied(applied.call->id, std::move(result));
    if (auto finding = quotas_ ? quotas_->on_applied(applied) : std::nullopt) return finding;
  }
  return expected_state_.compare(replica_);
}

std::optional<Finding> RecordingOracles::on_line(const explain::Dialogue::Line& line) {
  using enum explain::Dialogue::Line::Kind;
  const explain::Dialogue::Call& call = *line.call;
  if (call.method == kv::Method::watch) return watches_->on_line(replica_, line);
  if (auto finding = quotas_ && line.kind != asked ? quotas_->on_ended(line) : std::nullopt) return finding;
  if (line.kind == left) replies_.on_left(call.id);
  if (line.kind == answered) return replies_.on_answered(replica_, line);
  if (line.kind != told || call.method != kv::Method::snapshot) return std::nullopt;
  const Breach wrong = check_access(expected_state_, replica_, call, "", call.began, false);
  if (!wrong) return std::nullopt;
  return Finding{Oracle::exact_permissions, wrong.rule,
                 "the backup for " + explain::client_text(call) + " " + wrong.text, call.id};
}

}  // namespace metastore::sim
