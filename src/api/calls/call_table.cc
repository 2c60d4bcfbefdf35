#include "api/calls/call_table.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/calls/logged_request.h"
#include "api/calls/recount.h"
#include "api/grpc/rpc.h"
#include "core/base/assert.h"
#include "core/base/refusal_lines.h"
#include "core/base/scheduler.h"
#include "core/base/text.h"
#include "core/kv/first_key.h"
#include "core/kv/request.h"

namespace metastore::api {
namespace {

/// A slow processor checks a password with the default cost in this time.
constexpr Duration login_work_max = Duration::milliseconds(100);

bool may_be_read(kv::Method method) {
  return method == kv::Method::range || method == kv::Method::range_stream || method == kv::Method::txn;
}

}  // namespace

CallTable::Call& CallTable::add(const CallStart& start, bool is_counted) {
  ASSERT(start.id == unary_first_.plus(unary_.size()));
  if (is_counted) counts_.started(start.method, start.context.client_version);
  return unary_.push_back({.sink = &start.sink,
                           .tag = start.tag,
                           .account = start.account,
                           .method = start.method,
                           .require_leader = start.context.require_leader,
                           .is_counted = is_counted,
                           .deadline = start.context.deadline,
                           .began = loop_.now()});
}

void CallTable::begin(const CallStart& start, std::uint64_t request_bytes) {
  add(start, true).received_bytes = static_cast<std::uint32_t>(request_bytes);
  counts_.received(start.method, request_bytes);
}

void CallTable::begin_stream(const CallStart& start) {
  add(start, true);
  // A stream may stay for long, and would keep the places of all unary calls behind it.
  streams_.emplace(start.id, take_unary(start.id));
}

bool CallTable::submit(RequestId id, Bytes request, const port::Credentials& credentials) {
  Call& call = unary(id);
  if (call.sink == nullptr) {
    take_unary(id);
    return true;
  }
  call.client = call.account->label.of(credentials, facts_);
  if (kv::has_keys(call.method)) {
    const BytesView key = kv::first_key(call.method, request.view());
    call.prefix = ledger_.prefix_of(key);
    call.logged = part_to_log(call.method, request, key);
  }
  // The console needs Status, which asks no other member.
  if (sends_away(*call.account) && call.method != kv::Method::status) {
    refuse(id, ErrorCode::no_leader);
    return false;
  }
  const bool lacks_leader = call.require_leader && !facts_.has_leader();
  if (lacks_leader && facts_.awaits_leader_until(call.deadline) <= loop_.now()) {
    refuse(id, ErrorCode::no_leader);
    return false;
  }
  const bool is_queued = !lacks_leader && budget_.is_large_request(request.size());
  if (!is_queued && !budget_.may_submit()) {
    call.account->report(budget_.limit(Pool::requests), "a call is refused: too many wait for their answers");
    refuse(id, ErrorCode::too_many_requests);
    return false;
  }
  call.is_submitted = true;
  if (may_be_read(call.method)) call.read = request;
  const WallTime asked_at = call.method == kv::Method::member_add ? loop_.wall_now() : WallTime();
  if (is_queued) {
    call.log_turn =
        large_.add({id, call.method, std::move(request), call.deadline, asked_at}, credentials, *call.account);
    post_large();
    return true;
  }
  charge(call, request.size());
  if (!lacks_leader) {
    inbox_.post_call(ClientRequest{id, call.method, std::move(request), call.deadline, asked_at}, credentials);
    return true;
  }
  hold({{id, call.method, std::move(request), call.deadline, asked_at},
        credentials,
        facts_.awaits_leader_until(call.deadline)});
  return true;
}

void CallTable::hold(Held held) {
  held_until_ = std::min(held_until_, held.until);
  loop_.run_at(*this, held_until_);
  held_.push_back(std::move(held));
}

void CallTable::post_large() {
  while (large_.can_take()) {
    LogQueue::Waiting next = large_.take();
    charge(unary(next.request.id), next.request.message.size());
    inbox_.post_call(std::move(next.request), next.credentials);
  }
}

void CallTable::on_executed(RequestId id) {
  // Other parts of the member make requests too.
  if (id < unary_first_ || id >= unary_first_.plus(unary_.size()) || unary(id).is_ended) return;
  Call& call = unary(id);
  release(call);
  call.awaited = awaited_by(call);
  call.read = Bytes();
}

void CallTable::on_work(const Work& work) {
  const auto stream = streams_.find(work.id);
  const bool is_unary = work.id >= unary_first_ && work.id < unary_first_.plus(unary_.size());
  if (stream == streams_.end() && (!is_unary || unary(work.id).is_ended)) return;
  const Call& call = stream != streams_.end() ? stream->second : unary(work.id);
  if (!call.is_counted) return;
  ledger_.advance(loop_.now());
  ledger_.add(call.client, {.work_bytes = work.bytes});
  if (kv::has_keys(call.method)) ledger_.add_to_prefix(call.prefix, {.work_bytes = work.bytes});
}

void CallTable::release(Call& call) {
  if (std::exchange(call.log_turn, 0) != 0) large_.on_executed(call.charged_bytes);
  budget_.on_executed(std::exchange(call.charged_bytes, 0));
}

void CallTable::run() {
  held_until_ = Instant::never();
  for (Held& held : std::exchange(held_, {})) {
    const RequestId id = held.request.id;
    if (unary(id).sink == nullptr) {
      take_unary(id);
    } else if (facts_.has_leader()) {
      inbox_.post_call(std::move(held.request), held.credentials);
    } else if (held.until <= loop_.now()) {
      refuse(id, ErrorCode::no_leader);
    } else {
      hold(std::move(held));
    }
  }
  answer_refused();
}

void CallTable::answer_refused() {
  if (!refused_.empty()) reply(std::exchange(refused_, {}));
  if (!refused_streams_.empty()) stream({}, std::exchange(refused_streams_, {}));
}

bool CallTable::turns_away(RequestId id, const Call& stream) {
  // Keep-alives need no disk. The replica ends those that fail.
  if (!is_away_ || stream.method == kv::Method::lease_keep_alive) return false;
  if (stream.account->is_local && !(stream.require_leader && is_stale_)) return false;
  // A client with one endpoint would redial in silence. Only "no leader" tells it that its watch is stale.
  refused_streams_.push_back({id, stream.require_leader ? ErrorCode::no_leader : ErrorCode::stopped});
  loop_.run_soon(*this);
  return true;
}

void CallTable::set_stale(bool is_stale) {
  is_stale_ = is_stale;
  if (!is_stale) return;
  for (auto& [id, call] : streams_) {
    if (!call.is_open || kv::kind(call.method) != kv::Kind::stream || call.method == kv::Method::snapshot) continue;
    if (turns_away(id, call)) inbox_.post(StreamClosed{id});
  }
  answer_refused();
}

void CallTable::send_away(bool is_away) {
  is_away_ = is_away;
  for (RequestId id = unary_first_; id < unary_first_.plus(unary_.size()); id = id.next()) {
    const Call call = unary(id);
    if (call.is_ended || !call.is_submitted || call.sink == nullptr || !sends_away(*call.account)) continue;
    if (awaited_by(call) == port::Awaited::nothing) continue;
    cancel(id, StatusCode::unavailable);
    finish(call, ErrorCode::stopped);
  }
}

RequestId CallTable::probe(StoreRequest request, const port::Credentials& credentials, port::CallSink& sink) {
  const RequestId id = ids_.take();
  add({.id = id, .method = request.method, .context = {}, .sink = sink, .tag = {}}, false);
  inbox_.post_call(ClientRequest{id, request.method, std::move(request.message), Instant::never()}, credentials);
  return id;
}

void CallTable::open_stream(RequestId id, const port::Credentials& credentials) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) return;
  Call& call = found->second;
  call.client = call.account->label.of(credentials, facts_);
  if (turns_away(id, call)) return;
  call.is_open = true;
  inbox_.post_call(StreamOpened{id, call.method, call.deadline, call.require_leader, {}, call.sink->takes_bundles()},
                   credentials);
}

