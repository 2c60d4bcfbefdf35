#include "sim/clients/sequential_client.h"

#include <algorithm>

#include "core/base/overloaded.h"
#include "sim/transport/wire.h"

namespace metastore::sim {

void SequentialClient::Stream::run() {
  if (!call) return;
  call->take_messages();
  call->read_on(is_reading);
}

bool SequentialClient::perform(const ActionKind& action, bool is_later) {
  if (stage_.trace.is_wanted()) stage_.trace.add(stage_.world.now(), "client 1", action_text(action));
  result_ = "ok";
  std::erase_if(calls_, [](const Unary& unary) { return !unary.call; });
  bool is_own = true;
  const Overloaded visitor{[&](const Ask& one) {
                             if (Unary* unary = ask(one.member, method_of(one.request), encode_request(one.request),
                                                    one.caller, one.patience))
                               unary->operation = &stage_.history.begin(1, one.member, one.request, stage_.world.now());
                           },
                           [&](const CallAuth& call) {
                             Unary* const unary =
                                 ask(call.member, call.method, encode_auth_call(call), call.caller, usual_patience);
                             if (unary != nullptr && call.method == kv::Method::authenticate)
                               unary->login = call.caller.token;
                           },
                           [&](const MoveLeader& move) {
                             ask(leading_machine(machines_).value_or(move.member), kv::Method::move_leader,
                                 encode_move_leader(machines_[move.target - 1]->id()), {}, usual_patience);
                           },
                           [&](const OpenStream& opening) {
                             Stream& stream = watchers_[opening.watcher];
                             stream.is_reading = true;
                             open(stream.call, opening.member, kv::Method::watch, opening.caller,
                                  {opening.requires_leader, opening.patience}, stream);
                           },
                           [&](const AddWatch& watch) {
                             send(watch.watcher, encode_watch({.keys = watch.keys,
                                                               .asked_start = watch.start,
                                                               .wants_previous = watch.wants_previous,
                                                               .without_puts = watch.without_puts,
                                                               .without_deletes = watch.without_deletes,
                                                               .wants_fragments = watch.wants_fragments,
                                                               .wants_progress = watch.wants_progress,
                                                               .asked_id = watch.id}));
                           },
                           [&](const CancelWatch& cancel) { send(cancel.watcher, encode_watch_cancel(cancel.id)); },
                           [&](const AskProgress& progress) { send(progress.watcher, encode_progress_request()); },
                           [&](const ReadStream& read) {
                             watchers_[read.watcher].is_reading = read.wants_more;
                             watchers_[read.watcher].run();
                           },
                           [&](const CloseStream& close) { watchers_.erase(close.watcher); },
                           [&](const Renew& renew) {
                             open(renewal_.call, renew.member, kv::Method::lease_keep_alive, renew.caller,
                                  {renew.requires_leader}, renewal_);
                             if (renewal_.call) renewal_.call->send(encode_keep_alive(renew.lease));
                           },
                           [&](const CloseLeaseClient&) { renewal_.call.reset(); },
                           [](const Wait&) {},
                           [&](const auto&) { is_own = false; }};
  visit(visitor, action);
  if (is_later) return is_own;
  if (is_own) {
    complete();
  } else {
    awaits_until_ = stage_.world.now() + stage_.plan.election_timeout * 20;
    stage_.world.after(stage_.plan.heartbeat_interval, awaiting_);
  }
  return is_own;
}

void SequentialClient::open(std::optional<ClientCall>& call, std::uint64_t member, kv::Method method,
                            const Caller& caller, const CallTerms& terms, port::Task& news) {
  call.reset();
  if (!transports_.of(member).is_open()) {
    result_ = "the member is down";
    return;
  }
  const auto token = tokens_.find(caller.token);
  transports_.credentials(0) = token != tokens_.end() ? port::Credentials{.token = token->second}
                                                      : port::Credentials{.common_name = caller.user};
  call.emplace(transports_.of(member), method, terms, news);
}

SequentialClient::Unary* SequentialClient::ask(std::uint64_t member, kv::Method method, const std::string& message,
                                               const Caller& caller, Duration patience) {
  Unary& unary = calls_.emplace_back(*this);
  open(unary.call, member, method, caller, {.patience = patience}, unary);
  if (!unary.call) return nullptr;
  unary.timeout = stage_.world.after(patience * 2, unary);
  unary.call->send(message);
  return &unary;
}

void SequentialClient::send(std::uint64_t watcher, const std::string& message) {
  std::optional<ClientCall>& call = watchers_[watcher].call;
  if (call && !call->is_over()) return call->send(message);
  result_ = "the stream is not open";
}

void SequentialClient::on_response(Unary& unary) {
  unary.timeout.cancel();
  const std::optional<std::string> error =
      !unary.call->is_over() || unary.call->error() == "" ? "no answer" : unary.call->error();
  std::string message;
  for (const std::string& part : unary.call->take_messages()) message += part;
  unary.call.reset();
  const Instant now = stage_.world.now();
  if (error) {
    result_ = "error: " + *error;
    if (unary.operation != nullptr) stage_.history.end_failed(*unary.operation, *error, now);
  } else if (unary.login != 0) {
    tokens_[unary.login] = decode_token(message);
  } else if (unary.operation != nullptr) {
    std::optional<Response> response = decode_response(unary.operation->request, message);
    if (!response) return stage_.oracles.fail({Oracle::valid_protocol, now, "a response cannot be decoded"});
    result_ = describe(*response);
    stage_.history.end_done(*unary.operation, *std::move(response), now);
  }
  if (stage_.trace.is_wanted()) stage_.trace.add(now, "client 1", result_);
  if (awaits_calls_) complete();
}

void SequentialClient::await_members() {
  if (are_members_steady() || stage_.world.now() >= awaits_until_) return complete();
  stage_.world.after(stage_.plan.heartbeat_interval, awaiting_);
}

bool SequentialClient::are_members_steady() const {
  std::size_t running = 0;
  bool are_ready = true;
  for (const auto& machine : machines_) {
    if (machine->is_down()) continue;
    if (machine->is_draining()) return false;
    ++running;
    // The oracles begin at the first state that can be saved.
    are_ready = are_ready && machine->is_ready() && machine->replica().can_be_saved();
  }
  return are_ready || running * 2 <= machines_.size();
}

void SequentialClient::complete() {
  awaits_calls_ = std::ranges::any_of(calls_, [](const Unary& unary) { return unary.call.has_value(); });
  if (awaits_calls_) return;
  stage_.world.after((stage_.plan.disk.work_max + stage_.plan.peers.network.delay_max) * 3, completed_);
}

}  // namespace metastore::sim
