#include "sim/oracles/lock/waiters.h"

#include <string>

#include "api/locks/lock_service.h"
#include "core/watch/request.h"

namespace metastore::sim {
namespace {

constexpr Duration wake_time_max = Duration::seconds(1);
/// Its own entry and a look; and the clean-ups of earlier calls, which name the same key.
constexpr std::uint64_t steps_while_free_max = 10;

}  // namespace

void WaiterOracle::on_booted() {
  is_backed_up_ = false;
  waiters_.clear();
  watches_.clear();
  unattended_.clear();
}

void WaiterOracle::on_resumed() {
  for (Waiter& waiter : waiters_) waiter.free_since.reset();
  for (auto& [key, since] : unattended_) since = subject_.world.now();
}

void WaiterOracle::find_waiters() {
  const auto& calls = subject_.history.lock_calls();
  for (; calls_seen_ < calls.size(); ++calls_seen_) {
    const LockCall& call = calls[calls_seen_];
    // Over the network, the call or its response may be on the way for long.
    if (call.kind == LockCall::Kind::acquire && call.member == subject_.machine && !subject_.plan.uses_sockets)
      waiters_.push_back({&call});
  }
  std::erase_if(waiters_, [this](const Waiter& waiter) {
    served_ += waiter.call->revision != 0 && waiter.call->ended != Instant::never();
    return waiter.call->ended != Instant::never();
  });
}

void WaiterOracle::on_input(const Input& input) {
  if (const auto* request = get_if<StreamRequest>(&input.event)) on_watch_request(*request);
  if (const auto* closed = get_if<StreamClosed>(&input.event)) on_watch_ended(closed->id);
  if (const auto* request = get_if<ClientRequest>(&input.event)) on_step(*request);
}

void WaiterOracle::on_watch_request(const StreamRequest& request) {
  if (request.id < api::first_recipe_step) return;
  const auto [stream, is_first] = watches_.try_emplace(request.id);
  if (is_first) return;
  const watch::Request decoded = watch::decode(request.message.view()).value();
  stream->second = get_as<watch::CreateRequest>(decoded).key;
}

void WaiterOracle::on_watch_ended(RequestId stream) {
  const auto ended = watches_.extract(stream);
  if (ended && !ended.mapped().empty()) unattended_.emplace(ended.mapped(), subject_.world.now());
}

void WaiterOracle::on_step(const ClientRequest& request) {
  if (request.id < api::first_recipe_step) return;
  const auto names = [&](BytesView key) { return request.message.view().contains(key); };
  // A call that has granted its own lease revokes it instead.
  std::erase_if(unattended_,
                [&](const auto& left) { return names(left.first) || request.method == kv::Method::lease_revoke; });
  find_waiters();
  for (Waiter& waiter : waiters_) {
    if (!names(waiter.call->own.key)) continue;
    waiter.steps.insert(request.id);
    waiter.steps_while_free += waiter.free_since.has_value();
  }
}

bool WaiterOracle::is_free(const LockCall& call) const {
  const mvcc::Store& store = subject_.replica().store();
  const mvcc::Record own = store.get(call.own.key, store.current_revision());
  bool is_oldest = static_cast<bool>(own);
  store.range({call.name + '/', call.name + '0'}, store.current_revision(), [&](mvcc::Record other) {
    return is_oldest = is_oldest && other.create_revision() >= own.create_revision();
  });
  return is_oldest;
}

void WaiterOracle::on_turn(const Effects& effects) {
  const bool is_backed_up = pressure_.is_short();
  if (std::exchange(is_backed_up_, is_backed_up) != is_backed_up) on_resumed();
  const Instant now = subject_.world.now();
  for (const StreamEnd& end : effects.stream_ends) on_watch_ended(end.id);
  for (const auto& [key, since] : unattended_) {
    if (now - since > wake_time_max)
      subject_.verdict.fail({Oracle::one_holder, now, "the call of " + key + " stops waiting, but leaves its key"});
  }
  find_waiters();
  for (Waiter& waiter : waiters_) {
    const bool is_excused = !waiter.steps.empty() || is_backed_up_;
    for (const Reply& reply : effects.replies) waiter.steps.erase(reply.id);
    for (const StreamEnd& end : effects.stream_ends) waiter.steps.erase(end.id);
    if (!is_free(*waiter.call)) {
      waiter.free_since.reset();
    } else if (is_excused || !waiter.free_since) {
      waiter.free_since = now;
    }
    if (!waiter.free_since) continue;
    if (now - *waiter.free_since > wake_time_max || waiter.steps_while_free > steps_while_free_max) {
      subject_.verdict.fail(
          {Oracle::one_holder, now, waiter.call->own.key + " is the oldest key, but its call still waits"});
    }
  }
}

void WaiterOracle::count(Counts& counts) const {
  if (subject_.plan.lock_clients > 0) counts.add("judged: waiters that got their lock in time", served_);
}

}  // namespace metastore::sim
