#include "tools/bench/load_openssl.h"

#include <cstring>

#include "core/base/prng.h"

namespace metastore::bench {
namespace {

Clock::time_point end_of(const Options& options) {
  return options["milliseconds"] == 0 ? Clock::time_point::max()
                                      : Clock::now() + std::chrono::milliseconds(options["milliseconds"]);
}

bool is_fan_out(const Options& options) { return options.workload == "watch" || options.workload == "watched_update"; }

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
    const std::string request =
        updates_ ? bytes_field(1, "/bench/") + bytes_field(2, "/bench0") + number_field(6, 1) : bytes_field(1, key_);
    for (std::uint64_t i = 0; i < watchers; ++i) {
      const std::size_t stream = i % streams_.size();
      link_of(stream).client.send(streams_[stream], bytes_field(1, request));
    }
    while (created_ < watchers) step();

    const Clock::time_point begin = Clock::now();
    const Clock::time_point end = end_of(options_);
    for (std::uint64_t puts = options_["requests"]; report_.done < watchers * puts;) {
      while (sent_.size() - answered_ < options_["in_flight"] && sent_.size() < puts) put();
      if (sent_.back() >= end) puts = sent_.size();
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
      writer_->client.call("/etcdserverpb.KV/Put", bytes_field(1, key_) + bytes_field(2, value));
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
  const std::string key_ = "/watched" + (options_["first_key"] == 0 ? "" : std::to_string(options_["first_key"]));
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

}  // namespace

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

LeanLinks connect_for_load(const Options& options) {
  auto links = connect<LeanLinks>(options, options["connections"] + (is_fan_out(options) ? 1 : 0));
  while (!std::ranges::all_of(links, [](const auto& link) { return link->client.has_settings(); })) turn(links);
  return links;
}

Report run_load(LeanLinks links, const Options& options) {
  return is_fan_out(options) ? FanOut(std::move(links), options).run() : run_calls(links, options);
}

Report run_calls(LeanLinks& links, const Options& options) {
  Workload workload(options);
  Report report;
  std::uint64_t requests = workload.requests();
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
  const Clock::time_point end = end_of(options);
  while (report.done < requests) {
    set.turn([&](std::size_t i) {
      for (const LeanClient::Result& result : std::exchange(links[i]->results, {})) {
        ++report.done;
        const Clock::time_point now = Clock::now();
        report.latency(now - began[i][result.call]);
        if (now >= end) requests = asked;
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

}  // namespace metastore::bench
