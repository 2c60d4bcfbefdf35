// The load generator of ./dev bench: closed loops of gRPC calls over a few connections. It is cheap enough to share a
// machine with the server that it measures. It prints its results as one line of JSON. A call with a wrong answer
// counts as an error, never as a result.
//
// Usage: load_client HOST:PORT WORKLOAD [name=number]...
#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <thread>

#include "tools/bench/load_openssl.h"

namespace metastore::bench {
namespace {

api::CallResult call_once(Links& links, const Call& call) {
  Link& link = *links[0];
  link.client.call(call.path, Bytes::copy_of(call.message), std::nullopt);
  while (link.results.empty()) turn(links);
  api::CallResult result = std::move(link.results[0]);
  link.results.clear();
  return result;
}

std::uint64_t revision(Links& links) {
  const api::CallResult result = call_once(links, {"/etcdserverpb.KV/Range", bytes_field(1, "/none")});
  if (result.code != StatusCode::ok) die("a range failed: " + result.text);
  return number_in(bytes_in(result.message.view(), 1), 3);
}

/// The existing keys from `first` to `end`.
std::set<std::string> keys_there(Links& links, std::uint64_t first, std::uint64_t end) {
  constexpr std::uint64_t keys_only = 8;
  const api::CallResult result =
      call_once(links, {"/etcdserverpb.KV/Range",
                        bytes_field(1, key_name(first)) + bytes_field(2, key_name(end)) + number_field(keys_only, 1)});
  if (result.code != StatusCode::ok) die("a range failed: " + result.text);
  std::set<std::string> keys;
  each_field(result.message.view(), [&](int number, std::uint64_t, std::string_view record) {
    if (number == 2) keys.emplace(bytes_in(record, 1));
  });
  return keys;
}

/// Sends a few puts at a time, each with a new key, for the given milliseconds and until a later one succeeds. Each has
/// a short timeout. A failed put is not an error here; it lengthens the pause.
Report run_pauses(Links links, const Options& options) {
  constexpr Duration patience = Duration::milliseconds(50);
  constexpr Clock::duration patience_at_the_end = std::chrono::seconds(60);
  Link& link = *links[0];
  const std::string value(static_cast<std::size_t>(options["value"]), 'v');
  Report report;
  std::map<api::StreamId, std::uint64_t> open;  ///< The key of each open put.
  std::vector<std::uint64_t> acknowledged;
  std::uint64_t next_key = options["first_key"];
  const Clock::time_point begin = Clock::now();
  const Clock::time_point end = begin + std::chrono::milliseconds(options["milliseconds"]);
  Clock::time_point last_good = begin;
  while (!open.empty() || last_good < end) {
    if (Clock::now() > end + patience_at_the_end) die("no put was answered for a minute");
    if (last_good < end) poll(nullptr, 0, static_cast<int>(options["interval_ms"]));
    while (open.size() < options["in_flight"] && last_good < end) {
      const auto message = Bytes::copy_of(put_request(next_key, value));
      open.emplace(link.client.call("/etcdserverpb.KV/Put", message, patience), next_key++);
    }
    turn(links);
    for (const api::CallResult& result : std::exchange(link.results, {})) {
      const std::uint64_t key = open.extract(result.stream).mapped();
      ++report.done;
      if (result.code != StatusCode::ok) continue;
      acknowledged.push_back(key);
      const auto pause = std::chrono::duration_cast<std::chrono::microseconds>(Clock::now() - last_good).count();
      report.pause_us = std::max(report.pause_us, static_cast<std::uint64_t>(pause));
      last_good = Clock::now();
    }
  }
  report.seconds = seconds_since(begin);
  const std::set<std::string> there = keys_there(links, options["first_key"], next_key);
  for (const std::uint64_t key : acknowledged) report.lost += there.contains(key_name(key)) ? 0 : 1;
  return report;
}

/// Sends `in_flight` calls in one write, awaits all answers, and repeats. So the server's cost of each burst is
/// comparable.
Report run_bursts(LeanLinks& links, const Options& options, const std::string& kind) {
  // After a small request of another client, such as run() makes, the server reads a burst in pieces for 10 ms.
  std::this_thread::sleep_for(std::chrono::milliseconds(10));
  Options calls = options;
  calls.workload = kind;
  calls.numbers["requests"] = options["in_flight"];
  Report report;
  for (std::uint64_t done = 0; done < options["requests"]; done += options["in_flight"]) {
    const Report burst = run_calls(links, calls);
    report.done += burst.done;
    if (burst.errors != 0) report.error(burst.first_error);
    report.seconds += burst.seconds;
  }
  return report;
}

Report run_keep_alive(Links granting, LeanLinks links, const Options& options) {
  LeanLink& link = *links[0];
  const std::uint64_t requests = options["requests"];
  std::vector<std::string> renewals;
  for (std::uint64_t i = 0; i < options["in_flight"]; ++i) {
    const api::CallResult granted = call_once(granting, {"/etcdserverpb.Lease/LeaseGrant", number_field(1, 3'600)});
    if (granted.code != StatusCode::ok) die("cannot grant a lease: " + granted.text);
    renewals.push_back(number_field(1, number_in(granted.message.view(), 2)));
  }
  Report report;
  const std::size_t stream = link.client.open("/etcdserverpb.Lease/LeaseKeepAlive", [&](BytesView message) {
    ++report.done;
    if (number_in(message, 3) == 0) report.error("a lease without time to live");
  });
  const Clock::time_point begin = Clock::now();
  for (std::uint64_t asked = 0; report.done < requests;) {
    while (asked < std::min(report.done + renewals.size(), requests))
      link.client.send(stream, renewals[asked++ % renewals.size()]);
    turn(links);
    if (!link.results.empty()) die("the stream ended: " + link.results[0].text);
  }
  report.seconds = seconds_since(begin);
  return report;
}

void turn_watches(LeanLinks& links) {
  turn(links);
  for (const auto& link : links) {
    if (!link->results.empty()) die("a watch ended: " + link->results[0].text);
  }
}

/// Watchers of one key leave with their connections. Then another client puts, one at a time, for the given
/// milliseconds. A put that fails is repeated, and its latency includes all attempts.
Report run_leave(Links writer, LeanLinks links, const Options& options) {
  std::uint64_t created = 0;
  for (const auto& link : links) {
    link->client.open("/etcdserverpb.Watch/Watch", [&](BytesView response) {
      if (number_in(response, 4) != 0) die("a watch was canceled");
      ++created;
    });
  }
  for (std::uint64_t i = 0; i < options["watchers"]; ++i)
    links[i % links.size()]->client.send(0, bytes_field(1, bytes_field(1, "/watched")));
  while (created < options["watchers"]) turn_watches(links);
  links.clear();
  Report report;
  const Clock::time_point begin = Clock::now();
  do {
    const Clock::time_point asked = Clock::now();
    while (call_once(writer, {"/etcdserverpb.KV/Put", put_request(0, "v")}).code != StatusCode::ok) {
      if (seconds_since(asked) > 120) die("no put has succeeded for two minutes");
    }
    report.latency(Clock::now() - asked);
    ++report.done;
  } while (Clock::now() < begin + std::chrono::milliseconds(options["milliseconds"]));
  report.seconds = seconds_since(begin);
  return report;
}

/// Watchers of all keys start evenly spread over the last `requests` revisions, each of which has one put. The pause is
/// the longest wait for a first event.
Report run_catch_up(Links observer, LeanLinks links, const Options& options) {
  const std::uint64_t current = revision(observer);
  const std::uint64_t watchers = options["watchers"];
  const auto start_of = [&](std::uint64_t id) { return current + 1 - options["requests"] * id / watchers; };
  std::vector<std::uint64_t> next(watchers + 1);
  Report report;
  const Clock::time_point begin = Clock::now();
  const auto take = [&](BytesView response) {
    std::uint64_t id = 0;
    const std::uint64_t before = report.done;
    each_field(response, [&](int number, std::uint64_t value, std::string_view event) {
      if (number == 2) id = value;
      if (number == 4) die("a watch was canceled");
      if (number != 11) return;
      if (next.at(id) == 0) {
        next[id] = start_of(id);
        report.pause_us = static_cast<std::uint64_t>(seconds_since(begin) * 1e6);
      }
      if (number_in(bytes_in(event, 2), 3) != next[id]++) die("an event is missing, repeated or out of order");
      ++report.done;
    });
    report.responses += report.done > before;
  };
  for (const auto& link : links) link->client.open("/etcdserverpb.Watch/Watch", take);
  std::uint64_t events = 0;
  for (std::uint64_t id = 1; id <= watchers; ++id) {
    const std::string range = bytes_field(1, "/bench/") + bytes_field(2, "/bench0");
    links[id % links.size()]->client.send(0,
                                          bytes_field(1, range + number_field(3, start_of(id)) + number_field(7, id)));
    events += current + 1 - start_of(id);
  }
  while (report.done < events) turn_watches(links);
  report.seconds = seconds_since(begin);
  return report;
}

Report run(const Options& options) {
  const std::string& workload = options.workload;
  const std::uint64_t connections = options["connections"];
  if (workload == "pauses") return run_pauses(connect<Links>(options, connections), options);
  LeanLinks links = connect_for_load(options);
  if (workload == "leave") return run_leave(connect<Links>(options, 1), std::move(links), options);
  if (workload == "catch_up") return run_catch_up(connect<Links>(options, 1), std::move(links), options);
  if (workload == "keep_alive") return run_keep_alive(connect<Links>(options, 1), std::move(links), options);
  if (workload == "put_bursts") return run_bursts(links, options, "put");
  if (workload == "range_bursts") return run_bursts(links, options, "range");
  return run_load(std::move(links), options);
}

int run(int argc, char** argv) {
  if (argc < 3) die("usage: load_client HOST:PORT WORKLOAD [name=number]...");
  Options options{argv[1], argv[2]};
  for (int i = 3; i < argc; ++i) {
    const std::string word = argv[i];
    const std::size_t equals = word.find('=');
    const auto found = options.numbers.find(word.substr(0, equals));
    if (equals == std::string::npos || found == options.numbers.end()) die("no such option: " + word);
    found->second = std::stoull(word.substr(equals + 1));
  }
  auto observer = connect<Links>(options, 1);
  // Logins need authentication, and the observer has no user.
  const bool can_observe = options.workload != "login";
  const std::uint64_t before = can_observe ? revision(observer) : 0;
  Report report = run(options);
  const std::uint64_t after = can_observe ? revision(observer) : 0;
  std::replace(report.first_error.begin(), report.first_error.end(), '"', '\'');
  std::printf(
      "{\"done\": %llu, \"errors\": %llu, \"first_error\": \"%s\", \"seconds\": %.6f, \"revisions\": %llu, "
      "\"p50_us\": %u, \"p99_us\": %u, \"max_us\": %u, \"pause_us\": %llu, \"lost\": %llu, \"responses\": %llu}\n",
      static_cast<unsigned long long>(report.done), static_cast<unsigned long long>(report.errors),
      report.first_error.c_str(), report.seconds, static_cast<unsigned long long>(after - before),
      report.percentile(500), report.percentile(990), report.percentile(1000),
      static_cast<unsigned long long>(report.pause_us), static_cast<unsigned long long>(report.lost),
      static_cast<unsigned long long>(report.responses));
  return 0;
}

}  // namespace
}  // namespace metastore::bench

int main(int argc, char** argv) { return metastore::bench::run(argc, argv); }
