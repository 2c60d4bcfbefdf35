#include "sim/crowd/cases.h"

#include <string>
#include <utility>
#include <vector>

#include "core/base/prng.h"

namespace metastore::sim::crowd {
namespace {

/// A caller without a pause makes one call in each tick of its client.
constexpr auto busy_calls = static_cast<std::uint64_t>(calling_time.milliseconds() / tick.milliseconds());

class CaseDrawing {
 public:
  explicit CaseDrawing(std::uint64_t seed) : prng_(seed, "crowd case") {
    plan_.seed = seed;
    plan_.memory_bytes = 128 << 20;
    plan_.set_up = {.host = "10.1.0.1", .callers = {{.work = Work::grant, .calls = 1}}};
    store("small", small_get_.bytes);
  }

  CrowdPlan draw(Case which) && {
    if (which == Case::pins) draw_pins();
    if (which == Case::disk) draw_disk();
    if (which == Case::shared) draw_shared();
    if (which == Case::lease_keys) draw_lease_keys();
    if (which == Case::closing) draw_closing();
    if (which == Case::lone) draw_lone();
    if (which != Case::lone) add({small_get_, {.work = Work::keep_alive, .pause = ms(300)}});
    return std::move(plan_);
  }

 private:
  std::uint64_t between(std::uint64_t low, std::uint64_t high) { return low + prng_.below(high - low + 1); }

  Caller& store(std::string key, std::uint64_t bytes) {
    const Duration starts = tick * static_cast<std::int64_t>(plan_.set_up.callers.size());
    return plan_.set_up.callers.emplace_back(Caller{Work::put, Pace::prompt, std::move(key), bytes, starts, {}, 1});
  }

  ClientPlan& add(std::vector<Caller> callers, Route route = Route::grpc) {
    const std::uint64_t before = plan_.neighbours;
    for (const Caller& caller : callers) plan_.neighbours += caller.pace == Pace::prompt ? 0 : 1;
    const std::size_t number = plan_.clients.size() + 1;
    const std::string host = std::string(plan_.neighbours > before ? crowd_network : "10.1.") +
                             std::to_string(number / 250) + "." + std::to_string(number % 250 + 1);
    return plan_.clients.emplace_back(ClientPlan{.host = host, .route = route, .callers = std::move(callers)});
  }

  void add_paused(Work work, const std::string& key, std::uint64_t bytes) {
    const Route route = prng_.chance(1, 2) ? Route::grpc : Route::json;
    add({{.work = work, .pace = Pace::paused, .key = key, .bytes = bytes}}, route).stops_reading = route == Route::json;
  }

  /// One key is rewritten and compacted, beside its paused watcher.
  void add_rewrites(const std::string& key, std::uint64_t value_bytes, std::size_t writers) {
    add(std::vector(writers, Caller{Work::put, Pace::prompt, key, value_bytes, ms(100)}));
    add({{.work = Work::compact, .starts = ms(500), .pause = ms(300)}});
    add_paused(Work::watch, key, key.size() + value_bytes);
  }

  void draw_pins() {
    // A key stays in memory with each of its revisions, unlike a large value.
    add_rewrites(std::string(between(40'000, 48'000), 'k'), 100, 8);
    for (std::uint64_t left = between(1'100, 1'300); left > 0; --left) {
      const Duration starts = prng_.between(Duration(), prng_.chance(1, 5) ? calling_time : ms(1'000));
      add({{Work::watch, Pace::prompt, std::string(idle_key), 1'000, starts}});
    }
  }

  void draw_disk() {
    const std::uint64_t value_bytes = between(350'000, 450'000);
    add_rewrites("rewritten", value_bytes, 1);
    // The log keeps each value. The rest is too small for a second copy of them.
    plan_.disk_bytes = busy_calls * value_bytes + (between(40, 56) << 20);
  }

  void draw_shared() {
    const Caller put{Work::put, Pace::prompt, "shared", between(20'000, 30'000), ms(500), {}, 80};
    add({put, {Work::put, Pace::prompt, "other", small_get_.bytes, ms(500), ms(1'000)}});
    std::vector<Caller> callers(between(200, 300), {Work::watch, Pace::slow, put.key, put.bytes});
    for (Caller& caller : callers) caller.bytes_a_second = between(10'000, 20'000);
    callers.push_back(small_get_);
    callers.push_back({Work::watch, Pace::prompt, "other", small_get_.bytes});
    add(std::move(callers), Route::shared);
    plan_.held_bytes_max = put.calls * put.bytes;
  }

  void draw_lease_keys() {
    const std::uint64_t keys = 50;
    const std::uint64_t key_bytes = between(80'000, 120'000);
    for (std::uint64_t i = 0; i < keys; ++i) store(std::to_string(i) + std::string(key_bytes, 'k'), 1).is_leased = true;
    for (std::uint64_t left = between(36, 44); left > 0; --left) {
      add({{Work::lease_keys, Pace::fast, "", keys * key_bytes, ms(1'000), {}, 1}}).bytes_a_second =
          between(20'000'000, 60'000'000);
    }
    plan_.held_bytes_max = plan_.neighbours * keys * key_bytes;
  }

  void draw_closing() {
    plan_.memory_bytes = 256 << 20;
    // The response fits the kernel's queue, but not the client's buffer.
    const std::uint64_t bytes = between(100'000, 150'000);
    store("value", bytes);
    for (std::uint64_t left = between(100, 200); left > 0; --left) {
      const Pace pace = left % 10 == 0 ? Pace::slow : Pace::paused;
      ClientPlan& client =
          add({{Work::get, pace, "value", bytes, prng_.between(ms(0), ms(1'000)), {}, 1}}, Route::json);
      client.asks_to_close = true;
      client.stops_reading = pace == Pace::paused;
      // It reads for 6 to 10 s.
      if (pace == Pace::slow) client.bytes_a_second = bytes * 4 / 3 / between(6, 10);
    }
    plan_.held_bytes_max = plan_.neighbours * bytes * 4 / 3;
  }

  void draw_lone() {
    const std::uint64_t bytes = between(1'200'000, 1'500'000);
    plan_.answers_bytes_max = 1 << 20;
    store("value", bytes);
    add_paused(Work::get, "value", bytes);
  }

  const Caller small_get_{Work::get, Pace::prompt, "small", 6'000, ms(0), ms(200)};
  Prng prng_;
  CrowdPlan plan_;
};

}  // namespace

CrowdPlan draw_case(std::uint64_t seed, Case which) { return CaseDrawing(seed).draw(which); }

}  // namespace metastore::sim::crowd
