#include "sim/judging/lease_judge.h"

#include <algorithm>
#include <optional>

#include "core/kv/command.h"
#include "sim/clients/wire.h"

namespace metastore::sim {
namespace {

/// How often a leader notes the remaining time of leases, which notes give in whole seconds; zero: never.
Duration note_interval(const Limits& limits) {
  if (limits.lease_checkpoint_ms == 0) return Duration();
  return std::max(Duration::milliseconds(static_cast<std::int64_t>(limits.lease_checkpoint_ms)), Duration::seconds(1));
}

}  // namespace

void LeaseJudge::on_booted(const MemberSettings& settings) {
  leases_inherited_ += lease_clock_.inherited();
  leases_inherited_in_part_ += lease_clock_.inherited_in_part();
  lease_clock_ = LeaseClock(judge_.lease_log(), settings.election_timeout, note_interval(settings.limits));
  keep_alives_.clear();
  led_term_ = Term();
}

void LeaseJudge::on_input(const Input& input) {
  const auto* opened = get_if<StreamOpened>(&input.event);
  if (opened != nullptr && opened->method == kv::Method::lease_keep_alive) keep_alives_.insert(opened->id);
  if (const auto* closed = get_if<StreamClosed>(&input.event)) keep_alives_.erase(closed->id);
}

void LeaseJudge::on_turn(const ReplicaStatus& status, const Effects& effects) {
  tell_of_leadership(status);
  if (!subject_.is_on_own_disk || !subject_.history.is_complete()) return;
  tell_of_leases(status.applied_index);
  if (judge_.lease_log().facts.empty()) return;
  const Instant now = subject_.loop->now();
  const bool counts = counts_leases(status);
  const bool has_begun =
      lease_clock_.on_turn(now, counts ? std::optional(status.term) : std::nullopt, status.applied_index);
  if (!counts) return;
  const auto hear_of_entry = [this](const raft::Entry& entry) {
    if (entry.type != raft::EntryType::normal || entry.data.empty()) return;
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (!command) return;
    if (const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command->body)) {
      lease_clock_.on_revoking(entry.index, LeaseId(revoke->id));
    } else if (const auto* note = get_if<kv::LeaseCheckpoint>(&command->body)) {
      for (const lease::Remaining& left : note->leases) lease_clock_.on_noting(entry.index, left.id);
    }
  };
  if (has_begun) {
    const raft::Raft& raft = subject_.replica().raft();
    for (LogIndex index = status.applied_index.next(); index <= raft.last_index(); index = index.next()) {
      hear_of_entry(raft.entry(index));
    }
  }
  const auto hear_of_renewal = [&](BytesView message) {
    const std::optional<KeepAliveMessage> renewed = decode_keep_alive(message);
    if (renewed && renewed->ttl_seconds > 0) lease_clock_.on_renewed(now, LeaseId(renewed->lease));
  };
  for (const Chunk& chunk : effects.chunks) {
    if (keep_alives_.contains(chunk.id)) hear_of_renewal(chunk.parts.front().view());
  }
  for (const Envelope& envelope : effects.messages) {
    const auto* reply = get_if<LeaderReply>(&envelope.message);
    if (reply == nullptr || !reply->ok) continue;
    // The reply to a time-to-live request is the same message with the granted time in addition.
    const std::optional<Response> response = decode_response(TimeToLive{}, reply->message.view());
    const bool is_question = response && get_as<TimeToLiveReply>(response->reply).granted_seconds != 0;
    if (!is_question) hear_of_renewal(reply->message.view());
  }
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) hear_of_entry(entry);
  }
  if (!status.is_handing_over) judge_.take(lease_clock_.on_turn_over(now, effects.wake_at));
}

bool LeaseJudge::counts_leases(const ReplicaStatus& status) const {
  return status.is_leader && subject_.replica().raft().mark_at(status.applied_index).term == status.term;
}

void LeaseJudge::tell_of_leadership(const ReplicaStatus& status) {
  if (status.is_leader && std::exchange(led_term_, status.term) != status.term)
    subject_.history.renewed_leases(subject_.world.now());
  if (counts_leases(status) && std::exchange(lease_term_, status.term) != status.term)
    subject_.history.renewed_leases(subject_.world.now());
}

void LeaseJudge::tell_of_leases(LogIndex applied) {
  LeaseLog& log = judge_.lease_log();
  for (; log.applied < applied; log.applied = log.applied.next()) {
    const raft::Entry& entry = subject_.replica().raft().entry(log.applied.next());
    if (entry.type != raft::EntryType::normal || entry.data.empty()) continue;
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (!command || judge_.access().was_denied(entry.index)) continue;
    const auto add = [&](LeaseId lease, LeaseFact::Kind kind, std::int64_t seconds) {
      log.facts.push_back({entry.index, lease, kind, seconds});
    };
    if (const auto* grant = get_if<kv::LeaseGrantRequest>(&command->body)) {
      // The grant may have been refused.
      const LeaseId lease(grant->id);
      if (subject_.replica().lessor().exists(lease)) add(lease, LeaseFact::Kind::granted, grant->ttl_seconds);
    } else if (const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command->body)) {
      add(LeaseId(revoke->id), LeaseFact::Kind::revoked, 0);
    } else if (const auto* note = get_if<kv::LeaseCheckpoint>(&command->body)) {
      for (const lease::Remaining& left : note->leases) add(left.id, LeaseFact::Kind::noted, left.seconds);
    }
  }
}

void LeaseJudge::count(Counts& counts) const {
  counts.add("judged: O6 leases counted by a new leader", leases_inherited_ + lease_clock_.inherited());
  counts.add("judged: O6 leases counted from a note by a new leader",
             leases_inherited_in_part_ + lease_clock_.inherited_in_part());
}

}  // namespace metastore::sim
