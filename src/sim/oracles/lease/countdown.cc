#include "sim/oracles/lease/countdown.h"

#include <algorithm>

#include "core/kv/command.h"
#include "explain/texts.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// How often a leader notes the remaining time of leases, which notes give in whole seconds; zero: never.
Duration note_interval(const Limits& limits) {
  if (limits.lease_checkpoint_ms == 0) return Duration();
  return std::max(Duration::milliseconds(static_cast<std::int64_t>(limits.lease_checkpoint_ms)), Duration::seconds(1));
}

Violation broken_promise(const Replica& replica, Instant now, LeaseId lease, const char* rule,
                         const std::string& what) {
  const auto key = replica.lessor().first_key(lease, "");
  return {Oracle::expires_on_time, now,
          "lease " + explain::lease_text(lease.value()) + (key ? " of key " + explain::shown(*key) : "") + " " + what,
          rule};
}

}  // namespace

bool counts_leases(const Replica& replica, const ReplicaStatus& status) {
  return status.is_leader && replica.raft().mark_at(status.applied_index).term == status.term;
}

Countdown::Countdown(const LeaseLog& log, const Config& config)
    : clock_(log, config.election_timeout, note_interval(config.limits)) {}

void Countdown::on_anchor(const Replica& replica, Instant now) {
  const Streams& streams = replica.calls().streams;
  for (const RequestId id : streams.all()) {
    if (streams.find(id) == kv::Method::lease_keep_alive) keep_alives_.insert(id);
  }
  const lease::Lessor& lessor = replica.lessor();
  if (!begin_turn(replica, replica.status(), now) || !lessor.is_primary()) return;
  for (const LeaseId lease : lessor.list()) {
    clock_.on_promised(lease, now + Duration::seconds(lessor.time_to_live(lease, now)->remaining_seconds));
    // Its revocation may have been refused, because of an alarm.
    if (lessor.is_expiring(lease)) clock_.on_revoking(replica.raft().last_index(), lease);
  }
}

void Countdown::on_input(const Input& input) {
  const auto* opened = get_if<StreamOpened>(&input.event);
  if (opened != nullptr && opened->method == kv::Method::lease_keep_alive) keep_alives_.insert(opened->id);
  if (const auto* closed = get_if<StreamClosed>(&input.event)) keep_alives_.erase(closed->id);
}

bool Countdown::begin_turn(const Replica& replica, const ReplicaStatus& status, Instant now) {
  const bool counts = counts_leases(replica, status);
  if (clock_.on_turn(now, counts ? std::optional(status.term) : std::nullopt, status.applied_index)) {
    const raft::Raft& raft = replica.raft();
    for (LogIndex index = status.applied_index.next(); index <= raft.last_index(); index = index.next())
      on_entry(raft.entry(index));
  }
  return counts;
}

LeaseId Countdown::on_entry(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::normal || entry.data.empty()) return {};
  const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
  if (!command) return {};
  if (const auto* note = get_if<kv::LeaseCheckpoint>(&command->body)) {
    for (const lease::Remaining& left : note->leases) clock_.on_noting(entry.index, left.id);
  }
  const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command->body);
  if (revoke == nullptr) return {};
  clock_.on_revoking(entry.index, LeaseId(revoke->id));
  return command->caller.kind == auth::Caller::Kind::member ? LeaseId(revoke->id) : LeaseId();
}

std::optional<Violation> Countdown::on_turn(const Replica& replica, const ReplicaStatus& status, const Effects& effects,
                                            Instant now) {
  if (!begin_turn(replica, status, now)) return std::nullopt;
  std::vector<BytesView> renewals;
  for (const Chunk& chunk : effects.chunks) {
    if (keep_alives_.contains(chunk.id)) renewals.push_back(chunk.parts.front().view());
  }
  for (const Envelope& envelope : effects.messages) {
    const auto* reply = get_if<LeaderReply>(&envelope.message);
    if (reply == nullptr || !reply->ok) continue;
    // The reply to a time-to-live request is the same message with the granted time in addition.
    const std::optional<Response> response = decode_response(TimeToLive{}, reply->message.view());
    const bool is_question = response && get_as<TimeToLiveReply>(response->reply).granted_seconds != 0;
    if (!is_question) renewals.push_back(reply->message.view());
  }
  for (const BytesView message : renewals) {
    const std::optional<KeepAliveMessage> renewed = decode_keep_alive(message);
    if (!renewed || renewed->ttl_seconds <= 0) continue;
    const LeaseId lease(renewed->lease);
    clock_.on_renewed(now, lease);
    if (renewed->term == status.term && !clock_.on_promised(lease, now + Duration::seconds(renewed->ttl_seconds)))
      return broken_promise(replica, now, lease, "renewed-after-end", "is renewed, though its end is in the log");
  }
  for (const raft::LogWrite& write : effects.log_writes) {
    for (const raft::Entry& entry : write.append) {
      const LeaseId lease = on_entry(entry);
      if (lease == LeaseId() || entry.term != status.term) continue;
      if (const Duration early = clock_.on_expired(now, lease); early > Duration())
        return broken_promise(replica, now, lease, "early-end",
                              "ends " + explain::span_text(early) + " before the time that was promised");
    }
  }
  return status.is_handing_over ? std::nullopt : clock_.on_turn_over(now, effects.wake_at);
}

}  // namespace metastore::sim