void CallTable::send_request(StreamRequest request) {
  const auto found = streams_.find(request.id);
  if (found == streams_.end()) return;
  counts_.received(found->second.method, request.message.size());
  ledger_.advance(loop_.now());
  const Load load{.requests = 1, .received_bytes = request.message.size()};
  ledger_.add(found->second.client, load);
  if (found->second.method == kv::Method::watch)
    ledger_.add_to_prefix(ledger_.prefix_of(watched_key(request.message.view())), load);
  post_to_stream(found->first, found->second, std::move(request));
}

void CallTable::post_to_stream(RequestId id, const Call& stream, Event event) {
  if (stream.method != kv::Method::snapshot) return inbox_.post(std::move(event));
  backup_requests_.emplace_back(id, std::move(event));
}

void CallTable::post_backups() {
  for (auto& [id, event] : std::exchange(backup_requests_, {})) {
    if (streams_.contains(id)) inbox_.post(std::move(event));
  }
}

std::vector<std::pair<std::uint64_t, port::CallTag>> CallTable::backups() const {
  std::vector<std::pair<std::uint64_t, port::CallTag>> found;
  for (const auto& [id, call] : streams_) {
    if (call.method == kv::Method::snapshot) found.emplace_back(call.account->connection(), call.tag);
  }
  return found;
}

