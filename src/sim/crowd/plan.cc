#include "sim/crowd/plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/limits.h"
#include "core/base/prng.h"
#include "sim/crowd/cases.h"

namespace metastore::sim::crowd {
namespace {

constexpr std::uint64_t small_bytes = 20'000;
constexpr std::uint64_t large_bytes = 1'400'000;
constexpr std::uint64_t listed_keys = 50;
constexpr std::uint64_t event_bytes = 1'000'000;
/// A stream's credit and its socket's queue.
constexpr std::uint64_t queued_bytes_max = 3 << 19;
/// These bound the CPU time and the simulated disk of a run.
constexpr std::uint64_t fast_calls_max = 300;
constexpr std::uint64_t fast_uploads_max = 30;

class Drawing {
 public:
  Drawing(std::uint64_t seed, const Mix& mix) : prng_(seed, "crowd"), mix_(mix) { plan_.seed = seed; }

  CrowdPlan draw() && {
    const bool is_roomy = prng_.chance(1, 2);
    constexpr std::uint64_t sizes_mib[2][6] = {{128, 128, 128, 192, 256, 512}, {128, 256, 256, 512, 512, 1'024}};
    plan_.memory_bytes = mix_.memory_mib.value_or(sizes_mib[is_roomy ? 1 : 0][prng_.below(6)]) << 20;
    const std::uint64_t count = mix_.neighbours.value_or(between(150, 400));
    spread_ = prng_.chance(1, 2) ? ms(50) : ms(3'500);
    paces_ = draw_weights<3>({4, 4, 1}, mix_.pace);
    works_ = draw_weights<4>({3, 1, 1, 3}, mix_.work);
    routes_ = draw_weights<3>({2, 2, 1}, mix_.route);
    plan_.has_hung_backups = prng_.chance(1, 5) && !mix_.neighbours && !mix_.work && !mix_.pace;
    const std::uint64_t backups = plan_.has_hung_backups ? Limits().backups_max : mix_.work ? 0 : prng_.below(4);
    add_values();
    add_prompt_clients();
    while (plan_.neighbours < count) {
      const bool is_backup = plan_.neighbours < backups || mix_.work == Work::backup;
      const Caller caller = draw_neighbour(is_backup ? Work::backup : static_cast<Work>(pick(works_)));
      const auto route = static_cast<Route>(pick(routes_));
      const std::uint64_t message = is_backup ? Limits().request_bytes_max : caller.bytes;
      const std::uint64_t held =
          (route == Route::json ? message * 4 / 3 : message) + (caller.work == Work::put ? 0 : queued_bytes_max);
      if (is_roomy && !mix_.neighbours && !is_backup && plan_.held_bytes_max + held >= plan_.memory_bytes * 2 / 5)
        break;
      plan_.held_bytes_max += held;
      ++plan_.neighbours;
      place(caller, route);
    }
    spread_fast_calls();
    if (prng_.chance(1, 3)) plan_.disk_time = prng_.between(ms(2), ms(10));
    if (prng_.chance(1, 2)) {
      for (ClientPlan& client : plan_.clients) client.is_old = prng_.chance(1, 2);
    }
    return std::move(plan_);
  }

 private:
  std::uint64_t between(std::uint64_t low, std::uint64_t high) { return low + prng_.below(high - low + 1); }
  std::size_t pick(const std::vector<std::uint32_t>& weights) { return prng_.weighted(weights.data(), weights.size()); }

  /// Half of the seeds keep only one kind.
  template <std::size_t kinds, typename Kind>
  std::vector<std::uint32_t> draw_weights(const std::uint32_t (&usual)[kinds], std::optional<Kind> forced) {
    std::vector<std::uint32_t> weights(usual, usual + kinds);
    const std::size_t drawn = pick(weights);
    if (prng_.chance(1, 2) && !forced) return weights;
    weights.assign(kinds, 0);
    weights[forced ? std::min(static_cast<std::size_t>(*forced), kinds - 1) : drawn] = 1;
    return weights;
  }

  void store(const std::string& key, std::uint64_t bytes) {
    // One large value at a time, so that the set-up needs little memory.
    const Duration starts = ms(50) * static_cast<std::int64_t>(values_.size());
    plan_.set_up.callers.push_back({.work = Work::put, .key = key, .bytes = bytes, .starts = starts, .calls = 1});
    stored_bytes_ += bytes;
  }

  void add_values() {
    plan_.set_up = {.host = "10.1.0.1", .callers = {{.work = Work::grant, .calls = 1}}};
    for (std::uint64_t i = 0; i < listed_keys; ++i) store("list/" + std::to_string(i), small_bytes);
    store("large", large_bytes);
    const std::uint64_t largest = Limits().request_bytes_max - 1'024;
    while (stored_bytes_ < Limits().value_cache_bytes * 9 / 8 && values_.size() < 48) {
      values_.push_back(mix_.value_bytes.value_or(prng_.chance(1, 3) ? largest : between(400'000, largest)));
      store("value/" + std::to_string(values_.size() - 1), values_.back());
    }
  }

  void add_prompt_clients() {
    const auto add = [this](Route route, std::vector<Caller> callers) {
      const std::string host = "10.1.0." + std::to_string(plan_.clients.size() + 2);
      plan_.clients.push_back({.host = host, .route = route, .callers = std::move(callers)});
    };
    const Caller watch{Work::watch, Pace::prompt, std::string(watched_key), event_bytes};
    const Caller large{Work::get, Pace::prompt, "large", large_bytes, ms(0), ms(700)};
    add(Route::grpc, {{Work::list, Pace::prompt, "list/", listed_keys * small_bytes, ms(0), ms(500)},
                      watch,
                      {.work = Work::keep_alive, .pause = ms(300)}});
    add(Route::grpc, {{Work::get, Pace::prompt, "list/0", small_bytes, ms(0), ms(200)}});
    add(Route::json, {{Work::get, Pace::prompt, "list/0", small_bytes, ms(4'000), ms(200)}});
    add(prng_.chance(1, 2) ? Route::grpc : Route::json, {large});
    add(prng_.chance(1, 2) ? Route::grpc : Route::json, {{Work::put, Pace::prompt, "put", 100'000, ms(0), ms(400)}});
    add(Route::grpc, {{Work::put, Pace::prompt, std::string(watched_key), event_bytes, ms(500), ms(1'500)}});
    add(Route::json, {watch});
    // By then, the hung backups have been stalled for longer than client_stall_ms.
    add(Route::grpc, {{.work = Work::backup, .bytes = stored_bytes_, .starts = ms(9'000), .calls = 1}});
    // The first paused neighbours on a shared connection join this one.
    proxies_[static_cast<std::size_t>(Pace::paused)] = plan_.clients.size();
    plan_.clients.push_back({.host = next_host(), .route = Route::shared, .callers = {large}});
  }

  Caller draw_neighbour(Work work) {
    Caller caller{.work = work, .pace = static_cast<Pace>(pick(paces_))};
    if (work == Work::backup && plan_.has_hung_backups) caller.pace = Pace::paused;
    if (work == Work::put && caller.pace == Pace::fast && ++fast_uploads_ > fast_uploads_max && !mix_.work)
      caller.work = Work::get;
    const std::uint64_t value = prng_.below(values_.size());
    caller.key = caller.work == Work::put ? "upload" : "value/" + std::to_string(value);
    caller.bytes = work == Work::backup ? stored_bytes_ : values_[value];
    if (work == Work::list || work == Work::watch) {
      caller.key = work == Work::list ? "list/" : watched_key;
      caller.bytes = work == Work::list ? listed_keys * small_bytes : event_bytes;
    }
    caller.starts = ms(200) + prng_.between(Duration(), spread_);
    if (caller.work == Work::put || work == Work::backup || caller.pace == Pace::paused) caller.calls = 1;
    fast_callers_ += caller.pace == Pace::fast ? 1 : 0;
    return caller;
  }

  std::string next_host() const {
    const std::size_t number = plan_.clients.size();
    return std::string(crowd_network) + std::to_string(number / 250) + "." + std::to_string(number % 250 + 1);
  }

  void place(Caller caller, Route route) {
    const std::uint64_t slow_rate = between(10'000, 100'000);
    if (route == Route::shared) {
      if (caller.pace == Pace::slow) caller.bytes_a_second = slow_rate;
      std::size_t& proxy = proxies_[static_cast<std::size_t>(caller.pace)];
      if (proxy == 0 || prng_.chance(1, 40)) {
        proxy = plan_.clients.size();
        plan_.clients.push_back({.host = next_host(), .route = route, .pings = prng_.chance(1, 2)});
      }
      return plan_.clients[proxy].callers.push_back(std::move(caller));
    }
    ClientPlan client{.host = next_host(), .route = route, .callers = {caller}};
    client.bytes_a_second = caller.pace == Pace::slow ? slow_rate : between(20'000'000, 60'000'000);
    client.delay = prng_.between(Duration::microseconds(200), caller.pace == Pace::slow ? ms(40) : ms(2));
    client.stops_reading =
        caller.pace == Pace::paused && caller.work != Work::put && (route == Route::json || prng_.chance(1, 2));
    client.pings = route == Route::grpc && prng_.chance(1, 2);
    plan_.clients.push_back(std::move(client));
  }

  /// The fast neighbours share a budget of calls, and pause so that it lasts for the whole run.
  void spread_fast_calls() {
    for (ClientPlan& client : plan_.clients) {
      for (Caller& caller : client.callers) {
        if (caller.pace != Pace::fast) continue;
        caller.calls = std::min(caller.calls, std::clamp<std::uint64_t>(fast_calls_max / fast_callers_, 2, 40));
        caller.pause = calling_time / static_cast<std::int64_t>(caller.calls + 1);
      }
    }
  }

  Prng prng_;
  const Mix& mix_;
  CrowdPlan plan_;
  Duration spread_;  ///< Of the neighbours' arrivals.
  std::vector<std::uint32_t> paces_, works_, routes_;
  std::vector<std::uint64_t> values_;
  std::array<std::size_t, 3> proxies_{};  ///< By pace: the shared connection that takes the next neighbour.
  std::uint64_t stored_bytes_ = 0;
  std::uint64_t fast_callers_ = 0;
  std::uint64_t fast_uploads_ = 0;
};

std::string kind_of(const Caller& caller) {
  return std::string(pace_names[static_cast<std::size_t>(caller.pace)]) + " " +
         std::string(work_names[static_cast<std::size_t>(caller.work)]);
}

std::string route_of(const ClientPlan& client) {
  return " by " + std::string(route_names[static_cast<std::size_t>(client.route)]) +
         (client.stops_reading ? " (socket unread)" : "") + (client.is_old ? " (old connection)" : "") +
         (client.asks_to_close ? " (asks to close)" : "");
}

}  // namespace

CrowdPlan draw_crowd(std::uint64_t seed, const Mix& mix) {
  return mix.special_case ? draw_case(seed, *mix.special_case) : Drawing(seed, mix).draw();
}

CrowdPlan without_neighbours(CrowdPlan plan) {
  for (ClientPlan& client : plan.clients)
    std::erase_if(client.callers, [](const Caller& caller) { return caller.pace != Pace::prompt; });
  std::erase_if(plan.clients, [](const ClientPlan& client) { return client.callers.empty(); });
  return plan;
}

std::string describe(const ClientPlan& client, const Caller& caller) {
  const std::string size = caller.bytes == 0 ? "" : " of " + std::to_string(caller.bytes) + " bytes";
  return kind_of(caller) + size + route_of(client) + " from " + client.host;
}

std::string describe(const CrowdPlan& plan) {
  std::string text = "seed " + std::to_string(plan.seed) + ": " + std::to_string(plan.memory_bytes >> 20) +
                     " MiB of memory; jobs of the disk take up to " +
                     std::to_string(plan.disk_time.nanoseconds() / 1'000) + " us; " + std::to_string(plan.neighbours) +
                     " neighbours can hold " + std::to_string(plan.held_bytes_max >> 20) + " MiB, so " +
                     (plan.has_memory() ? "the member has memory\n" : "memory may run out\n");
  if (plan.disk_bytes != UINT64_MAX) text += "  the disk has " + std::to_string(plan.disk_bytes >> 20) + " MiB\n";
  std::map<std::string, std::uint64_t> kinds;
  Duration last_start;
  for (const ClientPlan& client : plan.clients) {
    for (const Caller& caller : client.callers) {
      if (caller.key == idle_key) {
        ++kinds["idle " + kind_of(caller) + route_of(client)];
      } else if (caller.pace == Pace::prompt) {
        text += "  " + describe(client, caller) + "\n";
      } else {
        ++kinds[kind_of(caller) + route_of(client)];
        last_start = std::max(last_start, caller.starts);
      }
    }
  }
  for (const auto& [kind, count] : kinds) text += "  " + kind + " x " + std::to_string(count) + "\n";
  return text + "  the last neighbour arrives after " + std::to_string(last_start.milliseconds()) + " ms\n";
}

}  // namespace metastore::sim::crowd
