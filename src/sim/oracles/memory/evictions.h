// The oracle memory/evicts-stalled-clients, for one run of a member. It compares what each connection holds before and
// after an event. Which clients have stalled, it knows from those clients, and not from the member's timers. That no
// healthy client is evicted is checked at that client, by calls/valid-protocol.
#ifndef METASTORE_SIM_ORACLES_MEMORY_EVICTIONS_H_
#define METASTORE_SIM_ORACLES_MEMORY_EVICTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "sim/oracles/subject.h"

namespace metastore::sim {

/// How a client stalls.
enum class Stall : std::uint8_t {
  unfinished_requests,
  shut_windows,
  unread_socket,
  some_streams,  ///< Their windows are shut, while other calls of the connection go on.
};
inline constexpr std::uint64_t stall_kinds = 4;

/// The address from which such a client connects.
inline std::string host_of(Stall stall) { return "127.0.1." + std::to_string(static_cast<int>(stall)); }

class EvictionOracle {
 public:
  /// Requires, here and in look(): the member runs.
  explicit EvictionOracle(const Subject& subject);

  /// Call it after each event. Returns how many clients that event has evicted.
  std::uint64_t look();

 private:
  /// Times are by the member's clock.
  struct Holder {
    std::optional<Stall> stall = {};
    Instant came_at = {};
    Instant changed_at = {};
    api::PerPool<std::uint64_t> bytes = {};
    api::PerPool<std::uint64_t> steady_bytes = {};  ///< Its peak, since `changed_at`.
    api::PerPool<std::uint64_t> freed_bytes = {};   ///< By the last event.
    bool is_gone = false;
  };

  /// The least that the member must count as stalled by now.
  std::uint64_t stalled_bytes(const Holder& holder, api::Pool pool, Duration margin) const;
  static bool has_lost_streams(const Holder& holder);
  /// Whether this pool was so full that an eviction can have served another call.
  bool was_needed(api::Pool pool) const;
  void check_victim(const Holder& victim);
  /// Whether a large call has not begun for lack of room.
  bool has_waiter(api::Pool pool) const;
  void check_survivors();
  void update(Holder& holder, api::ClientConnection& connection) const;
  Duration time_of(Limit limit) const;
  /// Whether the member has reported the limit since the last call.
  bool take_report(Limit limit, std::uint64_t& reports) const;
  void fail(const std::string& what);

  const Subject& subject_;
  Instant now_;
  std::map<std::uint64_t, Holder> holders_;
  api::PerPool<std::optional<Instant>> short_since_;
  std::uint64_t budget_reports_ = 0;
  std::uint64_t deadline_reports_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MEMORY_EVICTIONS_H_
