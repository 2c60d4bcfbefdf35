#include "core/replica/router.h"

#include <algorithm>

#include "core/base/limit_line.h"
#include "core/base/overloaded.h"
#include "core/base/refusal_lines.h"
#include "core/kv/authorization.h"
#include "core/kv/command.h"
#include "core/kv/cost.h"
#include "core/replica/parts.h"
#include "core/replica/requests/responses.h"

namespace metastore {
namespace {

/// What is left of `room` after the tombstones of a request. It reads no more keys than fit.
template <typename Body>
std::uint64_t room_after(const Body&, const mvcc::Store&, std::uint64_t room) {
  return room;
}

std::uint64_t room_after(const kv::DeleteRangeRequest& deletion, const mvcc::Store& store, std::uint64_t room) {
  store.range(deletion.range, store.current_revision(), [&room](mvcc::Record record) {
    room = left_of(room, mvcc::deletion_bytes(1, record.key().size()));
    return room > 0;
  });
  return room;
}

/// Both branches count, because the comparisons come later.
std::uint64_t room_after(const kv::TxnRequest& txn, const mvcc::Store& store, std::uint64_t room) {
  for (const auto* branch : {&txn.success, &txn.failure}) {
    for (const kv::Operation& operation : *branch)
      room = visit([&](const auto& body) { return room_after(body, store, room); }, operation.request);
  }
  return room;
}

/// Under a lowered limit, the store may lack the room for all its tombstones. An entry that stops the member would do
/// so again at each start, so the client must delete in parts. Each part may take half of the room.
bool do_tombstones_fit(const kv::Request& request, const ReplicaState& state) {
  constexpr std::uint64_t harmless_bytes = 1 << 20;
  const std::uint64_t room = std::max(harmless_bytes, left_of(state.memory.loadable(), state.memory.kept()));
  if (state.store().deletion_bytes() <= room) return true;
  return visit([&](const auto& body) { return room_after(body, state.store(), room / 2); }, request.body()) > 0;
}

/// An entry that manages the cluster is judged by the name of its user alone. So a member must not propose one for a
/// token before it has caught up, or it could overlook a new password.
bool needs_current_password(const ClientRequest& client) {
  using enum kv::Method;
  const kv::Method method = client.method;
  return client.caller.has_logged_in() &&
         ((kv::is_auth(method) && method != authenticate) || method == compact || method == alarm ||
          method == member_add || method == member_remove || method == member_update || method == member_promote);
}

}  // namespace

bool Router::turns_away(RequestId id, Effects& effects) {
  if (state_.has_store && calls_.held_bytes() <= state_.memory.share(Use::calls)) return false;
  if (state_.has_store) {
    calls_.refuse_at(&Limits::memory_bytes_max, id, effects);
  } else {
    calls_.refuse(id, ErrorCode::stopped, effects);
  }
  return true;
}

void Router::on_request(Instant now, const ClientRequest& client, Effects& effects) {
  if (!state_.is_behind(client.caller) && !needs_current_password(client) && !state_.denies_on_arrival(now, client))
    return dispatch(now, client, effects);
  if (hold(now, client.id, client.deadline, effects)) calls_.admissions.add(client.id, client);
}

bool Router::hold(Instant now, RequestId id, Instant deadline, Effects& effects) {
  if (calls_.refuse_if_crowded(Waiting::For::read, id, effects)) return false;
  const Waiting::Key key = calls_.waiting.add(id, Waiting::For::read, now, deadline);
  calls_.admissions.begin(id, key);
  calls_.reads.gather({.key = key, .request = {kv::Method::status, {}, kv::StatusRequest{}}, .is_barrier = true});
  return true;
}

void Router::admit(Instant now, RequestId id, Effects& effects) {
  const Overloaded resume{
      [&](const ClientRequest& client) { dispatch(now, client, effects); },
      [&](const StreamRequest& message) { on_stream_request(now, message, effects); },
      [&](const StreamRequestsEnded& end) { end_requests(end, effects); },
      [](const auto&) { UNREACHABLE(); },
  };
  const std::optional<Admissions::Held> held = calls_.admissions.take(id);
  for (const Event& event : held->events) visit(resume, event);
}

void Router::dispatch(Instant now, const ClientRequest& client, Effects& effects) {
  // A health check must not fail for the load of clients.
  const bool is_probe = client.caller.kind == auth::Caller::Kind::member;
  if (!is_probe && turns_away(client.id, effects)) return;
  Result<kv::Request> decoded = kv::decode(client.method, client.message, state_.config.limits);
  if (!decoded) {
    // The quota is checked before the form, so an invalid write on a full member is told about the quota first.
    // That raises the alarm, which a learner must not do.
    if (!state_.is_learner() && !parts_.space.has_room(kv::cost(client.method, client.message.view()))) {
      return parts_.space.refuse(now, client, effects);
    }
    return effects.replies.push_back({client.id, decoded.error()});
  }
  const kv::Request& request = decoded.value();
  if (const auto refusal = state_.refusal_for_difference(request, client.caller))
    return calls_.refuse(client.id, *refusal, effects);
  if (state_.is_learner() && !is_probe && request.method() != kv::Method::status &&
      (request.method() != kv::Method::range || request.consistency() != kv::Consistency::local)) {
    return effects.replies.push_back({client.id, ErrorCode::learner});
  }
  // Reads are judged when they are served, and commands when they are applied.
  const kv::Consistency consistency = request.consistency();
  if (consistency == kv::Consistency::local || consistency == kv::Consistency::configured) {
    if (const auto denial = state_.denial(now, client.caller, request.body()))
      return calls_.refuse(client.id, *denial, effects);
  }
  // Only an entry of the log compares keys in several steps, so a large txn becomes one even if it only reads.
  const auto* txn = get_if<kv::TxnRequest>(&request.body());
  switch (consistency != kv::Consistency::proposed && is_large(txn) ? kv::Consistency::proposed : consistency) {
    case kv::Consistency::local:
      if (const auto* hash = get_if<kv::HashKvRequest>(&request.body())) {
        return parts_.key_hashes.begin(now, client, *hash, effects);
      }
      if (request.method() == kv::Method::defragment) return parts_.defragmentation.begin(now, client, effects);
      [[fallthrough]];
    case kv::Consistency::linearizable: {
      const bool is_local = consistency == kv::Consistency::local;
      if (!is_probe && calls_.refuse_if_crowded(Waiting::For::read, client.id, effects)) return;
      const Waiting::Key key =
          calls_.waiting.add(client.id, Waiting::For::read, now, client.deadline, client.caller.connection);
      if (client.method == kv::Method::lease_time_to_live && !state_.is_leader()) {
        return parts_.leader_calls.ask({key, client.method, client.message, client.caller});
      }
      Read read{key, std::move(decoded).value(), client.caller};
      return is_local ? calls_.reads.serve_later(std::move(read)) : calls_.reads.gather(std::move(read));
    }
    case kv::Consistency::proposed: {
      const std::uint64_t cost = visit([](const auto& body) { return kv::cost(body); }, request.body());
      if (!parts_.space.has_room(cost)) return parts_.space.refuse(now, client, effects);
      if ((cost > 0 && state_.memory.is_crowded()) || !do_tombstones_fit(request, state_))
        return calls_.refuse_at(&Limits::memory_bytes_max, client.id, effects);
      if (const auto* grant = get_if<kv::LeaseGrantRequest>(&request.body())) {
        return propose(now, parts_.leases.complete(client, *grant), request, effects);
      }
      return propose(now, client, request, effects);
    }
    case kv::Consistency::configured:
      return change_members(now, client, request, effects);
  }
  UNREACHABLE();
}

bool Router::is_large(const kv::TxnRequest* txn) const {
  const std::uint64_t at_once = state_.config.limits.txn_keys_at_once;
  return txn != nullptr && kv::keys_to_compare(state_.store(), *txn, at_once) > at_once;
}

void Router::propose(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects) {
  const auto* txn = get_if<kv::TxnRequest>(&request.body());
  const Limits& limits = state_.config.limits;
  const std::uint64_t allowance = parts_.proposals.allowance(client.method == kv::Method::lease_revoke);
  const std::uint64_t pending = calls_.waiting.proposals() + calls_.large_answers.of_proposals();
  if (calls_.refuse_if_crowded(Waiting::For::proposal, pending / allowance, client.id, effects)) return;
  if (const Limit limit = parts_.proposals.overload(allowance)) return calls_.refuse_at(limit, client.id, effects);
  const auth::Caller caller = state_.identify(now, client.caller);
  if (caller.kind == auth::Caller::Kind::bad_token)
    return calls_.refuse(client.id, ErrorCode::invalid_auth_token, effects);
  if (state_.denies_on_arrival(now, client)) return calls_.refuse(client.id, ErrorCode::permission_denied, effects);
  if (kv::command_size(client.method, client.message.size()) > limits.request_bytes_max) {
    return effects.replies.push_back({client.id, ErrorCode::request_too_large});
  }
  Bytes command = kv::encode_command(state_.next_proposal_id(), client.method, client.message.view(), caller,
                                     txn != nullptr ? kv::TxnRule::unbounded : kv::TxnRule::bounded);
  Proposal proposal{
      .key = calls_.waiting.add(client.id, Waiting::For::proposal, now, client.deadline, client.caller.connection),
      .command = std::move(command),
      .rewritten_bytes =
          visit([this](const auto& body) { return kv::rewritten_bytes(state_.store(), body); }, request.body()),
      .keeps_values = txn != nullptr && kv::rewritten_bytes(state_.store(), *txn, 1) > 0};
  if (trail_) trail_->proposed.emplace_back(proposal.key, client.id);
  if (parts_.quotas.is_on() && !parts_.quotas.admit(proposal.key, request))
    return parts_.quotas.hold({std::move(proposal), is_large(txn)}, request, caller);
  submit(now, std::move(proposal), is_large(txn), effects);
}

void Router::submit(Instant now, Proposal&& proposal, bool is_large_txn, Effects& effects) {
  if (is_large_txn) return parts_.large_transactions.add(std::move(proposal));
  parts_.proposals.on_client_proposal(now);
  if (proposal.rewritten_bytes > 0) return parts_.rewrites.add(std::move(proposal));
  parts_.health.on_proposed(now, proposal.key, proposal.command.size());
  parts_.proposals.append(now, std::move(proposal), effects);
}

void Router::change_members(Instant now, const ClientRequest& client, const kv::Request& request, Effects& effects) {
  const MembershipChange change = membership_change(request, client.asked_at);
  if (const auto reason = parts_.changes.unsafe(now, change)) return effects.replies.push_back({client.id, *reason});
  if (calls_.refuse_if_crowded(Waiting::For::proposal, client.id, effects)) return;
  const Bytes command = encode(change, state_.next_proposal_id());
  parts_.proposals.append(now,
                          {.key = calls_.waiting.add(client.id, Waiting::For::proposal, now, client.deadline),
                           .command = kv::with_caller(command.view(), state_.identify(now, client.caller)),
                           .type = raft::EntryType::conf_change},
                          effects);
}

void Router::open_stream(Instant now, const StreamOpened& stream, Effects& effects) {
  // A stopping member may still lead. It then expires leases, so it must serve the keep-alives that its peers forward.
  if (is_stopping_ && stream.method != kv::Method::snapshot && !LeaderCalls::is_from_peer(stream.id)) {
    return effects.stream_ends.push_back({stream.id, ErrorCode::stopped});
  }
  if (state_.differs() && stream.method != kv::Method::snapshot) {
    return effects.stream_ends.push_back({stream.id, ErrorCode::differs});
  }
  if (state_.is_learner() && stream.method != kv::Method::snapshot) {
    return effects.stream_ends.push_back({stream.id, ErrorCode::learner});
  }
  const bool lacks_leader = stream.require_leader && !state_.has_leader();
  if (lacks_leader) {
    const Instant until = parts_.leader.awaits_until(now, stream.deadline);
    if (until <= now) return effects.stream_ends.push_back({stream.id, ErrorCode::no_leader});
    parts_.leader.await(stream.id, until);
  }
  switch (stream.method) {
    case kv::Method::watch:
      calls_.watches.open(stream.id, stream.caller.connection, stream.takes_bundles);
      break;
    case kv::Method::lease_keep_alive:
      calls_.keep_alives.open(stream.id);
      break;
    case kv::Method::health_watch:
    case kv::Method::snapshot:
      break;
    default:
      UNREACHABLE();
  }
  calls_.streams.open(stream);
  if (lacks_leader || state_.is_behind(stream.caller)) hold(now, stream.id, Instant::never(), effects);
}

void Router::on_stream_request(Instant now, const StreamRequest& message, Effects& effects) {
  const std::optional<kv::Method> method = calls_.streams.find(message.id);
  if (!method.has_value()) return;  // The stream has ended, and the client does not know it yet.
  if (turns_away(message.id, effects)) return;
  if (calls_.admissions.holds(message.id)) {
    if (calls_.admissions.stream_bytes() < state_.config.limits.admission_bytes_max)
      return calls_.admissions.add(message.id, message);
    return calls_.refuse_at(&Limits::admission_bytes_max, message.id, effects);
  }
  if (*method == kv::Method::lease_keep_alive) return parts_.leases.keep_alive(now, message, effects);
  if (*method == kv::Method::health_watch) return watch_health(message, effects);
  if (*method == kv::Method::snapshot) return parts_.backups.begin(now, message, effects);
  ASSERT(*method == kv::Method::watch);
  request_watch(now, message, effects);
}

void Router::end_requests(const StreamRequestsEnded& end, Effects& effects) {
  // A watch continues, because its client still reads events.
  if (calls_.streams.find(end.id) != kv::Method::lease_keep_alive) return;
  if (calls_.admissions.holds(end.id)) return calls_.admissions.add(end.id, end);
  calls_.keep_alives.end_requests(end.id);
  if (calls_.keep_alives.is_finished(end.id)) calls_.end_stream(end.id, std::nullopt, effects);
}

void Router::request_watch(Instant now, const StreamRequest& message, Effects& effects) {
  const auto request = watch::decode(message.message.view());
  if (!request.has_value()) return calls_.end_stream(message.id, ErrorCode::undecodable, effects);
  std::optional<ErrorCode> denial;
  if (const auto* create = get_if<watch::CreateRequest>(&*request)) {
    const auth::Caller& caller = calls_.streams.caller(message.id);
    const auth::Caller user = state_.identify(now, caller);
    denial = kv::denial(state_.accounts(), state_.lessor(), user, kv::RangeRequest{create->range()});
    if (!denial.has_value()) calls_.watches.access().on_permitted(message.id, user);
    if (denial == ErrorCode::permission_denied) {
      effects.log_lines.push_back(refusal_line(denied_call_message, kv::path(kv::Method::watch), user.name.view(),
                                               caller.address.view(), text(*denial)));
    }
  }
  std::vector<watch::Response> responses;
  if (denial.has_value()) {
    calls_.watches.deny(message.id, *denial, state_.store(), state_.header(), responses);
  } else {
    const std::uint64_t refusals = calls_.watches.refusals();
    calls_.watches.request(message.id, *request, state_.store(), state_.header(), now, responses);
    if (calls_.watches.refusals() > refusals)
      effects.log_lines.push_back(limit_line(state_.memory.limit(Use::watchers)));
  }
  Calls::send(std::move(responses), effects);
  if (calls_.watches.is_flooded(message.id)) calls_.refuse_at(&Limits::admission_bytes_max, message.id, effects);
}

void Router::watch_health(const StreamRequest& message, Effects& effects) {
  const Result<kv::Request> request = kv::decode(kv::Method::health_watch, message.message, state_.config.limits);
  if (!request) return calls_.end_stream(message.id, request.error(), effects);
  // The stream stays open until the client or this member ends it.
  const bool is_known = get_as<kv::HealthCheckRequest>(request.value().body()).service.empty();
  if (is_known) calls_.streams.follow_health(message.id);
  const Bytes response = health_response(is_known ? parts_.defragmentation.health() : HealthStatus::service_unknown);
  effects.chunks.push_back({message.id, response.size(), {response}});
}

void Router::stop(Effects& effects) {
  is_stopping_ = true;
  end_endless_streams(effects);
}

void Router::end_endless_streams(Effects& effects) {
  for (const RequestId id : calls_.streams.all()) {
    if (calls_.streams.find(id) != kv::Method::snapshot) calls_.end_stream(id, ErrorCode::stopped, effects);
  }
}

void Router::resume(Instant now, Effects& effects) {
  for (const Waiting::Key key : std::exchange(admitted_, {})) {
    if (const auto id = calls_.waiting.take(key)) admit(now, *id, effects);
  }
  for (PrefixQuotas::Write& write : parts_.quotas.take_admitted())
    submit(now, std::move(write.proposal), write.is_large, effects);
}

void Router::take_confirmed_reads() {
  for (Read& read : calls_.reads.take_ready(state_.applied_index)) {
    if (read.is_barrier) {
      admitted_.push_back(read.key);
      continue;
    }
    if (read.request.method() == kv::Method::lease_keep_alive) {
      if (const auto stream = calls_.waiting.find(read.key)) calls_.keep_alives.confirm(*stream, read.key);
      continue;
    }
    calls_.reads.serve_later(std::move(read));
  }
  if (!state_.config.has_fast_keep_alives || !state_.lessor().is_primary()) return;
  calls_.reads.take_early([&](const Read& read) {
    if (!read.is_fast) return false;
    if (const auto stream = calls_.waiting.find(read.key)) calls_.keep_alives.confirm(*stream, read.key);
    return true;
  });
}

void Router::refuse_late(Instant now, Effects& effects) {
  bool any = false;
  // A removed member learns the outcome of no more requests.
  if (parts_.peers.has_left()) parts_.proposals.refuse_lost(effects);
  while (parts_.peers.has_left() && !calls_.waiting.empty()) {
    any = true;
    const RequestId id = calls_.waiting.take_expired(Instant::never())->request;
    const bool has_not_begun = calls_.admissions.holds(id) && !calls_.streams.find(id).has_value();
    calls_.refuse(id, has_not_begun ? ErrorCode::no_leader : ErrorCode::stopped, effects);
  }
  while (const auto expired = calls_.waiting.take_expired(now)) {
    any = true;
    ++(expired->what == Waiting::For::proposal ? state_.counts.proposals_failed : state_.counts.reads_late);
    calls_.refuse(expired->request, explain_timeout(*expired), effects);
  }
  if (!any) return;
  parts_.proposals.forget_late();
  parts_.leader_calls.forget_late();
  parts_.logins.forget_late();
  parts_.quotas.forget_late();
  parts_.large_transactions.forget_late();
  parts_.rewrites.forget_late();
  calls_.reads.forget_late(calls_.waiting);
  calls_.whole_reads.forget_late(calls_.waiting);
}

ErrorCode Router::explain_timeout(const Waiting::Expired& expired) const {
  if (expired.error != ErrorCode::timeout || expired.what != Waiting::For::proposal) return expired.error;
  // As in etcd, a change of leader explains the timeout of a proposal made up to two election timeouts before it.
  const Instant led_since = parts_.leader.led_since();
  const bool is_of_former_leader =
      expired.since > led_since - state_.config.election_timeout * 2 && expired.since < led_since;
  if (is_of_former_leader) return ErrorCode::leader_failed;
  if (!state_.has_leader()) return expired.error;
  const auto was_connected = [&](MemberId id) { return parts_.changes.is_connected(id, expired.since); };
  if (!state_.is_leader()) {
    return was_connected(state_.raft.leader()) ? expired.error : ErrorCode::connection_lost;
  }
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  const auto connected = static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), was_connected));
  return connected * 2 > voters.size() ? expired.error : ErrorCode::connection_lost;
}

}  // namespace metastore
