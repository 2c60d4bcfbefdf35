#include "api/locks/lock_service.h"

#include "core/base/limit_line.h"

namespace metastore::api {
namespace {

/// The memory of a call without its strings.
constexpr std::uint64_t lock_call_bytes = 2'048;
/// After that many, the key stays until its lease ends.
constexpr int clean_up_attempts_max = 3;

/// The call that an event of a client belongs to.
RequestId call_id_of(const Event& event) {
  if (const auto* request = get_if<StreamRequest>(&event)) return request->id;
  if (const auto* ended = get_if<StreamRequestsEnded>(&event)) return ended->id;
  if (const auto* drained = get_if<StreamDrained>(&event)) return drained->id;
  if (const auto* closed = get_if<StreamClosed>(&event)) return closed->id;
  return {};
}

bool is_transient(ErrorCode error) {
  return error == ErrorCode::too_many_requests || error == ErrorCode::auth_old_revision ||
         (status_code(error) == StatusCode::unavailable && error != ErrorCode::stopped);
}

}  // namespace

void LockService::post_call(Event event, const port::Credentials& credentials) {
  if (const auto* opened = get_if<StreamOpened>(&event); opened != nullptr && has_recipe(opened->method)) {
    return open(*opened, credentials);
  }
  const auto found = calls_.find(call_id_of(event));
  // The replica ignores late events of a call that has ended here, like those of its own.
  if (found == calls_.end()) return store_.post_call(std::move(event), credentials);
  if (!found->second.has_ended) on_caller_event(found->second, event);
}

void LockService::open(const StreamOpened& opened, const port::Credentials& credentials) {
  Call& call = calls_.emplace(opened.id, Call{opened, credentials}).first->second;
  deadlines_.emplace(opened.deadline, opened.id);
  loop_.run_at(*this, deadlines_.begin()->first);
  // During a quick election, the call's first request waits for the leader.
  const bool lacks_leader =
      opened.require_leader && !facts_.has_leader() && facts_.awaits_leader_until(opened.deadline) <= loop_.now();
  if (hold(call, lock_call_bytes + credentials.token.size()) && lacks_leader) end(call, ErrorCode::no_leader);
  advance(call);
}

bool LockService::hold(Call& call, std::uint64_t bytes) {
  call.held_bytes += bytes;
  held_bytes_ += bytes;
  if (const Limit limit = facts_.memory().exceeded(Use::locks, held_bytes_, &Limits::lock_calls_bytes_max)) {
    if (log_ != nullptr) log_->log({limit_line(limit)});
    end(call, ErrorCode::too_many_requests);
  }
  return !call.has_ended;
}

void LockService::on_caller_event(Call& call, const Event& event) {
  if (holds_alternative<StreamClosed>(event)) {
    call.has_ended = true;
  } else if (const auto* drained = get_if<StreamDrained>(&event)) {
    call.undrained_bytes -= drained->bytes;
  } else if (!call.recipe) {
    const auto* request = get_if<StreamRequest>(&event);
    request != nullptr ? on_request(call, request->message.view()) : end(call, ErrorCode::undecodable);
  }
  advance(call);
}

void LockService::on_request(Call& call, BytesView request) {
  // The name is part of the key, and a step has it three more times.
  if (!hold(call, 5 * request.size())) return;
  Result<Recipe> recipe = recipe_for(call.opened.method, request);
  if (!recipe) return end(call, recipe.error());
  follow(call, visit([](auto& one) { return one.begin(); }, call.recipe.emplace(std::move(recipe).value())));
}

LockService::Call* LockService::call_of_step(RequestId step) {
  const auto found = steps_.find(step);
  return found == steps_.end() ? nullptr : found->second;
}

void LockService::reply(std::vector<Reply> replies) {
  for (const Reply& reply : replies) {
    Call* const call = call_of_step(reply.id);
    if (call == nullptr) continue;
    call->detail = reply.detail;
    visit([&](const auto& result) { on_step_end(*call, result); }, reply.result);
  }
  std::erase_if(replies, [](const Reply& reply) { return reply.id >= first_recipe_step; });
  clients_->reply(std::move(replies));
}

void LockService::stream(std::vector<Chunk> chunks, std::vector<StreamEnd> ends) {
  for (const Chunk& chunk : chunks) {
    if (Call* call = call_of_step(chunk.id)) on_chunk(*call, chunk);
  }
  for (const StreamEnd& ended : ends) {
    Call* const call = call_of_step(ended.id);
    if (call != nullptr) on_step_end(*call, ended.error ? StoreAnswer(*ended.error) : Bytes::copy_of(call->arriving));
  }
  std::erase_if(chunks, [](const Chunk& chunk) { return chunk.id >= first_recipe_step; });
  std::erase_if(ends, [](const StreamEnd& ended) { return ended.id >= first_recipe_step; });
  clients_->stream(std::move(chunks), std::move(ends));
}

void LockService::on_chunk(Call& call, const Chunk& chunk) {
  if (chunk.message_bytes > 0) call.message_bytes = chunk.message_bytes;
  const std::uint64_t before = call.arriving.size();
  for (const Bytes& part : chunk.parts) call.arriving += part.view();
  const std::uint64_t bytes = call.arriving.size() - before;
  // A watch gets the credit for the end of a message once the recipe has taken it. For the rest, it cannot wait.
  if (!call.is_watching || call.arriving.size() < call.message_bytes)
    return store_.post(StreamDrained{chunk.id, bytes});
  call.answers.emplace_back(Bytes::copy_of(std::exchange(call.arriving, {})), bytes);
  advance(call);
}

void LockService::on_step_end(Call& call, StoreAnswer answer) {
  forget_step(call);
  call.answers.emplace_back(std::move(answer), 0);
  advance(call);
}

void LockService::forget_step(Call& call) {
  steps_.erase(*std::exchange(call.step, std::nullopt));
  call.is_watching = false;
  std::string().swap(call.arriving);
}

void LockService::advance(Call& call) {
  if (!call.has_ended) send_responses(call);
  while (!call.has_ended && call.responses.empty() && !call.answers.empty()) {
    const StoreAnswer answer = std::move(call.answers.front().first);
    const std::uint64_t undrained_bytes = call.answers.front().second;
    call.answers.pop_front();
    if (call.is_watching) store_.post(StreamDrained{*call.step, undrained_bytes});
    follow(call, visit([&](auto& recipe) { return recipe.on_answer(answer); }, *call.recipe));
  }
  if (call.has_ended) clean_up(call);
}

void LockService::follow(Call& call, RecipeStep step) {
  for (Bytes& response : step.responses) call.responses.push_back(std::move(response));
  send_responses(call);
  if (!step.requests.empty()) begin_step(call, std::move(step.requests));
  if (step.end) end(call, step.end->ok() ? std::nullopt : std::optional(step.end->error()));
}

void LockService::begin_step(Call& call, std::vector<StoreRequest> requests) {
  close_watch(call);
  call.answers.clear();
  const RequestId id = std::exchange(next_step_, next_step_.next());
  const kv::Method method = requests.front().method;
  steps_.emplace(id, &call);
  call.step = id;
  call.is_watching = method == kv::Method::watch;
  if (!call.is_watching)
    return store_.post_call(ClientRequest{id, method, std::move(requests.front().message)}, call.credentials);
  store_.post_call(StreamOpened{id, method, Instant::never(), call.opened.require_leader}, call.credentials);
  for (StoreRequest& request : requests) store_.post(StreamRequest{id, std::move(request.message)});
}

void LockService::close_watch(Call& call) {
  if (!call.is_watching) return;
  store_.post(StreamClosed{*call.step});
  forget_step(call);
}

void LockService::send_responses(Call& call) {
  for (; !call.responses.empty() && call.undrained_bytes < limits_.stream_credit_bytes; call.responses.pop_front()) {
    const Bytes& response = call.responses.front();
    call.undrained_bytes += response.size();
    chunks_.push_back({call.opened.id, response.size(), {response}});
    loop_.run_soon(*this);
  }
}

void LockService::end(Call& call, std::optional<ErrorCode> error) {
  call.has_ended = true;
  call.has_succeeded = !error.has_value();
  call.is_error_queued = error.has_value();
  ends_.push_back({call.opened.id, error, call.detail});
  loop_.run_soon(*this);
}

void LockService::clean_up(Call& call) {
  const RequestId id = call.opened.id;
  deadlines_.erase({call.opened.deadline, id});
  close_watch(call);
  if (call.step || call.is_error_queued) return;
  auto* const acquisition = call.recipe && !call.has_succeeded ? get_if<Acquisition>(&*call.recipe) : nullptr;
  if (acquisition != nullptr) {
    // The answer to the step that was under way tells what there is to clean up.
    const bool is_first = call.clean_ups++ == 0;
    if (is_first && !call.answers.empty()) acquisition->on_answer(call.answers.front().first);
    const bool is_due = is_first || (call.clean_ups <= clean_up_attempts_max && !call.answers.front().first &&
                                     is_transient(call.answers.front().first.error()));
    if (const auto request = acquisition->clean_up(); request && is_due) return begin_step(call, {*request});
  }
  held_bytes_ -= call.held_bytes;
  calls_.erase(id);
}

void LockService::run() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= loop_.now()) {
    Call& call = calls_.find(deadlines_.begin()->second)->second;
    end(call, ErrorCode::deadline_exceeded);
    clean_up(call);
  }
  loop_.run_at(*this, deadlines_.empty() ? Instant::never() : deadlines_.begin()->first);
  const std::vector<StreamEnd> ends = std::exchange(ends_, {});
  clients_->stream(std::exchange(chunks_, {}), ends);
  for (const StreamEnd& ended : ends) {
    if (!ended.error) continue;
    Call& call = calls_.find(ended.id)->second;
    call.is_error_queued = false;
    clean_up(call);
  }
}

}  // namespace metastore::api
