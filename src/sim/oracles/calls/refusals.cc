#include "sim/oracles/calls/refusals.h"

#include <algorithm>
#include <utility>

#include "core/base/limit_line.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"

namespace metastore::sim {
namespace {

/// A member publishes itself, checks its state, and raises and clears an alarm.
constexpr std::uint64_t own_proposals_max = 4;
constexpr std::uint64_t queued_request_bytes = 512;

bool refuses_for_load(const PeerMessage& message) {
  const auto* refused = get_if<ProposalRefused>(&message);
  const auto* reply = get_if<LeaderReply>(&message);
  return (refused != nullptr && refused->reason == ErrorCode::too_many_requests) ||
         (reply != nullptr && !reply->ok && reply->error == ErrorCode::too_many_requests);
}

/// A member that stops ends these calls, and finishes all others.
bool is_endless(kv::Method method) { return kv::kind(method) == kv::Kind::stream && method != kv::Method::snapshot; }

}  // namespace

RefusalOracle::RefusalOracle(const Replica& replica, bool has_run) : replica_(replica), has_run_(has_run) {
  const Calls& calls = replica.calls();
  waiting_ = own_proposals_max + calls.waiting.size() + calls.large_answers.size();
  for (const RequestId id : calls.streams.all()) begin(id, {*calls.streams.find(id), Instant(), Instant()});
  remember_state(replica.status());
}

void RefusalOracle::begin(RequestId id, Call call) {
  call.is_too_late = is_stopping_ && is_endless(call.method);
  backups_ += call.method == kv::Method::snapshot;
  calls_.emplace_hint(calls_.end(), id, std::move(call));
  ++waiting_;
}

void RefusalOracle::forget(RequestId id) {
  if (const auto call = calls_.extract(id)) waiting_ -= call.mapped().waiting;
}

void RefusalOracle::on_input(const Input& input) {
  now_ = input.now;
  const Event& event = input.event;
  if (const auto* envelope = get_if<Envelope>(&event)) {
    has_leader_refused_ = has_leader_refused_ || refuses_for_load(envelope->message);
    if (holds_alternative<LeaderCall>(envelope->message)) peer_calls_.push_back(now_);
  } else if (const auto* request = get_if<ClientRequest>(&event)) {
    begin(request->id, {request->method, now_, request->deadline, request->message});
  } else if (const auto* opened = get_if<StreamOpened>(&event)) {
    begin(opened->id, {opened->method, now_, opened->deadline});
  } else if (const auto* message = get_if<StreamRequest>(&event); message != nullptr && calls_.contains(message->id)) {
    streamed_bytes_ += queued_request_bytes + message->message.size();
    if (Call& call = calls_.at(message->id); call.method == kv::Method::lease_keep_alive) ++call.waiting, ++waiting_;
  } else if (const auto* gone = get_if<RequestCanceled>(&event); gone != nullptr && calls_.contains(gone->id)) {
    calls_.at(gone->id).deadline = now_;
  } else if (const auto* closed = get_if<StreamClosed>(&event)) {
    forget(closed->id);
  }
  is_stopping_ = is_stopping_ || holds_alternative<Stopping>(event);
  waiting_max_ = std::max(waiting_max_, waiting_ + peer_calls_.size());
}

std::uint64_t RefusalOracle::reached(Limit limit) const {
  const raft::Raft& raft = replica_.raft();
  if (limit == &Limits::reads_pending_max) return waiting_max_;
  if (limit == &Limits::proposals_pending_max)
    return std::max(waiting_max_, std::max(last_, raft.last_index()).value() - committed_.value());
  if (limit == &Limits::unapplied_entries_max) return raft.commit_index().value() - applied_.value();
  if (limit == &Limits::checkpoint_waiting_bytes_max) return unsaved_bytes_;
  if (has_run_) return UINT64_MAX;
  // Under a small limit, each use may take a 32nd.
  if (limit == &Limits::memory_bytes_max) return 32 * (streamed_bytes_ + reached(&Limits::ranges_held_bytes));
  if (limit == &Limits::backups_max) return backups_;
  if (limit == &Limits::admission_bytes_max) return streamed_bytes_;
  // The other limits count keys and values, of which each call can hold all.
  return waiting_max_ * (size_max_ + queued_request_bytes) * 4;
}

bool RefusalOracle::has_applied_alarm(const ReplicaStatus& status) const {
  // It takes two entries to raise and clear an alarm.
  if (calls_.empty() || status.applied_index <= applied_.next()) return false;
  const raft::Raft& raft = replica_.raft();
  if (applied_ < raft.compacted_index()) return true;
  for (LogIndex at = applied_.next(); at <= status.applied_index; at = at.next()) {
    const raft::Entry& entry = raft.entry(at);
    // Only short entries are decoded, to save time.
    if (entry.type != raft::EntryType::normal || entry.data.size() > 128) continue;
    const auto command = kv::decode_command(entry.data.view());
    if (command && holds_alternative<kv::AlarmRequest>(command->body)) return true;
  }
  return false;
}

bool RefusalOracle::has_cause(const Call& call, ErrorCode error) const {
  const Config& config = replica_.config();
  switch (error) {
    case ErrorCode::too_many_requests:
      return is_overloaded_;
    case ErrorCode::no_space: {
      // A request that adds nothing must work, or no client could free space.
      const std::uint64_t cost = kv::cost(call.method, call.request.view());
      return cost > 0 && (std::max(alarmed_at_, tight_at_) >= call.since ||
                          (config.quota_bytes >= 0 && std::cmp_greater_equal(size_max_ + cost, config.quota_bytes)));
    }
    case ErrorCode::corrupt:
      return alarmed_at_ >= call.since;
    case ErrorCode::stopped:
      // The oracle liveness/keeps-working-streams checks these.
      if (call.method == kv::Method::lease_keep_alive && replica_.sends_clients_away()) return true;
      // The oracle auth/exact-permissions checks these.
      if (call.method == kv::Method::watch && replica_.accounts().is_used()) return true;
      return (is_stopping_ && is_endless(call.method)) || has_run_ || lacks_store_ || replica_.status().is_removed ||
             replica_.differs();
    case ErrorCode::differs:
    case ErrorCode::not_executed:
      return replica_.differs();
    case ErrorCode::no_leader:
      return kv::kind(call.method) == kv::Kind::stream || replica_.status().is_removed;
    case ErrorCode::deadline_exceeded:
      return now_ >= call.deadline;
    case ErrorCode::timeout:
    case ErrorCode::leader_failed:
    case ErrorCode::connection_lost:
      return call.since == Instant() || now_ >= call.since + config.request_timeout();
    default:
      return true;
  }
}

std::string RefusalOracle::check_limits(const Effects& effects) {
  is_overloaded_ = std::exchange(has_leader_refused_, false);
  for (const LogLine& line : effects.log_lines) {
    const Limit limit = limit_of(line);
    if (limit == nullptr) continue;
    is_overloaded_ = true;
    // The oracle calls/whole-responses counts what is pinned.
    if (limit == &Limits::pinned_bytes_max || limit == &Limits::watch_pinned_bytes_max) continue;
    if (reached(limit) >= replica_.config().limits.*limit) continue;
    return "the member has reached " + std::string(name(limit)) + " with at most " + std::to_string(reached(limit));
  }
  return "";
}

std::string RefusalOracle::check_ends(const Effects& effects) {
  std::string wrong;
  const auto end = [&](RequestId id, const ErrorCode* error) {
    if (error != nullptr && calls_.contains(id) && !has_cause(calls_.at(id), *error))
      wrong = "call " + std::to_string(id.value()) + " ends in \"" + std::string(text(*error)) + "\" without a cause";
    if (is_stopping_ && error == nullptr && calls_.contains(id) && calls_.at(id).is_too_late)
      wrong = "call " + std::to_string(id.value()) + " is served, although it came when the member was stopping";
    forget(id);
  };
  for (const Chunk& chunk : effects.chunks) {
    const auto found = calls_.find(chunk.id);
    if (found == calls_.end() || kv::kind(found->second.method) == kv::Kind::unary) continue;
    if (found->second.waiting > (found->second.method == kv::Method::watch ? 0 : 1))
      --found->second.waiting, --waiting_;
  }
  for (const Reply& reply : effects.replies) end(reply.id, get_if<ErrorCode>(&reply.result));
  for (const StreamEnd& ended : effects.stream_ends) end(ended.id, ended.error ? &*ended.error : nullptr);
  return wrong;
}

std::string RefusalOracle::on_turn(const ReplicaStatus& status, const Effects& effects, Causes causes) {
  lacks_store_ = causes.lacks_store;
  size_max_ = std::max(size_max_, status.size_bytes);
  if (has_alarm_ || !status.alarms.empty() || has_applied_alarm(status)) alarmed_at_ = now_;
  if (std::exchange(was_full_, causes.is_memory_full) || was_full_) tight_at_ = now_;
  std::string wrong = check_limits(effects);
  if (wrong.empty()) wrong = check_ends(effects);
  // A call may be held for one timeout, and wait for another.
  const Duration waits_max = replica_.config().request_timeout() * 2;
  while (!peer_calls_.empty() && peer_calls_.front() + waits_max < now_) peer_calls_.pop_front();
  for (const Envelope& envelope : effects.messages) {
    if (holds_alternative<LeaderReply>(envelope.message) && !peer_calls_.empty()) peer_calls_.pop_front();
  }
  remember_state(status);
  return wrong;
}

void RefusalOracle::remember_state(const ReplicaStatus& status) {
  waiting_max_ = waiting_;
  size_max_ = std::max(size_max_, status.size_bytes);
  last_ = replica_.raft().last_index();
  committed_ = status.commit_index;
  applied_ = status.applied_index;
  unsaved_bytes_ = replica_.store().unsaved_bytes();
  has_alarm_ = !status.alarms.empty();
}

}  // namespace metastore::sim