std::pair<BytesView, std::uint64_t> CallTable::backlog_of(RequestId stream) const {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return {};
  return {found->second.client.name.view(), found->second.unsent_bytes};
}

void CallTable::end_requests(const StreamRequestsEnded& end) {
  if (const auto found = streams_.find(end.id); found != streams_.end()) post_to_stream(end.id, found->second, end);
}

CallTable::Call& CallTable::unary(RequestId id) {
  ASSERT(id >= unary_first_);
  ASSERT(id < unary_first_.plus(unary_.size()));
  return unary_[id.value() - unary_first_.value()];
}

CallTable::Call CallTable::take_unary(RequestId id) {
  Call& call = unary(id);
  ASSERT(!call.is_ended);
  release(call);
  Call taken = std::move(call);
  unary(id).is_ended = true;
  while (!unary_.empty() && unary_.front().is_ended) {
    unary_.pop_front();
    unary_first_ = unary_first_.next();
  }
  return taken;
}

void CallTable::cancel(RequestId id, StatusCode status) {
  const auto found = streams_.find(id);
  if (found == streams_.end()) {
    Call& call = unary(id);
    on_end(call, status);
    call.sink = nullptr;
    call.account = nullptr;
    if (call.log_turn != 0 && call.charged_bytes == 0) {
      large_.remove(call.log_turn, id);
      refuse(id, ErrorCode::deadline_exceeded);
    } else if (may_be_read(call.method) && call.is_submitted) {
      inbox_.post(RequestCanceled{id});
    }
    return;
  }
  const Call stream = std::move(streams_.extract(found).mapped());
  on_end(stream, status);
  if (stream.is_open) inbox_.post(StreamClosed{id});
}

void CallTable::on_drained(const StreamDrained& event) {
  const auto found = streams_.find(event.id);
  if (found == streams_.end()) return;
  Call& call = found->second;
  replace_part(call.unsent_bytes, event.bytes, 0);
  call.withheld_bytes += event.bytes;
  // Returning credit costs the replica a turn, and these streams send many small messages. So their credit is returned
  // in larger amounts. The amount must stay below the smallest window.
  const bool is_chatty = call.method == kv::Method::watch || call.method == kv::Method::lease_keep_alive;
  if (is_chatty && call.withheld_bytes < credit_step_bytes(limits_)) return;
  inbox_.post(StreamDrained{event.id, std::exchange(call.withheld_bytes, 0)});
}

void CallTable::on_end(const Call& call, StatusCode status) {
  if (!call.is_counted) return;
  const Instant now = loop_.now();
  counts_.handled(call.method, status, now - call.began);
  add_to_ledger(call, status, now);
  if (call.method == kv::Method::snapshot && status == StatusCode::ok) backed_up_at_ = now;
  if ((now - call.began > slow_ || logs_all_) && !streams_responses(call.method)) log_call(call, now);
}

