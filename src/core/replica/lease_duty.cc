#include "core/replica/lease_duty.h"

#include <utility>

#include "core/base/assert.h"
#include "core/kv/command.h"

namespace metastore {

void LeaseDuty::begin_to_count_down(Instant now) {
  if (!state_.is_leader() || state_.lessor().is_primary()) return;
  // The countdown of the former leader is unknown. Each lease starts with the time that was last noted, else with its
  // full time. An election timeout is added, because the former leader may have renewed the lease meanwhile.
  state_.lessor().promote(now, state_.config.election_timeout);
  term_ = state_.raft.term();
  last_proposed_ = LogIndex();
}

void LeaseDuty::stop_if_deposed() {
  if (!state_.lessor().is_primary() || (state_.is_leader() && term_ == state_.raft.term())) return;
  state_.lessor().demote();
  // With a hung disk, this member gets no read confirmed in the next term. The next leader can still renew.
  calls_.reads.visit_unconfirmed([this](const Read& read) {
    const std::optional<RequestId> stream = calls_.waiting.find(read.key);
    if (read.request.method() != kv::Method::lease_keep_alive || !stream || LeaderCalls::is_from_peer(*stream)) return;
    leader_calls_.ask(
        {read.key, read.request.method(), Bytes::copy_of(read.request.message()), calls_.streams.caller(*stream)});
  });
}

void LeaseDuty::count_down(Instant now) {
  lease::Lessor& lessor = state_.lessor();
  // While leadership is being transferred, nothing can be proposed. The next leader starts its own countdown.
  if (!lessor.is_primary() || !state_.raft.accepts_proposals()) return;
  const auto note = [&](const std::vector<lease::Remaining>& notes) {
    return state_.propose_as_leader(now, kv::encode_lease_checkpoint(state_.next_proposal_id(), notes));
  };
  if (lessor.has_resets()) note(lessor.take_resets());
  if (is_proposing()) return;
  for (const LeaseId id : lessor.take_expired(now, state_.config.limits.lease_expiries_a_step)) {
    last_proposed_ = state_.propose_as_leader(now, kv::encode_lease_revoke(state_.next_proposal_id(), id));
  }
  if (!lessor.has_due_notes(now)) return;
  const std::vector<lease::Remaining> notes =
      lessor.take_notes(now, state_.config.limits.lease_checkpoints_a_step, await_revocations());
  if (!notes.empty()) last_proposed_ = note(notes);
}

std::set<LeaseId> LeaseDuty::await_revocations() {
  std::set<LeaseId> leases;
  for (LogIndex index = state_.applied_index.next(); index <= state_.raft.last_index(); index = index.next()) {
    const std::optional<kv::Command> command = kv::decode_command(state_.raft.entry(index).data.view());
    if (!command) continue;
    const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command->body);
    if (revoke == nullptr) continue;
    leases.insert(LeaseId(revoke->id));
    last_proposed_ = index;
  }
  return leases;
}

Instant LeaseDuty::wake_at(Instant now) const {
  if (!state_.raft.accepts_proposals()) return Instant::never();
  if (state_.lessor().has_resets()) return now;
  return is_proposing() ? Instant::never() : state_.lessor().wake_at();
}

ClientRequest LeaseDuty::complete(const ClientRequest& client, const kv::LeaseGrantRequest& grant) {
  const std::int64_t ttl_seconds_min = state_.config.lease_ttl_seconds_min();
  if (grant.id != 0 && grant.ttl_seconds >= ttl_seconds_min) return client;
  ClientRequest completed = client;
  completed.message = kv::with_lease(client.message.view(), grant.id != 0 ? LeaseId() : draw_id(),
                                     grant.ttl_seconds >= ttl_seconds_min ? 0 : ttl_seconds_min);
  return completed;
}

