#include "core/replica/requests/leader_calls.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/kv/origin.h"
#include "core/kv/response.h"
#include "core/proto/field_numbers.h"

namespace metastore {
namespace {

std::optional<kv::Method> method_of(BytesView wanted) {
  for (const kv::Method method : {kv::Method::lease_keep_alive, kv::Method::lease_time_to_live}) {
    if (kv::name(method) == wanted) return method;
  }
  return std::nullopt;
}

Bytes without_keys(BytesView time_to_live) {
  kv::LeaseTimeToLiveRequest request;
  ASSERT(kv::read(time_to_live, request));
  return kv::build_message([&](auto& out) { out.varint(proto::LeaseTimeToLiveRequest::ID, request.id); });
}

/// It is never empty.
Bytes only_times(BytesView time_to_live) {
  using F = proto::LeaseTimeToLiveResponse;
  return kv::build_message([&](auto& out) {
    out.part(F::header, {});
    for (kv::WireReader field(time_to_live); field.next();) {
      if (field.tag() % 8 == 0) out.varint(field.tag() >> 3, field.u64());
    }
  });
}

/// A client counts the time to live of a renewal from its receipt. None if nothing remains of it.
std::optional<Bytes> shortened(const Bytes& response, Duration waited) {
  constexpr auto field = proto::LeaseKeepAliveResponse::TTL;
  std::int64_t seconds = 0;
  if (!kv::read_fields(response.view(), kv::field(field, seconds)) || seconds <= 0) return response;
  seconds -= waited.milliseconds() / 1'000;
  if (seconds <= 0) return std::nullopt;
  // Of a field that occurs twice, the last one counts.
  return kv::build_message([&](auto& out) {
    out.raw(response.view());
    out.varint(field, seconds);
  });
}

}  // namespace

void LeaderCalls::send(Instant now, Effects& effects) {
  if (!state_.is_leader()) newest_of_.clear();
  const std::pair leader(state_.raft.leader(), state_.raft.term());
  const bool is_other = std::exchange(asked_, leader) != leader;
  while (!repeated_.empty() && !calls_.waiting.contains(repeated_.begin()->second.key))
    repeated_.erase(repeated_.begin());
  std::erase_if(sent_, [&](auto& call) {
    if (!is_other && now < call.second.asked_at + state_.config.election_timeout) return false;
    repeated_.insert(call);
    unsent_.push_back(std::move(call.second));
    return true;
  });
  if (!state_.has_leader()) return;
  for (Call& call : std::exchange(unsent_, {})) {
    if (!calls_.waiting.contains(call.key)) continue;
    if (state_.is_leader()) {
      // The message was decoded before, so decoding cannot fail.
      calls_.reads.gather({call.key, kv::decode(call.method, call.message, state_.config.limits).value(), call.caller});
      continue;
    }
    auth::Caller caller = state_.identify(now, call.caller);
    if (caller.kind == auth::Caller::Kind::bad_token) {
      calls_.answer(call.key, ErrorCode::invalid_auth_token, effects);
      continue;
    }
    // The leader judges the permissions. A change of another user meanwhile must not end a stream of keep-alives.
    if (call.caller.kind == auth::Caller::Kind::token) caller.proven_at = auth::ageless;
    call.asked_at = now;
    const Bytes message = call.leaves_keys_out ? without_keys(call.message.view()) : call.message;
    const Bytes called = kv::with_caller(message.view(), caller);
    state_.send(state_.raft.leader(), LeaderCall{.term = state_.raft.term(),
                                                 .id = ++last_call_,
                                                 .method = Bytes::copy_of(kv::name(call.method)),
                                                 .message = kv::with_run_id(called.view(), state_.config.run_id)});
    sent_.emplace(last_call_, std::move(call));
  }
}

void LeaderCalls::on_reply(Instant now, const LeaderReply& reply, Effects& effects) {
  if (const auto late = repeated_.extract(reply.id); late && reply.ok && reply.term == state_.raft.term()) {
    const Call& call = late.mapped();
    const bool is_renewal = call.method == kv::Method::lease_keep_alive;
    if (const auto response = is_renewal ? shortened(reply.message, now - call.asked_at) : reply.message)
      respond(call, *response, effects);
  }
  const auto found = sent_.find(reply.id);
  if (found == sent_.end()) return;
  // The leader could not tell the outcome, so the call is sent again.
  if (!reply.ok && outcome(reply.error) == Outcome::unknown) return;
  Call call = std::move(found->second);
  sent_.erase(found);
  if (!reply.ok && reply.error == ErrorCode::reply_too_large && !std::exchange(call.leaves_keys_out, true)) {
    return ask(std::move(call));
  }
  if (!reply.ok) return calls_.answer(call.key, reply.error, effects);
  respond(call, reply.message, effects);
}

void LeaderCalls::respond(const Call& call, const Bytes& response, Effects& effects) {
  const std::optional<RequestId> id = calls_.waiting.find(call.key);
  if (!id.has_value()) return;
  Bytes message = kv::with_member(response.view(), state_.config.member);
  if (call.method == kv::Method::lease_keep_alive) {
    return calls_.keep_alives.answer(*id, call.key, std::move(message));
  }
  const std::uint64_t free_bytes =
      std::max(small_answer_bytes, calls_.scheduler.reply_bytes_max(call.caller.connection));
  if (!call.leaves_keys_out && message.size() <= free_bytes)
    return calls_.answer(call.key, std::move(message), effects);
  calls_.reads.gather({.key = call.key,
                       .request = kv::decode(call.method, call.message, state_.config.limits).value(),
                       .caller = call.caller,
                       .leaders_answer = only_times(message.view())});
}

Bytes LeaderCalls::with_keys(const Read& read) const {
  kv::LeaseTimeToLiveResponse response{.revision = state_.store().current_revision(),
                                       .id = LeaseId(get_as<kv::LeaseTimeToLiveRequest>(read.request.body()).id),
                                       .remaining_seconds = -1};
  if (state_.lessor().exists(response.id)) {
    response.remaining_seconds = 0;
    ASSERT(kv::read_fields(read.leaders_answer.view(),
                           kv::field(proto::LeaseTimeToLiveResponse::TTL, response.remaining_seconds),
                           kv::field(proto::LeaseTimeToLiveResponse::grantedTTL, response.granted_seconds)));
    response.keys = state_.lessor().keys(response.id).value();
  }
  return kv::encode(state_.header(), response);
}

std::optional<ClientRequest> LeaderCalls::accept(MemberId from, const LeaderCall& call) {
  const std::optional<kv::Method> method = method_of(call.method.view());
  // A member that asked the wrong leader asks again once it knows the right one.
  if (!method.has_value() || !state_.is_leader() || call.term != state_.raft.term()) return std::nullopt;
  // A copied or superseded call may have been answered already. Serving it now would renew the lease too late.
  std::uint64_t& newest = newest_of_[kv::sender_of(from, call.message.view())];
  if (call.id <= newest) return std::nullopt;
  newest = call.id;
  const RequestId id((std::uint64_t{1} << 63) | ++last_peer_call_);
  peer_calls_.emplace(id, PeerCall{from, call.term, call.id});
  return ClientRequest{
      .id = id, .method = *method, .message = call.message, .caller = kv::caller_of(call.message.view())};
}

void LeaderCalls::reply_to_peers(Effects& effects) {
  if (peer_calls_.empty()) return;
  std::erase_if(effects.replies, [&](const Reply& answer) {
    if (!is_from_peer(answer.id)) return false;
    reply(answer.id, answer.result, effects);
    return true;
  });
  std::erase_if(effects.chunks, [&](const Chunk& chunk) {
    if (!is_from_peer(chunk.id)) return false;
    ASSERT(chunk.parts.size() == 1);
    calls_.close(chunk.id);
    reply(chunk.id, chunk.parts.front(), effects);
    return true;
  });
  std::erase_if(effects.stream_ends, [&](const StreamEnd& end) {
    if (!is_from_peer(end.id)) return false;
    reply(end.id, end.error.value_or(ErrorCode::leader_changed), effects);
    return true;
  });
}

void LeaderCalls::reply(RequestId id, const Variant<Bytes, ErrorCode>& result, Effects& effects) {
  const auto found = peer_calls_.find(id);
  if (found == peer_calls_.end()) return;
  LeaderReply reply{.term = found->second.term, .id = found->second.id};
  if (const auto* error = get_if<ErrorCode>(&result)) {
    // The follower then asks again, by when another member leads.
    reply.error = *error == ErrorCode::differs ? ErrorCode::leader_changed : *error;
  } else {
    reply.ok = true;
    reply.message = get_as<Bytes>(result);
  }
  effects.messages.push_back({state_.config.member, found->second.from, std::move(reply)});
  peer_calls_.erase(found);
}

void LeaderCalls::forget_late() {
  std::erase_if(unsent_, [this](const Call& call) { return !calls_.waiting.contains(call.key); });
  std::erase_if(sent_, [this](const auto& call) { return !calls_.waiting.contains(call.second.key); });
}

Instant LeaderCalls::wake_at(Instant now) const {
  if (!unsent_.empty() && state_.has_leader()) return now;
  return sent_.empty() ? Instant::never() : sent_.begin()->second.asked_at + state_.config.election_timeout;
}

}  // namespace metastore
