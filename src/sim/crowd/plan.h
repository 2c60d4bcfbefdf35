// What one run with a crowd consists of: a memory limit, the stored values, prompt clients and their neighbours. It is
// drawn from the seed, and holds only values.
#ifndef METASTORE_SIM_CROWD_PLAN_H_
#define METASTORE_SIM_CROWD_PLAN_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/limits.h"
#include "core/base/time.h"

namespace metastore::sim::crowd {

/// Outside a case, a neighbour does one of the first five.
enum class Work : std::uint8_t { get, list, watch, put, backup, keep_alive, grant, compact, lease_keys };
inline constexpr std::array<std::string_view, 9> work_names = {"get",        "list",  "watch",   "put",       "backup",
                                                               "keep-alive", "grant", "compact", "lease-keys"};
/// A neighbour has one of the first three.
enum class Pace : std::uint8_t { slow, paused, fast, prompt };
inline constexpr std::array<std::string_view, 4> pace_names = {"slow", "paused", "fast", "prompt"};
/// `shared` is gRPC with many neighbours on one connection, as behind a proxy.
enum class Route : std::uint8_t { grpc, json, shared };
inline constexpr std::array<std::string_view, 3> route_names = {"grpc", "json", "shared"};
enum class Case : std::uint8_t { pins, disk, shared, lease_keys, closing, lone };
inline constexpr std::array<std::string_view, 6> case_names = {"pins",       "disk",    "shared",
                                                               "lease-keys", "closing", "lone"};

constexpr Duration ms(std::int64_t count) { return Duration::milliseconds(count); }

/// Its watchers get all its events. Those of other keys get only the later ones.
inline constexpr std::string_view watched_key = "watched";
/// It is never written.
inline constexpr std::string_view idle_key = "idle";
/// The hosts of all neighbours begin with this, and no others.
inline constexpr std::string_view crowd_network = "10.2.";
/// No call begins after this time. All times of a plan count from the end of the set-up.
inline constexpr Duration calling_time = Duration::seconds(12);
/// A client begins its calls and notes their state at this interval.
inline constexpr Duration tick = ms(50);

/// One series of equal calls, with one call open at a time.
struct Caller {
  Work work = Work::get;
  Pace pace = Pace::prompt;
  std::string key = {};
  std::uint64_t bytes = 0;  ///< Of the values in one request, response or event.
  Duration starts = {};
  Duration pause = {};  ///< Between the end of a call and the next call.
  std::uint64_t calls = UINT64_MAX;
  std::uint64_t bytes_a_second = 0;  ///< Of a slow stream on a shared connection. 0: only the link limits it.
  bool is_leased = false;            ///< A put by gRPC attaches its key to the lease.
};

/// One connection. A new one opens when its first caller starts.
struct ClientPlan {
  std::string host;
  Route route = Route::grpc;
  std::uint64_t bytes_a_second = 125'000'000;
  Duration delay = Duration::microseconds(250);
  bool stops_reading = false;  ///< Otherwise a paused download keeps its stream's window shut.
  bool pings = false;
  bool asks_to_close = false;  ///< With `Connection: close`.
  bool is_old = false;         ///< It opens before the set-up, and is idle for longer than client_stall_ms.
  std::vector<Caller> callers = {};
};

/// Replaces what the seed draws.
struct Mix {
  std::optional<std::uint64_t> memory_mib, neighbours, value_bytes;
  std::optional<Pace> pace;
  std::optional<Work> work;
  std::optional<Route> route;
  std::optional<Case> special_case;  ///< Excludes all others.
};

struct CrowdPlan {
  std::uint64_t seed = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t answers_bytes_max = no_bound;
  std::uint64_t disk_bytes = UINT64_MAX;
  Duration disk_time = Duration::microseconds(300);  ///< The longest job.
  ClientPlan set_up;                                 ///< Stores the values, before all others.
  std::vector<ClientPlan> clients;
  std::uint64_t neighbours = 0;
  bool has_hung_backups = false;  ///< As many as backups_max.
  /// An upper bound of the memory that the neighbours can hold.
  std::uint64_t held_bytes_max = 0;

  /// Whether the member has memory for all neighbours, so that none may affect another client.
  bool has_memory() const { return held_bytes_max < memory_bytes * 2 / 5; }
};

CrowdPlan draw_crowd(std::uint64_t seed, const Mix& mix);
CrowdPlan without_neighbours(CrowdPlan plan);

/// "prompt get of 20000 bytes by json from 10.1.0.2". It is unique for a prompt caller.
std::string describe(const ClientPlan& client, const Caller& caller);
std::string describe(const CrowdPlan& plan);

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_PLAN_H_
