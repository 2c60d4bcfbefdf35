// The load of `metastore bench` and of the developers' benchmark: closed loops of gRPC calls, and watchers. It is cheap
// enough to share a machine with the server. A call with a wrong answer counts as an error, never as a result. Each
// thread may run one load. A broken connection ends the process.
#ifndef METASTORE_TOOLS_BENCH_LOAD_OPENSSL_H_
#define METASTORE_TOOLS_BENCH_LOAD_OPENSSL_H_

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "tools/bench/lean_client_openssl.h"

namespace metastore::bench {

using Clock = std::chrono::steady_clock;

inline double seconds_since(Clock::time_point begin) {
  return std::chrono::duration<double>(Clock::now() - begin).count();
}

struct Options {
  std::string endpoint;
  std::string workload;
  std::map<std::string, std::uint64_t> numbers = {{"requests", 1'000}, {"in_flight", 64},   {"connections", 1},
                                                  {"keys", 100'000},   {"value", 256},      {"watchers", 100},
                                                  {"seed", 1},         {"milliseconds", 0}, {"interval_ms", 0},
                                                  {"first_key", 0},    {"streams", 0}};
  std::uint64_t operator[](const char* name) const { return numbers.at(name); }
};

struct Call {
  std::string_view path;
  std::string message;
};

struct Report {
  std::uint64_t done = 0;
  std::uint64_t responses = 0;  ///< Of watches, with events.
  std::uint64_t errors = 0;
  std::string first_error;
  double seconds = 0;
  std::vector<std::pair<std::uint32_t, std::uint32_t>> latencies;  ///< Microseconds, and how often.
  std::uint64_t pause_us = 0;                                      ///< The longest time without a successful answer.
  std::uint64_t lost = 0;                                          ///< Acknowledged puts that are missing afterwards.

  void error(const std::string& text) {
    if (errors++ == 0) first_error = text;
  }
  void latency(Clock::duration taken, std::uint32_t times = 1) {
    latencies.emplace_back(std::chrono::duration_cast<std::chrono::microseconds>(taken).count(), times);
  }
  std::uint32_t percentile(std::size_t per_mille) {
    if (!std::ranges::is_sorted(latencies)) std::ranges::sort(latencies);
    std::uint64_t counted = 0;
    for (const auto& [microseconds, times] : latencies) {
      if ((counted += times) > std::min(done - 1, done * per_mille / 1000)) return microseconds;
    }
    return 0;
  }
};

template <typename AnyLinks>
AnyLinks connect(const Options& options, std::uint64_t count) {
  AnyLinks links(count);
  for (auto& link : links) link = std::make_unique<typename AnyLinks::value_type::element_type>(options.endpoint);
  return links;
}

std::string key_name(std::uint64_t key);
std::string put_request(std::uint64_t key, const std::string& value);

/// The time in the server's accept queue must not count toward a rate, so this waits for the server's first frames.
LeanLinks connect_for_load(const Options& options);
/// These two end after `requests`, or after `milliseconds` unless that is 0.
Report run_load(LeanLinks links, const Options& options);
/// Not for watchers.
Report run_calls(LeanLinks& links, const Options& options);

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_LOAD_OPENSSL_H_
