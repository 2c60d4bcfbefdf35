#include "sim/oracles/memory/evictions.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {
namespace {

/// A member looks for stalled clients ten times a second, and its loop may lag.
constexpr Duration eviction_look = Duration::milliseconds(110);
/// What the other calls of Stall::some_streams hold at most.
constexpr std::uint64_t passing_bytes = 2'048;

}  // namespace

EvictionOracle::EvictionOracle(const Subject& subject) : subject_(subject) {
  look();
  for (auto& [number, holder] : holders_) holder.came_at = Instant();
}

Duration EvictionOracle::time_of(Limit limit) const {
  return Duration::milliseconds(static_cast<std::int64_t>(subject_.limits.*limit));
}

bool EvictionOracle::take_report(Limit limit, std::uint64_t& reports) const {
  const auto& counts = subject_.member->limit_log().counts();
  const auto found = counts.find(name(limit));
  return found != counts.end() && std::exchange(reports, found->second.total) < found->second.total;
}

std::uint64_t EvictionOracle::stalled_bytes(const Holder& holder, api::Pool pool, Duration margin) const {
  if (!holder.stall || holder.is_gone || now_ < holder.changed_at + time_of(&Limits::client_stall_ms) + margin)
    return 0;
  if (holder.stall == Stall::unfinished_requests) return holder.bytes[pool];
  if (holder.stall == Stall::some_streams)
    return pool == api::Pool::answers ? left_of(holder.bytes[pool], passing_bytes) : 0;
  return holder.bytes[api::Pool::answers] > 0 ? holder.bytes[pool] : 0;
}

bool EvictionOracle::has_lost_streams(const Holder& holder) {
  // The bytes of other clients also fall because their calls go on.
  return holder.stall == Stall::shut_windows && holder.freed_bytes[api::Pool::answers] > passing_bytes;
}

bool EvictionOracle::was_needed(api::Pool pool) const {
  // A connection waits if it holds more than is left below the mark, and then the pool is at least three eighths full.
  std::uint64_t bytes = 0;
  for (const auto& [number, holder] : holders_) bytes += holder.bytes[pool];
  return std::max(bytes, subject_.member->gateway().budget().bytes(pool)) >= subject_.pool_bytes_min() * 3 / 8;
}

void EvictionOracle::check_victim(const Holder& victim) {
  if (now_ < victim.came_at + time_of(&Limits::client_stall_ms)) return fail("evicts a client before client_stall_ms");
  if (std::ranges::none_of(api::transit_pools, [&](api::Pool pool) { return was_needed(pool); }))
    fail("evicts a client, although no other call needs its memory");
}

bool EvictionOracle::has_waiter(api::Pool pool) const {
  if (pool == api::Pool::answers) return subject_.replica().calls().scheduler.has_deferred();
  return std::ranges::any_of(subject_.member->gateway().clients(),
                             [](const auto& client) { return client.second->waits_for_room(); });
}

void EvictionOracle::check_survivors() {
  const api::MemoryBudget& budget = subject_.member->gateway().budget();
  const Duration margin = eviction_look * 4;
  for (const api::Pool pool : api::transit_pools) {
    std::optional<Instant>& since = short_since_[pool];
    const bool is_short = budget.bytes(pool) > budget.level(pool).size / 4 * 3;
    since = is_short && has_waiter(pool) ? std::optional(since.value_or(now_)) : std::nullopt;
    if (!since || now_ < *since + margin) continue;
    std::uint64_t bytes = 0;
    for (const auto& [number, holder] : holders_) bytes += stalled_bytes(holder, pool, margin);
    if (bytes > budget.level(pool).size / 4)
      fail("lets stalled clients keep " + std::to_string(bytes) + " bytes that others need");
  }
}

void EvictionOracle::update(Holder& holder, api::ClientConnection& connection) const {
  const bool is_busy = holder.stall == Stall::some_streams;
  for (const api::Pool pool : api::transit_pools) {
    const std::uint64_t bytes = holder.bytes[pool] = connection.account().bytes(pool);
    if (is_busy && pool != api::Pool::answers) continue;
    std::uint64_t& steady = holder.steady_bytes[pool];
    if (bytes <= steady && bytes + (is_busy ? passing_bytes : 0) >= steady && !connection.is_parked) continue;
    steady = bytes;
    holder.changed_at = now_;
  }
}

std::uint64_t EvictionOracle::look() {
  now_ = subject_.loop->now();
  const api::ClientConnections& connections = subject_.member->gateway().clients();
  for (auto& [number, holder] : holders_) {
    const auto found = connections.find(number);
    holder.is_gone = found == connections.end() || found->second->is_gone();
    for (const api::Pool pool : api::transit_pools)
      holder.freed_bytes[pool] = left_of(holder.bytes[pool], holder.is_gone ? 0 : found->second->account().bytes(pool));
  }
  const bool is_for_budget = take_report(&Limits::clients_bytes_max, budget_reports_);
  const bool is_for_deadline = take_report(&Limits::client_deadline_ms, deadline_reports_);
  const Duration deadline = time_of(&Limits::client_deadline_ms);
  std::uint64_t evicted = 0;
  for (const auto& [number, holder] : holders_) {
    if (!holder.stall) continue;
    if (is_for_budget && (holder.is_gone || has_lost_streams(holder))) {
      check_victim(holder);
      ++evicted;
    } else if (holder.is_gone && is_for_deadline && now_ < holder.came_at + deadline) {
      fail("closes a connection before client_deadline_ms");
    } else if (holder.stall == Stall::unfinished_requests &&
               holder.bytes[api::Pool::requests] >= api::open_call_bytes &&
               now_ > holder.changed_at + deadline + eviction_look) {
      fail("keeps an unfinished request beyond client_deadline_ms");
    }
  }
  std::erase_if(holders_, [](const auto& entry) { return entry.second.is_gone; });
  for (const auto& [number, connection] : connections) {
    if (connection->is_gone()) continue;
    const auto [place, is_new] = holders_.try_emplace(number, Holder{.came_at = now_, .changed_at = now_});
    for (std::uint64_t kind = 0; is_new && kind < stall_kinds; ++kind) {
      const auto stall = static_cast<Stall>(kind);
      if (connection->account().client().starts_with(host_of(stall))) place->second.stall = stall;
    }
    update(place->second, *connection);
  }
  check_survivors();
  return evicted;
}

void EvictionOracle::fail(const std::string& what) {
  subject_.verdict.fail({Oracle::evicts_stalled_clients, subject_.world.now(),
                         "member " + std::to_string(subject_.machine) + " " + what});
}

}  // namespace metastore::sim