void CallTable::log_call(const Call& call, Instant now) {
  if (logs_all_ || now >= warns_again_at_) {
    warns_again_at_ = now + Duration::seconds(1);
    warnings_left_ = 10;
  }
  if (warnings_left_ == 0) return;
  --warnings_left_;
  const ClientParts client(call.client.name.view());
  log_->log({{now - call.began > slow_ ? LogLevel::warn : LogLevel::debug,
              "request stats",
              {{"time spent", std::to_string((now - call.began).milliseconds()) + "ms"},
               {"remote", std::string(client.address)},
               {"user", std::string(client.user.empty() ? client.certificate : client.user)},
               {"response type", std::string(kv::path(call.method))},
               {"request size", std::uint64_t{call.received_bytes}},
               {"response size", call.sent_bytes},
               {"request content", request_content(call.method, call.logged.view())}}}});
}

void CallTable::log_refusal(const Call& call, ErrorCode error, BytesView detail) {
  using enum kv::Method;
  constexpr kv::Method stricter[] = {compact,         alarm,       move_leader,        member_list,
                                     status,          lease_grant, lease_time_to_live, lease_leases,
                                     lease_keep_alive};
  constexpr ErrorCode denials[] = {ErrorCode::user_empty, ErrorCode::user_not_found, ErrorCode::invalid_auth_token};
  // Clients log in again when the token of a stream has expired.
  if (call.method == lease_keep_alive && error == ErrorCode::invalid_auth_token) return;
  const bool is_denied = error == ErrorCode::permission_denied ||
                         (std::ranges::contains(denials, error) && std::ranges::contains(stricter, call.method));
  if (log_ == nullptr || !call.is_counted || (!is_denied && error != ErrorCode::prefix_full)) return;
  const ClientParts client(call.client.name.view());
  log_->log({refusal_line(is_denied ? denied_call_message : prefix_full_message, kv::path(call.method),
                          client.user.empty() ? client.certificate : client.user, client.address,
                          status_for(error, detail).message)});
}

void CallTable::add_to_ledger(const Call& call, StatusCode status, Instant now) {
  ledger_.advance(now);
  const std::uint64_t errors = status == StatusCode::ok ? 0 : 1;
  if (kv::kind(call.method) == kv::Kind::stream) {
    // That is how a client ends a stream.
    if (status != StatusCode::canceled) ledger_.add(call.client, {.errors = errors});
    return;
  }
  const Load load{1, errors, call.received_bytes, call.sent_bytes,
                  static_cast<std::uint64_t>((now - call.began).nanoseconds())};
  ledger_.add_unary(call.method, call.client, call.prefix, load);
  if (call.method == kv::Method::authenticate) {
    // bcrypt runs on other threads, where logins may queue. A nanosecond is about as much work as a byte.
    const Duration checked = std::min(facts_.waits(awaited_by(call), call.began, now).answer, login_work_max);
    ledger_.add(call.client, {.work_bytes = static_cast<std::uint64_t>(checked.nanoseconds())});
  }
  if (!ledger_.is_slow(load)) return;
  port::Awaited awaited = awaited_by(call);
  const bool has_given_up =
      status == StatusCode::canceled || status == StatusCode::deadline_exceeded || status == StatusCode::unavailable;
  if (awaited == port::Awaited::entry && !call.is_open && !has_given_up) awaited = port::Awaited::applied_entry;
  ledger_.add_slow(
      {now, call.method, status, call.client.name, call.prefix.name, load, facts_.waits(awaited, call.began, now)});
}

port::Awaited CallTable::awaited_by(const Call& call) {
  if (call.awaited.has_value()) return *call.awaited;
  switch (kv::consistency_of(call.method, call.read.view())) {
    case kv::Consistency::local:
      return port::Awaited::nothing;
    case kv::Consistency::linearizable:
      return port::Awaited::round;
    default:
      return port::Awaited::entry;
  }
}

