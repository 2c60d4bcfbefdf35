#include "api/evictions.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

namespace metastore::api {
namespace {

/// A ranking visits all streams, so it is used for this long.
constexpr Duration look_interval = Duration::milliseconds(100);
constexpr Duration holders_line_interval = Duration::seconds(10);

/// The slowest go first. Among equals, streams go before connections, then the largest, and then the newest.
void sort_for_eviction(std::vector<Holder>& holders) {
  const auto key = [](const Holder& holder) {
    return std::tuple(holder.bytes_a_second, holder.stream == 0, ~holder.bytes, ~holder.connection, ~holder.stream);
  };
  // This is a total order, because no two holders have the same connection and stream.
  std::sort(holders.begin(), holders.end(), [&](const Holder& a, const Holder& b) { return key(b) < key(a); });
}

Holder take_last(std::vector<Holder>& holders) {
  const Holder last = holders.back();
  holders.pop_back();
  return last;
}

}  // namespace

Evictions::Evictions(const Limits& limits, const MemoryBudget& budget, const ClientConnections& connections)
    : stall_time_(Duration::milliseconds(static_cast<std::int64_t>(limits.client_stall_ms))),
      fast_bytes_a_second_(limits.request_bytes_max * 1'000 / std::max<std::uint64_t>(limits.client_stall_ms, 1)),
      budget_(budget),
      connections_(connections) {}

bool Evictions::is_contested() const {
  return std::ranges::any_of(transit_pools,
                             [this](Pool pool) { return budget_.has_waiter(pool) || budget_.overflows(pool); });
}

bool Evictions::is_due(Instant now) const {
  return is_contested() || (budget_.excess_percent() > 0 && now >= sheds_at_);
}

Instant Evictions::wake_at() const { return looked_at_ == Instant::never() ? looked_at_ : looked_at_ + look_interval; }

void Evictions::look(Instant now) {
  if (budget_.excess_percent() > 0 && now >= sheds_at_) {
    sheds_at_ = now + look_interval;
    choose_excess();
  }
  const bool has_contest = is_contested();
  if (!has_contest && looked_at_ == Instant::never()) return;
  looked_at_ = std::min(looked_at_, now);
  const bool is_time = now >= wake_at();
  for (const Pool pool : transit_pools) {
    const bool has_overflowed = std::exchange(overflows_[pool], budget_.overflows(pool));
    if (!is_time && !overflows_[pool] && !has_overflowed) continue;
    // A stall must be complete at the previous look. If this process has paused, the sockets were polled since. An
    // overflow leaves no time for that.
    const Instant since = overflows_[pool] ? now - look_interval : looked_at_ - stall_time_;
    rankings_[pool] = has_contest ? rank(pool, since, now) : std::vector<Holder>();
  }
  if (is_time) looked_at_ = has_contest ? now : Instant::never();
}

std::vector<Holder> Evictions::rank(Pool pool, Instant since, Instant now) const {
  std::vector<Holder> holders;
  for (const auto& [number, connection] : connections_) connection->add_holders(pool, since, now, holders);
  // If only the operator's limit on reservations is reached, ending a small request makes no room for a large one.
  if (pool == Pool::requests && !overflows_[pool] && budget_.allowance(pool) < budget_.level(pool).room_below_mark()) {
    std::erase_if(holders,
                  [this](const Holder& one) { return !budget_.is_large_request(left_of(one.bytes, open_call_bytes)); });
  }
  for (Holder& holder : holders) {
    if (holder.is_slow() && holder.bytes_a_second > fast_bytes_a_second_) holder.bytes_a_second = Holder::keeps_up;
  }
  sort_for_eviction(holders);
  return holders;
}

std::vector<Holder> Evictions::stalled(Instant now) const {
  std::vector<Holder> holders = rank(Pool::answers, now - stall_time_, now);
  std::erase_if(holders, [](const Holder& holder) { return !holder.is_stalled(); });
  std::ranges::reverse(holders);
  return holders;
}

void Evictions::choose_excess() {
  std::vector<Holder> holders;
  for (const auto& [number, connection] : connections_) {
    if (!is_probe(connection->admission()))
      holders.push_back({.connection = number, .bytes = connection->account().bytes(Pool::connections)});
  }
  sort_for_eviction(holders);
  std::uint64_t bytes = budget_.bytes(Pool::connections) * budget_.excess_percent() / 100;
  while (bytes > 0 && !holders.empty()) bytes = left_of(bytes, excess_.emplace_back(take_last(holders)).bytes);
}

bool Evictions::must_go(const Holder& holder, Pool pool) const {
  if (overflows_[pool]) return budget_.overflows(pool);
  return holder.is_stalled() ? budget_.has_waiter(pool) : holder.is_slow() && budget_.is_needed(pool);
}

std::optional<Eviction> Evictions::next(Instant now) {
  if (!excess_.empty())
    return Eviction{take_last(excess_), Pool::connections, &Limits::memory_bytes_max, "the store needs its memory"};
  for (const Pool pool : transit_pools) {
    std::vector<Holder>& ranking = rankings_[pool];
    const bool is_due = !ranking.empty() && must_go(ranking.back(), pool);
    if (is_due || budget_.is_needed(pool)) log_holders(pool, now);
    if (is_due)
      return eviction_of(take_last(ranking), pool, overflows_[pool] ? &Limits::memory_bytes_max : budget_.limit(pool));
  }
  return std::nullopt;
}

Eviction eviction_of(const Holder& holder, Pool pool, Limit limit) {
  const std::string held = " with " + std::to_string(holder.bytes) + " bytes that others need";
  if (holder.bytes_a_second == Holder::keeps_up) return {holder, pool, limit, "it holds the most, and memory runs out"};
  if (holder.is_stalled())
    return {holder, pool, limit, "stalled for " + std::to_string(holder.pause.milliseconds()) + " ms" + held};
  return {holder, pool, limit,
          "it is the slowest, at " + std::to_string(holder.bytes_a_second) + " bytes a second," + held};
}

void Evictions::log_holders(Pool pool, Instant now) {
  if (now < logs_at_[pool]) return;
  logs_at_[pool] = now + holders_line_interval;
  std::map<std::string_view, std::pair<std::uint64_t, std::uint64_t>> hosts;  // Their bytes and connections.
  for (const auto& [number, connection] : connections_) {
    const Account& account = connection->account();
    auto& [bytes, count] = hosts[account.client().substr(0, account.client().rfind(':'))];
    bytes += account.bytes(pool);
    count += account.bytes(pool) > 0 ? 1 : 0;
  }
  std::string largest;
  for (int place = 0; place < 5 && !hosts.empty(); ++place) {
    const auto host = hosts.extract(std::ranges::max_element(hosts, {}, [](const auto& one) { return one.second; }));
    if (host.mapped().first == 0) break;
    largest.append(largest.empty() ? "" : "; ").append(host.key()).append(": ");
    // Bytes that connections share count for each of them.
    largest += std::to_string(std::min(host.mapped().first, budget_.bytes(pool))) +
               " bytes, connections: " + std::to_string(host.mapped().second);
  }
  budget_.log({LogLevel::warn,
               holders_message,
               {{"for", std::string(pool == Pool::answers ? "responses" : "requests")},
                {"held-bytes", budget_.bytes(pool)},
                {"pool-bytes", budget_.level(pool).size},
                {"largest-holders", largest}}});
}

}  // namespace metastore::api
