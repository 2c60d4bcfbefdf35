// The load generator of ./dev bench: closed loops of gRPC calls over a few connections. It is cheap enough to share a
// machine with the server that it measures. It prints its results as one line of JSON. A call with a wrong answer
// counts as an error, never as a result.
//
// Usage: load_client HOST:PORT WORKLOAD [name=number]...
#include <algorithm>
#include <chrono>
#include <cstring>
#include <map>
#include <optional>
#include <set>
#include <thread>

#include "core/base/prng.h"
#include "tests/bench/lean_client.h"
#include "tests/bench/link.h"
#include "tests/bench/wire.h"

namespace metastore::bench {
namespace {

using Clock = std::chrono::steady_clock;

struct Options {
  std::string endpoint;
  std::string workload;
  std::map<std::string, std::uint64_t> numbers = {{"requests", 1'000}, {"in_flight", 64},   {"connections", 1},
                                                  {"keys", 100'000},   {"value", 256},      {"watchers", 100},
                                                  {"seed", 1},         {"milliseconds", 0}, {"interval_ms", 0},
                                                  {"first_key", 0},    {"streams", 0}};
  std::uint64_t operator[](const char* name) const { return numbers.at(name); }
};

std::string key_name(std::uint64_t key) {
  std::string name = "/bench/000000000";
  for (auto digit = name.rbegin(); key > 0 && *digit != '/'; ++digit, key /= 10)
    *digit = static_cast<char>('0' + key % 10);
  return name;
}

std::string put_request(std::uint64_t key, const std::string& value) {
  std::string request = bytes_field(1, key_name(key));
  append_bytes(request, bytes_field(2, value));
  return request;
}

/// A transaction that executes `operation` if the key exists (its version is greater than 0).
std::string txn_if_exists(std::uint64_t key, const std::string& operation) {
  return bytes_field(1, number_field(1, 1) + bytes_field(3, key_name(key)) + number_field(4, 0)) +
         bytes_field(2, operation);
}

/// An update as Kubernetes sends it: a guard on the key's revision, a put, and a get for a conflict. This guard holds
/// for every existing key, so the client need not track revisions.
std::string guarded_update(std::uint64_t key, const std::string& value) {
  return bytes_field(1, number_field(1, 1) + number_field(2, 2) + bytes_field(3, key_name(key)) + number_field(6, 0)) +
         bytes_field(2, bytes_field(2, put_request(key, value))) +
         bytes_field(3, bytes_field(1, bytes_field(1, key_name(key))));
}

struct Call {
  std::string_view path;
  std::string message;
};

/// The requests of each workload, and the least size of a correct answer.
class Workload {
 public:
  explicit Workload(const Options& options)
      : options_(options), prng_(options["seed"], "bench"), value_(static_cast<std::size_t>(options["value"]), 'v') {}

  Call next() {
    std::string_view kind = options_.workload;
    if (kind == "mixed") kind = prng_.chance(1, 2) ? "put" : "range";
    const std::uint64_t key = prng_.below(keys_);
    if (kind == "put") return {"/etcdserverpb.KV/Put", put_request(key, value_)};
    if (kind == "range") return {"/etcdserverpb.KV/Range", bytes_field(1, key_name(key))};
    if (kind == "list") {
      const std::uint64_t from = prng_.below(keys_ - list_limit);
      return {"/etcdserverpb.KV/Range",
              bytes_field(1, key_name(from)) + bytes_field(2, "/bench0") + number_field(3, list_limit)};
    }
    if (kind == "list_all") return {"/etcdserverpb.KV/Range", bytes_field(1, "/bench/") + bytes_field(2, "/bench0")};
    if (kind == "stream_all")
      return {"/etcdserverpb.KV/RangeStream", bytes_field(1, "/bench/") + bytes_field(2, "/bench0")};
    if (kind == "txn_read") {
      return {"/etcdserverpb.KV/Txn", txn_if_exists(key, bytes_field(1, bytes_field(1, key_name(key))))};
    }
    if (kind == "txn_write") {
      return {"/etcdserverpb.KV/Txn", txn_if_exists(key, bytes_field(2, put_request(key, value_)))};
    }
    if (kind == "update") return {"/etcdserverpb.KV/Txn", guarded_update(key, value_)};
    if (kind == "login") return {"/etcdserverpb.Auth/Authenticate", bytes_field(1, "root") + bytes_field(2, "bench")};
    if (kind == "grant") return {"/etcdserverpb.Lease/LeaseGrant", number_field(1, 3'600)};
    if (kind == "fill") {
      std::string txn;
      const std::uint64_t end = std::min(filled_ + fill_puts, keys_);
      for (; filled_ < end; ++filled_) txn += bytes_field(2, bytes_field(2, put_request(filled_, value_)));
      return {"/etcdserverpb.KV/Txn", txn};
    }
    die("no such workload: " + std::string(kind));
  }

  std::uint64_t requests() const {
    if (options_.workload == "fill") return (keys_ + fill_puts - 1) / fill_puts;
    return options_["requests"];
  }

  std::size_t answer_bytes_min() const {
    if (options_.workload == "range" || options_.workload == "txn_read") return options_["value"];
    if (options_.workload == "list") return list_limit * options_["value"];
    if (options_.workload.ends_with("_all")) return keys_ * options_["value"];
    return 4;
  }

 private:
  static constexpr std::uint64_t fill_puts = 100;
  static constexpr std::uint64_t list_limit = 500;
  const Options& options_;
  const std::uint64_t keys_ = options_["keys"];
  Prng prng_;
  std::string value_;
  std::uint64_t filled_ = 0;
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

double seconds_since(Clock::time_point begin) { return std::chrono::duration<double>(Clock::now() - begin).count(); }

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

Report run_calls(LeanLinks& links, const Options& options) {
  Workload workload(options);
  Report report;
  const std::uint64_t requests = workload.requests();
  const std::uint64_t at_once = std::max<std::uint64_t>(1, options["in_flight"] / links.size());
  const std::size_t answer_bytes_min = workload.answer_bytes_min();
  const std::uint64_t interval_ms = options["interval_ms"];
  std::uint64_t asked = 0;
  std::vector<std::vector<Clock::time_point>> began(links.size());  // By connection and call.
  const auto ask = [&](std::size_t i) {
    if (interval_ms > 0) poll(nullptr, 0, static_cast<int>(interval_ms));
    const Call call = workload.next();
    began[i].resize(links[i]->client.call(call.path, call.message) + 1);
    began[i].back() = Clock::now();
    ++asked;
  };

  LinkSet set(links);
  const Clock::time_point begin = Clock::now();
  for (std::size_t i = 0; i < links.size(); ++i) {
    for (std::uint64_t n = 0; n < at_once && asked < requests; ++n) ask(i);
    set.send(i);
  }
  while (report.done < requests) {
    set.turn([&](std::size_t i) {
      for (const LeanClient::Result& result : std::exchange(links[i]->results, {})) {
        ++report.done;
        report.latency(Clock::now() - began[i][result.call]);
        if (!result.is_ok) {
          report.error(result.text);
        } else if (result.body_bytes < api::message_prefix_bytes + answer_bytes_min) {
          report.error("an answer of " + std::to_string(result.body_bytes) + " bytes");
        }
        if (asked < requests) ask(i);
      }
    });
  }
  report.seconds = seconds_since(begin);
  return report;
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

/// One writer and many watchers of its key, on at least one stream per connection. Each must get each event once
/// and in order. Latency is measured from the sending of the put. In the workload "watched_update", the writer
/// updates random keys, and the watchers get all of them with their previous values.
class FanOut {
 public:
  FanOut(LeanLinks links, const Options& options) : links_(std::move(links)), options_(options) {}

  Report run() {
    writer_ = links_.back().get();
    const std::uint64_t watchers = options_["watchers"];
    for (std::size_t i = 0; i < std::max(options_["streams"], options_["connections"]); ++i) {
      streams_.push_back(
          link_of(i).client.open("/etcdserverpb.Watch/Watch", [this, i](BytesView response) { take(i, response); }));
      seen_.emplace_back();
    }
    const std::string request = updates_ ? bytes_field(1, "/bench/") + bytes_field(2, "/bench0") + number_field(6, 1)
                                         : bytes_field(1, "/watched");
    for (std::uint64_t i = 0; i < watchers; ++i) {
      const std::size_t stream = i % streams_.size();
      link_of(stream).client.send(streams_[stream], bytes_field(1, request));
    }
    while (created_ < watchers) step();

    const Clock::time_point begin = Clock::now();
    while (report_.done < watchers * options_["requests"]) {
      while (sent_.size() - answered_ < options_["in_flight"] && sent_.size() < options_["requests"]) put();
      step();
    }
    report_.seconds = seconds_since(begin);
    return std::move(report_);
  }

 private:
  struct Event {
    std::uint64_t revision;
    Clock::time_point sent_at;
  };
  /// The events of a response.
  struct Batch {
    std::string bytes;
    std::vector<Event> events;
    std::uint32_t responses = 0;  ///< Not counted yet.
  };

  LeanLink& link_of(std::size_t stream) { return *links_[stream % (links_.size() - 1)]; }

  void put() {
    std::string value(static_cast<std::size_t>(std::max<std::uint64_t>(options_["value"], 8)), 'v');
    const std::uint64_t number = sent_.size();
    std::memcpy(value.data(), &number, sizeof number);
    sent_.push_back(Clock::now());
    if (updates_) {
      writer_->client.call("/etcdserverpb.KV/Txn", guarded_update(prng_.below(options_["keys"]), value));
    } else {
      writer_->client.call("/etcdserverpb.KV/Put", bytes_field(1, "/watched") + bytes_field(2, value));
    }
  }

  void step() {
    turn(links_);
    for (Batch& batch : batches_) count_events(batch);
    for (const LeanClient::Result& result : std::exchange(writer_->results, {})) {
      ++answered_;
      if (!result.is_ok) die("a put failed: " + result.text);
    }
    for (std::size_t i = 0; i + 1 < links_.size(); ++i) {
      if (!links_[i]->results.empty()) die("a watch ended: " + links_[i]->results[0].text);
    }
  }

  void take(std::size_t stream, std::string_view response) {
    // The events are the last field.
    constexpr char events_tag = 11 << 3 | 2;
    std::uint64_t watch = 0;
    while (!response.empty() && response.front() != events_tag) {
      const Field field = take_field(response);
      if (field.number == 2) watch = field.value;
      if (field.number == 3) ++created_;
      if (field.number == 4) die("a watch was canceled");
    }
    if (response.empty()) return;
    // Most watchers get the same events after a revision. Comparing them is cheaper than reading them again.
    std::uint64_t& seen = seen_[stream][watch];
    Batch& batch = batches_[seen % batches_.size()];
    if (response != batch.bytes) read_events(response, batch);
    check_order(std::exchange(seen, batch.events.back().revision), batch.events.front().revision);
    ++batch.responses;
  }

  void check_order(std::uint64_t earlier, std::uint64_t later) {
    if (later <= earlier) report_.error("an event again, or out of order");
  }

  void count_events(Batch& batch) {
    if (batch.responses == 0) return;
    const Clock::time_point now = Clock::now();
    for (const Event& event : batch.events) report_.latency(now - event.sent_at, batch.responses);
    report_.responses += batch.responses;
    report_.done += batch.events.size() * std::exchange(batch.responses, 0);
  }

  void read_events(std::string_view bytes, Batch& batch) {
    count_events(batch);
    batch.bytes = bytes;
    batch.events.clear();
    each_field(bytes, [&](int, std::uint64_t, std::string_view event) {
      const std::string_view record = bytes_in(event, 2);
      if (updates_ && bytes_in(event, 3).size() < options_["value"]) report_.error("an event lacks its previous value");
      std::uint64_t put = UINT64_MAX;
      bytes_in(record, 5).copy(reinterpret_cast<char*>(&put), sizeof put);
      const std::uint64_t revision = number_in(record, 3);
      if (!batch.events.empty()) check_order(batch.events.back().revision, revision);
      batch.events.push_back({revision, sent_.at(put)});
    });
  }

  LeanLinks links_;
  const Options& options_;
  const bool updates_ = options_.workload == "watched_update";
  Prng prng_{options_["seed"], "bench"};
  LeanLink* writer_ = nullptr;
  std::vector<std::size_t> streams_;
  std::vector<std::map<std::uint64_t, std::uint64_t>> seen_;  ///< The last revision, by stream and watcher.
  std::array<Batch, 256> batches_;                            ///< By the revision before them.
  std::uint64_t created_ = 0;
  std::vector<Clock::time_point> sent_;
  std::uint64_t answered_ = 0;
  Report report_;
};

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

template <typename AnyLinks>
AnyLinks connect(const Options& options, std::uint64_t count) {
  AnyLinks links(count);
  for (auto& link : links) link = std::make_unique<typename AnyLinks::value_type::element_type>(options.endpoint);
  return links;
}

Report run(const Options& options) {
  const std::string& workload = options.workload;
  const std::uint64_t connections = options["connections"];
  if (workload == "pauses") return run_pauses(connect<Links>(options, connections), options);
  const bool is_fan_out = workload == "watch" || workload == "watched_update";
  auto links = connect<LeanLinks>(options, connections + (is_fan_out ? 1 : 0));
  // The time in the server's accept queue must not count toward a rate.
  while (!std::ranges::all_of(links, [](const auto& link) { return link->client.has_settings(); })) turn(links);
  if (is_fan_out) return FanOut(std::move(links), options).run();
  if (workload == "leave") return run_leave(connect<Links>(options, 1), std::move(links), options);
  if (workload == "catch_up") return run_catch_up(connect<Links>(options, 1), std::move(links), options);
  if (workload == "keep_alive") return run_keep_alive(connect<Links>(options, 1), std::move(links), options);
  if (workload == "put_bursts") return run_bursts(links, options, "put");
  if (workload == "range_bursts") return run_bursts(links, options, "range");
  return run_calls(links, options);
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