LeaseId LeaseDuty::draw_id() {
  // A former client would keep a lease with a reused id alive. 63 random bits make reuse practically impossible.
  for (;;) {
    const LeaseId id(static_cast<std::int64_t>(ids_.next() >> 1));
    if (id != LeaseId() && !state_.lessor().exists(id)) return id;
  }
}

void LeaseDuty::keep_alive(Instant now, const StreamRequest& message, Effects& effects) {
  Result<kv::Request> request = kv::decode(kv::Method::lease_keep_alive, message.message, state_.config.limits);
  if (!request) return calls_.end_stream(message.id, request.error(), effects);
  if (calls_.refuse_if_crowded(Waiting::For::read, message.id, effects)) return;
  const LeaseId lease(get_as<kv::LeaseKeepAliveRequest>(request.value().body()).id);
  const Waiting::Key key = calls_.waiting.add(message.id, Waiting::For::read, now, Instant::never());
  calls_.keep_alives.add(message.id, key, lease);
  const auth::Caller& caller = calls_.streams.caller(message.id);
  if (!state_.is_leader()) return leader_calls_.ask({key, kv::Method::lease_keep_alive, message.message, caller});
  // As in etcd, this is decided once. A lease that appears later may have its revocation among the committed entries.
  const bool is_fast =
      state_.config.has_fast_keep_alives && state_.lessor().exists(lease) && !LeaderCalls::is_from_peer(message.id);
  calls_.reads.gather({.key = key, .request = std::move(request).value(), .is_fast = is_fast});
}

void LeaseDuty::answer_keep_alives(Instant now, Effects& effects) {
  KeepAlives& keep_alives = calls_.keep_alives;
  for (const RequestId stream : keep_alives.answerable()) {
    while (keep_alives.is_answerable(stream) && answer_first(now, stream, effects)) {
    }
    if (calls_.streams.find(stream).has_value() && keep_alives.is_finished(stream)) {
      calls_.end_stream(stream, std::nullopt, effects);
    }
  }
}

bool LeaseDuty::answer_first(Instant now, RequestId stream, Effects& effects) {
  lease::Lessor& lessor = state_.lessor();
  const KeepAlives::Asked asked = calls_.keep_alives.front(stream);
  const auto send = [&](const Bytes& message) {
    ASSERT(calls_.waiting.take(asked.key).has_value());
    calls_.keep_alives.pop(stream);
    effects.chunks.push_back({stream, message.size(), {message}});
    return true;
  };
  if (asked.answer.has_value()) return send(*asked.answer);
  const auth::Caller& caller = calls_.streams.caller(stream);
  if (!lessor.is_primary()) {
    // This member has lost leadership since it was confirmed, so the new leader must answer.
    if (LeaderCalls::is_from_peer(stream)) {
      calls_.end_stream(stream, ErrorCode::leader_changed, effects);
    } else {
      calls_.keep_alives.unconfirm(stream);
      leader_calls_.ask({asked.key, kv::Method::lease_keep_alive, kv::encode_keep_alive(asked.lease), caller});
    }
    return false;
  }
  // The permission depends on the keys of the lease.
  if (state_.accounts().is_enabled() && state_.applier->is_half_applied()) return false;
  if (const auto denial = state_.denial(now, caller, kv::LeaseKeepAliveRequest{asked.lease.value()})) {
    calls_.end_stream(stream, *denial, effects);
    return false;
  }
  // An expired lease is not renewed. The answer waits until the revocation is applied or lost.
  if (lessor.is_expiring(asked.lease)) return false;
  // A lease with a noted remaining time is renewed only after the log has noted its full time. Otherwise the next
  // leader would start from the old note.
  if (lessor.is_cut_short(asked.lease)) {
    lessor.reset(asked.lease);
    return false;
  }
  return send(kv::encode(state_.header(),
                         kv::LeaseKeepAliveResponse{.revision = state_.store().current_revision(),
                                                    .id = asked.lease,
                                                    .ttl_seconds = lessor.renew(asked.lease, now).value_or(0)}));
}

}  // namespace metastore
