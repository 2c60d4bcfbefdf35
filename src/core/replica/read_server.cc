#include "core/replica/read_server.h"

#include <algorithm>

#include "core/kv/cost.h"
#include "core/kv/first_key.h"
#include "core/replica/parts.h"
#include "core/replica/requests/reply_cost.h"
#include "core/replica/requests/responses.h"
#include "core/replica/stored/cluster_version.h"

namespace metastore {

void ReadServer::run(Instant now, Effects& effects) {
  std::uint64_t bytes_left = state_.config.limits.range_bytes_a_step;
  const auto key_at = [this](std::size_t number) {
    const kv::Request& request = calls_.reads.ready()[number].request;
    return kv::has_keys(request.method()) ? kv::first_key(request.method(), request.message()) : BytesView();
  };
  for (std::size_t warmed = 0; calls_.reads.has_ready() && bytes_left > 0; --warmed) {
    if (warmed == 0) warmed = state_.store().warm(calls_.reads.ready().size(), key_at);
    bytes_left = left_of(bytes_left, take(now, calls_.reads.take_next(), false, effects));
  }
}

void ReadServer::produce(Instant now, RequestId id, Effects& effects) {
  Read read = calls_.whole_reads.take(id);
  const std::uint64_t connection = read.caller.connection;
  calls_.scheduler.on_made(connection, take(now, std::move(read), true, effects));
}

std::uint64_t ReadServer::take(Instant now, Read&& read, bool is_granted, Effects& effects) {
  const auto is_of_client = [&] {
    const std::optional<RequestId> id = calls_.waiting.find(read.key);
    return id.has_value() && !LeaderCalls::is_from_peer(*id);
  };
  const ReplyCost cost(effects, *state_.applier);
  const kv::Method method = read.request.method();
  state_.holds.release({mvcc::Holder::Kind::read, read.key});
  if (state_.applier->is_half_applied() &&
      (method == kv::Method::lease_time_to_live || method == kv::Method::lease_leases)) {
    // Defer the read to another round, because a lease's keys would expose the half-applied entry.
    calls_.reads.gather(std::move(read));
  } else if (parts_.quotas.holds(read.key)) {
    decide_write(now, read, effects);
  } else if (!state_.has_store && read.caller.kind != auth::Caller::Kind::member) {
    calls_.answer(read.key, ErrorCode::stopped, effects);
  } else if (const auto refusal = state_.refusal_for_difference(read.request, read.caller)) {
    calls_.answer(read.key, *refusal, effects);
  } else if (const auto denial = state_.denial(now, read.caller, read.request.body())) {
    calls_.answer(read.key, *denial, effects);
  } else if (method == kv::Method::lease_time_to_live && read.leaders_answer.empty() && !state_.is_leader() &&
             is_of_client()) {
    // This member has lost leadership since the call came, so the new leader must answer.
    parts_.leader_calls.ask({read.key, method, Bytes::copy_of(read.request.message()), read.caller});
  } else if (const std::uint64_t bytes = is_granted || kv::has_keys(method) ? 0 : bytes_to_grant(read); bytes > 0) {
    await_grant(std::move(read), bytes, effects);
    return bytes;
  } else if (!read.leaders_answer.empty()) {
    calls_.answer(read.key, parts_.leader_calls.with_keys(read), effects);
  } else if (method == kv::Method::authenticate && calls_.waiting.contains(read.key)) {
    parts_.logins.begin(read.key, get_as<kv::AuthRequest>(read.request.body()).user, effects);
  } else if (awaits_values(read, effects)) {
    // It is served again when they have come.
  } else if (const auto asker = calls_.waiting.take_asker(read.key)) {
    if (kv::has_keys(method)) calls_.watches.on_read(read.caller.connection);
    serve(now, read.request, *asker, effects);
  }
  return cost.bytes();
}

std::uint64_t ReadServer::bytes_to_grant(const Read& read) const {
  const std::optional<RequestId> id = calls_.waiting.find(read.key);
  if (!id.has_value()) return 0;
  const std::uint64_t bytes = state_.applier->listed_bytes(read.request);
  // A peer's call takes no room of the clients.
  const std::uint64_t free_bytes = LeaderCalls::is_from_peer(*id)
                                       ? parts_.leader_calls.reply_bytes_max()
                                       : calls_.scheduler.reply_bytes_max(read.caller.connection);
  return bytes > free_bytes ? bytes : 0;
}

void ReadServer::await_grant(Read read, std::uint64_t bytes, Effects& effects) {
  const RequestId id = *calls_.waiting.find(read.key);
  // That peer then reads the keys itself.
  if (LeaderCalls::is_from_peer(id)) return calls_.answer(read.key, ErrorCode::reply_too_large, effects);
  if (bytes <= PoolLevel{state_.memory.share(Use::answers)}.mark())
    return calls_.whole_reads.add(id, std::move(read), bytes);
  calls_.waiting.take(read.key);
  calls_.refuse_at(&Limits::memory_bytes_max, id, effects);
}

void ReadServer::decide_write(Instant now, Read& read, Effects& effects) {
  const Waiting::Key key = read.key;
  if (const auto error = state_.has_store ? state_.denial(now, read.caller, read.request.body()) : ErrorCode::stopped) {
    calls_.answer(key, *error, effects);
  } else if (!parts_.quotas.can_compare(read.request) || !awaits_values(read, effects)) {
    parts_.quotas.decide(read, effects);
  }
  if (!calls_.waiting.contains(key)) parts_.quotas.forget(key);
}

bool ReadServer::awaits_values(Read& read, Effects& effects) {
  const mvcc::Store& store = state_.store();
  if (!store.values().has_missing() || !calls_.waiting.contains(read.key)) return false;
  const std::vector<mvcc::Record> records = state_.applier->values_to_read(read.request);
  std::uint64_t bytes = 0;
  for (const mvcc::Record record : records) bytes += record.is_missing() ? record.size() : 0;
  // A large get is answered like a list, which fetches its own values.
  if (read.request.method() == kv::Method::range && bytes > calls_.scheduler.reply_bytes_max(read.caller.connection))
    return false;
  if (const Limit limit = state_.memory.exceeded(Use::reads, bytes, &Limits::held_values_bytes_max)) {
    calls_.refuse_at(limit, *calls_.waiting.take(read.key), effects);
  } else if (bytes > 0) {
    // Its keys may change meanwhile. Their new values stay in memory, so that it never waits twice.
    state_.holds.hold({mvcc::Holder::Kind::read, read.key}, store.values(), records, store.current_revision());
    calls_.reads.suspend(std::move(read));
  }
  return bytes > 0;
}

void ReadServer::serve(Instant now, const kv::Request& request, const Asker& asker, Effects& effects) {
  const RequestId id = asker.id;
  const auto reply = [&](Bytes response) { effects.replies.push_back({id, std::move(response)}); };
  switch (request.method()) {
    case kv::Method::member_list:
      return reply(members_response(state_.header(), state_.members));
    case kv::Method::status:
      return reply(status_response(state_.header(), status()));
    case kv::Method::health_check:
      if (!get_as<kv::HealthCheckRequest>(request.body()).service.empty()) {
        return calls_.refuse(id, ErrorCode::unknown_service, effects);
      }
      return reply(health_response(parts_.defragmentation.health()));
    case kv::Method::txn:
    case kv::Method::range_stream:
      return list(request, asker, effects);
    case kv::Method::range:
      if (get_if<kv::RangeRequest>(&request.body())->range.is_single()) break;
      return list(request, asker, effects);
    case kv::Method::hash:
      return reply(hash_response(state_.header(), state_.store().current_revision(), state_.hash()));
    case kv::Method::downgrade:
      if (state_.cluster_version.empty()) return calls_.refuse(id, ErrorCode::cluster_version_unavailable, effects);
      // A downgrade is refused, because it asks for the format of an earlier etcd.
      if (const auto& asked = get_as<kv::DowngradeRequest>(request.body());
          asked.action != kv::DowngradeAction::cancel) {
        // Clients compare etcd's texts, so only a refusal that etcd would not give has our advice.
        const bool is_valid = is_downgrade_target(asked.version, state_.cluster_version);
        return calls_.refuse(
            id, is_valid ? ErrorCode::downgrade_needs_revert : ErrorCode::invalid_downgrade_target_version, effects);
      }
      return reply(downgrade_response(state_.header(), state_.store().current_revision(), state_.cluster_version));
    case kv::Method::move_leader:
      return parts_.transfers.begin(now, get_as<kv::MoveLeaderRequest>(request.body()), id, asker.deadline, effects);
    default:
      break;
  }
  Result<Bytes> response =
      state_.applier->read(request, state_.header(), now, calls_.scheduler.reply_bytes_max(asker.connection));
  if (!response && response.error() == ErrorCode::reply_too_large) return list(request, asker, effects);
  if (!response) return effects.replies.push_back({id, response.error()});
  reply(std::move(response).value());
}

void ReadServer::list(const kv::Request& request, const Asker& asker, Effects& effects) {
  const RequestId id = asker.id;
  const std::uint64_t pending = calls_.large_answers.size() - calls_.large_answers.of_proposals();
  if (calls_.refuse_if_crowded(Waiting::For::read, pending, id, effects)) return;
  const std::uint64_t work_bytes = state_.applier->work_bytes();
  Result<kv::Answer> answer = state_.applier->list(request, state_.header());
  calls_.scheduler.report({id, state_.applier->work_bytes() - work_bytes});
  if (!answer) return effects.replies.push_back({id, answer.error()});
  calls_.large_answers.begin(state_.store(), asker, std::move(answer).value(), effects);
}

ReplicaStatus ReadServer::status() const {
  return {.leader = state_.raft.leader(),
          .is_leader = state_.is_leader(),
          .is_learner = state_.is_learner(),
          .term = state_.raft.term(),
          .commit_index = state_.raft.commit_index(),
          .applied_index = state_.applied_index,
          .revision = state_.store().current_revision(),
          .size_in_use_bytes = kv::size_in_use(*state_.applier),
          .size_bytes = parts_.space.quota().size_bytes(),
          .quota_bytes = parts_.space.quota().bytes(),
          .alarms = state_.applier->alarms().list(kv::AlarmType::none),
          .cluster_version = state_.cluster_version,
          .is_published = state_.is_published(),
          .is_idle = calls_.waiting.empty() && calls_.large_answers.size() == 0 && parts_.backups.is_idle(),
          .is_handing_over = state_.raft.transferee() != MemberId(),
          .is_removed = parts_.peers.has_left(),
          .differs = state_.differs()};
}

}  // namespace metastore