CallTable::Call* CallTable::find_stream(const Chunk& chunk) {
  const RequestId id = chunk.id;
  if (const auto found = streams_.find(id); found != streams_.end()) return &found->second;
  // The client has canceled the stream while this chunk was on its way.
  if (id < unary_first_ || unary(id).is_ended) return nullptr;
  if (Call call = take_unary(id); call.sink != nullptr) {
    call.is_open = true;
    call.awaited = awaited_by(call);
    call.read = Bytes();
    return &streams_.emplace(id, std::move(call)).first->second;
  }
  inbox_.post(StreamClosed{id});
  return nullptr;
}

void CallTable::on_sent(Call& call, std::uint64_t messages, std::uint64_t bytes, std::span<const Bytes> events) {
  counts_.sent(call.method, bytes, messages);
  call.sent_bytes += bytes;
  if (kv::kind(call.method) == kv::Kind::stream) ledger_.add(call.client, {.sent_bytes = bytes});
  if (call.method == kv::Method::watch)
    ledger_.add_to_prefix(ledger_.prefix_of(first_event_key(events)), {.sent_bytes = bytes});
}

void CallTable::stream(std::vector<Chunk> chunks, const std::vector<StreamEnd>& ends) {
  ledger_.advance(loop_.now());
  for (Chunk& chunk : chunks) {
    Call* const call = find_stream(chunk);
    if (call == nullptr) continue;
    for (const Bytes& part : chunk.parts) call->unsent_bytes += part.size();
    const std::span parts(chunk.parts);
    if (!chunk.bundle.empty()) {
      for (const auto& share : chunk.bundle) on_sent(*call, share.responses, share.bytes, share.first_event);
      call->sink->send_bundle(call->tag, parts);
    } else if (chunk.message_bytes > 0) {
      on_sent(*call, 1, chunk.message_bytes, parts.subspan(parts.empty() ? 0 : 1));
      if (chunk.events_text_bytes > 0) call->sink->announce_events(call->tag, chunk.events_text_bytes);
      call->sink->send(call->tag, chunk.message_bytes, parts);
    } else {
      call->sink->send(call->tag, std::nullopt, parts);
    }
  }
  for (const StreamEnd& end : ends) {
    const auto found = streams_.find(end.id);
    if (found == streams_.end()) continue;
    const Call stream = std::move(streams_.extract(found).mapped());
    // The other watchers of the stream may lack nothing. clientv3 resumes them after Unavailable (its isHaltErr).
    const bool is_overtaken = stream.method == kv::Method::watch && end.error == ErrorCode::compacted;
    const std::optional<ErrorCode> error = is_overtaken ? ErrorCode::watch_overtaken : end.error;
    if (error.has_value()) log_refusal(stream, *error, end.detail.view());
    on_end(stream, error.has_value() ? status_code(*error) : StatusCode::ok);
    finish(stream, error, end.detail.view());
  }
}

void CallTable::check(Recount& recount) const {
  std::uint64_t in_log_bytes = 0;
  for (std::size_t at = 0; at < unary_.size(); ++at) {
    const Call& call = unary_[at];
    recount.submitted_bytes += call.charged_bytes;
    in_log_bytes += call.log_turn != 0 ? call.charged_bytes : 0;
  }
  large_.check(recount, in_log_bytes);
}

GrpcStatus CallTable::status_for(ErrorCode error, BytesView detail) const {
  GrpcStatus status = status_of(error);
  if (error == ErrorCode::not_defragmented) status.message += ": " + facts_.defragment_failure();
  if (!detail.empty()) status.message += ": " + std::string(detail);
  return status;
}

void CallTable::reply(std::vector<Reply> replies) {
  for (Reply& reply : replies) {
    Call call = take_unary(reply.id);
    if (call.sink == nullptr) continue;
    if (const auto* error = get_if<ErrorCode>(&reply.result)) {
      log_refusal(call, *error, reply.detail.view());
      on_end(call, status_code(*error));
      finish(call, *error, reply.detail.view());
      continue;
    }
    Bytes& message = get_as<Bytes>(reply.result);
    call.sent_bytes = message.size();
    on_end(call, StatusCode::ok);
    if (call.is_counted) counts_.sent(call.method, message.size());
    call.sink->send(call.tag, message.size(), {&message, 1});
    finish(call, std::nullopt);
  }
}

}  // namespace metastore::api
