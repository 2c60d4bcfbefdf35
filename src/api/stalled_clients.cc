#include "api/stalled_clients.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace metastore::api {
namespace {

constexpr Duration look_interval = Duration::milliseconds(100);
/// Stalled connections may keep one of so many parts of a pool. The rest comes free by the progress of the others.
constexpr std::uint64_t stalled_parts = 4;
/// With this multiple of a pool in use, the stall time is divided by the next number.
constexpr std::uint64_t hurry_multiple = 2;
constexpr std::int64_t hurry_divisor = 8;
/// Calls are refused long before requests take this multiple of their pool. Only unfinished headers and frames on
/// thousands of connections get there. The largest holder is then closed at once.
constexpr std::uint64_t ceiling_multiple = 8;

}  // namespace

StalledClients::StalledClients(const Limits& limits, port::Loop& loop, const MemoryBudget& budget,
                               const ClientConnections& connections)
    : stall_time_(Duration::milliseconds(static_cast<std::int64_t>(limits.client_stall_ms))),
      loop_(loop),
      budget_(budget),
      connections_(connections) {}

void StalledClients::watch() {
  if (std::ranges::none_of(all_pools, [this](Pool pool) { return budget_.is_needed(pool); })) return;
  if (looked_at_ == Instant::never()) {
    looked_at_ = loop_.now();
    loop_.run_at(*this, looked_at_ + look_interval);
  }
  if (!budget_.holds_multiple(Pool::requests, ceiling_multiple)) return;
  const auto held = [](const auto& entry) { return entry.second->account().bytes(Pool::requests); };
  const auto largest = std::ranges::max_element(connections_, {}, held);
  if (largest == connections_.end() || held(*largest) == 0) return;
  largest->second->evict(&Limits::clients_bytes_max,
                         "closed: it holds the most, and unfinished requests take eight times the limit");
}

void StalledClients::run() {
  // A stall must be complete at the previous look. If this process has paused, the sockets were polled since.
  const Instant previous = std::exchange(looked_at_, Instant::never());
  for (const Pool pool : all_pools) {
    if (!budget_.is_needed(pool)) continue;
    const bool hurries = is_open_ended(pool) && budget_.holds_multiple(pool, hurry_multiple);
    close_largest(pool, previous - stall_time_ / (hurries ? hurry_divisor : 1),
                  budget_.bytes_max(pool) / stalled_parts);
  }
  watch();
}

void StalledClients::close_largest(Pool pool, Instant stalled_by, std::uint64_t kept_bytes) {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> stalled;  // Size and number.
  std::uint64_t stalled_bytes = 0;
  for (const auto& [number, connection] : connections_) {
    const std::uint64_t bytes = connection->stalled_bytes(pool, stalled_by);
    if (bytes > 0) stalled_bytes += stalled.emplace_back(bytes, number).first;
  }
  std::sort(stalled.begin(), stalled.end());
  for (; stalled_bytes > kept_bytes; stalled.pop_back()) {
    const auto [bytes, number] = stalled.back();
    connections_.at(number)->end_stalled(stalled_by, bytes);
    stalled_bytes -= bytes;
  }
}

}  // namespace metastore::api
