// The load of ./dev bench kubernetes: one apiserver for each member, with a connection and a watch for each type of
// resource. Writes are due at a fixed rate, whatever the answers do, and their latency counts from when they were due.
// Each apiserver must get each event once, in order and with the previous value. It prints one line of JSON.
// With minor=38 it acts as Kubernetes 1.38: watches have no previous values, and consistent gets wait for the watch.
// A fill writes each node lease and pod once more. SIGTERM ends a run early.
//
// Usage: kubernetes_client ENDPOINT,ENDPOINT,... fill|run|list [name=number]...
#include <chrono>
#include <csignal>
#include <deque>
#include <map>
#include <sstream>

#include "tests/bench/kubernetes_objects.h"
#include "tools/bench/link_openssl.h"

namespace metastore::bench::kubernetes {
namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;
using Numbers = std::map<std::string, std::uint64_t>;

constexpr std::string_view range_path = "/etcdserverpb.KV/Range";
constexpr std::string_view txn_path = "/etcdserverpb.KV/Txn";
/// The first types of resources. The others have a watch and no writes.
enum Type : std::size_t { nodes, pods, events, written_types };
/// For 500 renewed node leases there are 100 changed pods and 50 new events.
constexpr Type mix[] = {nodes, nodes, nodes, pods, nodes, nodes, nodes, events, nodes, nodes, pods, nodes, nodes};
constexpr std::uint64_t events_a_lease = 1'000;
constexpr std::uint64_t page_objects = 500;
constexpr std::uint64_t full_page_objects = 10'000;

volatile std::sig_atomic_t is_stopped = 0;

std::string prefix(std::size_t type) {
  constexpr const char* names[] = {"leases/kube-node-lease", "pods", "events"};
  return "/registry/" + (type < written_types ? names[type] : "example.com/kind" + std::to_string(type)) + "/";
}
std::string key(std::size_t type, std::uint64_t number) {
  return prefix(type) + "object-" + std::to_string(1'000'000'000'000 + number);
}
std::string from(const std::string& first, std::size_t type) {
  std::string end = prefix(type);
  ++end.back();
  return bytes_field(1, first) + bytes_field(2, end);
}
std::uint64_t revision_of(std::string_view response) { return number_in(bytes_in(response, 1), 3); }

/// As the apiserver writes: compare the mod_revision, put, else read.
std::string update(const std::string& key, std::uint64_t revision, const std::string& value, std::uint64_t lease) {
  return bytes_field(1, number_field(2, 2) + bytes_field(3, key) + number_field(6, revision)) +
         bytes_field(2, bytes_field(2, bytes_field(1, key) + bytes_field(2, value) + number_field(3, lease))) +
         bytes_field(3, bytes_field(1, bytes_field(1, key)));
}

class Latencies {
 public:
  void add(Clock::duration taken) { all_.push_back(std::chrono::duration<double, std::milli>(taken).count()); }
  std::string json(const std::string& name) {
    std::ranges::sort(all_);
    const auto at = [&](std::size_t per_mille) { return all_.empty() ? 0 : all_[all_.size() * per_mille / 1'000]; };
    std::ostringstream out;
    out << '"' << name << R"(": {"count": )" << all_.size() << R"(, "p50": )" << at(500) << R"(, "p99": )" << at(990)
        << R"(, "p99.9": )" << at(999) << "}, ";
    return out.str();
  }

 private:
  std::vector<double> all_;
};

/// One apiserver's connection for one type of resource.
struct Connection : Link {
  Connection(const std::string& endpoint, std::size_t type_) : Link(endpoint), type(type_) {}

  struct Call {
    enum class Kind : std::uint8_t { write, list, get, other } kind = Kind::other;
    Clock::time_point due = {};
    std::uint64_t object = 0;
    std::uint64_t sequence = 0;
    std::uint64_t revision_min = UINT64_MAX;  ///< A read shows this revision or a later one.
  };
  void ask(std::string_view path, const std::string& message, const Call& call) {
    calls.emplace(client.call(path, Bytes::copy_of(message), std::nullopt), call);
  }
  void ask_for_progress() { client.send(watch, Bytes::copy_of(bytes_field(3, ""))); }
  /// Requires: no other call is open.
  Bytes answer(std::string_view path, const std::string& message) {
    client.call(path, Bytes::copy_of(message), std::nullopt);
    std::array<Link*, 1> self = {this};
    while (results.empty()) turn(self);
    const api::CallResult result = std::exchange(results, {}).front();
    if (result.code != StatusCode::ok) die(std::string(path) + ": " + result.text);
    return result.message;
  }

  const std::size_t type;
  std::map<api::StreamId, Call> calls;
  api::StreamId watch;
  bool is_watching = false;
  std::uint64_t watched_revision = 0;
  std::uint64_t cached_revision = 0;  ///< Progress notifications count too.
  /// Consistent gets that wait until the cache has a revision, and when they were due.
  std::multimap<std::uint64_t, Clock::time_point> waiting;
  Clock::time_point may_ask_at = {};
};

class Load {
 public:
  Load(const std::string& endpoints, Numbers numbers) : numbers_(std::move(numbers)) {
    std::istringstream list(endpoints);
    for (std::string endpoint; std::getline(list, endpoint, ','); ++apiservers_) {
      for (std::size_t type = 0; type < numbers_["types"]; ++type) {
        links_.push_back(std::make_unique<Connection>(endpoint, type));
      }
    }
    revisions_[nodes].resize(numbers_["nodes"]);
    revisions_[pods].resize(numbers_["pods"]);
  }

  void fill() {
    constexpr std::uint64_t at_once = 64;
    for (const Type type : {nodes, pods}) read_all(type, 1);
    for (const Type type : {nodes, pods}) {
      for (std::uint64_t object = 0; object < revisions_[type].size(); ++object) {
        while (open_ >= at_once) step(-1);
        idle_[type].push_front(object);
        write(type, Clock::now());
      }
    }
    while (open_ > 0) step(-1);
  }

  /// As an apiserver that starts.
  void list() {
    const Clock::time_point began = Clock::now();
    if (read_all(pods, 0) != numbers_["pods"]) die("the list lacks pods");
    lists_.add(Clock::now() - began);
  }

  void run() {
    begin();
    // An empty line tells the benchmark that the handshakes and the first lists are over.
    std::puts("");
    std::fflush(stdout);
    const Clock::time_point began = Clock::now();
    // A run that is this far behind has failed, and sends no more.
    const milliseconds lag_max(numbers_["lag_ms"]);
    const auto interval = std::chrono::nanoseconds(1'000'000'000 / numbers_["rate"]);
    const std::uint64_t writes = numbers_["rate"] * numbers_["milliseconds"] / 1'000;
    for (std::uint64_t tick = 0; due_.size() < writes && errors_ == 0 && !is_stopped; step(1)) {
      const Clock::time_point now = Clock::now();
      for (; began + tick * tick_time <= now; ++tick) on_tick(tick, now);
      for (;;) {
        const Clock::time_point due = began + interval * due_.size();
        const Type type = mix[due_.size() % std::size(mix)];
        if (due + lag_max < now || (!due_.empty() && oldest_open() + lag_max < now)) fail("far behind");
        if (due > now || due_.size() == writes || errors_ > 0 || (type != events && idle_[type].empty())) break;
        if (is_since_1_38() && due_.size() % std::size(mix) == 0) get(due);
        write(type, due);
      }
    }
    while (open_ > 0 || events_seen_ < written_ * apiservers_) step(1);
    if (events_seen_ > written_ * apiservers_) die("more events than writes");
  }

  void print() {
    std::ranges::replace(first_error_, '"', '\'');
    std::printf("{%s%s%s%s\"value_bytes\": %s, \"done\": %zu, \"errors\": %s, \"first_error\": \"%s\"}\n",
                writes_.json("writes").c_str(), lists_.json("lists").c_str(), events_.json("events").c_str(),
                gets_.json("gets").c_str(), std::to_string(value_bytes_).c_str(), due_.size(),
                std::to_string(errors_).c_str(), first_error_.c_str());
  }

 private:
  static constexpr milliseconds tick_time{100};

  Connection& link(std::uint64_t apiserver, std::size_t type) {
    return *links_[apiserver % apiservers_ * numbers_["types"] + type];
  }
  bool is_since_1_38() { return numbers_["minor"] >= 38; }
  void fail(const std::string& why) {
    if (errors_++ == 0) first_error_ = why;
  }

  /// Reads a type in pages of one revision, and notes the mod_revisions. Returns the number of objects.
  std::uint64_t read_all(Type type, std::uint64_t keys_only) {
    std::uint64_t count = 0;
    std::uint64_t revision = 0;
    for (bool has_more = true; has_more;) {
      const Bytes page =
          link(0, type).answer(range_path, from(key(type, count), type) + number_field(3, full_page_objects) +
                                               number_field(4, revision) + number_field(8, keys_only));
      if (revision == 0) revision = revision_of(page.view());
      each_field(page.view(), [&](int number, std::uint64_t, std::string_view record) {
        if (number == 2) revisions_[type].at(count++) = number_in(record, 3);
      });
      has_more = number_in(page.view(), 3) != 0;
    }
    return count;
  }

  void begin() {
    Prng prng(numbers_["rate"], "order");
    for (const Type type : {nodes, pods}) {
      for (std::uint64_t object = 0, count = read_all(type, 1); object < count; ++object) {
        idle_[type].push_back(object);
        std::swap(idle_[type].back(), idle_[type][prng.below(idle_[type].size())]);
      }
    }
    newest_ = compactable_ = revision_of(link(0, nodes).answer(range_path, bytes_field(1, "/none")).view());
    // No earlier run has used these names.
    first_event_ = newest_;
    const std::uint64_t new_events = numbers_["rate"] * numbers_["milliseconds"] / 1'000 / std::size(mix) + 1;
    for (std::uint64_t i = 0; i <= new_events / events_a_lease; ++i) {
      leases_.push_back(
          number_in(link(0, events).answer("/etcdserverpb.Lease/LeaseGrant", number_field(1, 3'660)).view(), 2));
    }
    for (const auto& one : links_) {
      one->watch = one->client.open("/etcdserverpb.Watch/Watch", std::nullopt, {{"hasleader", "true"}});
      const std::string create =
          from(prefix(one->type), one->type) + number_field(3, newest_ + 1) + number_field(6, is_since_1_38() ? 0 : 1);
      one->client.send(one->watch, Bytes::copy_of(bytes_field(1, create)));
    }
    while (!std::ranges::all_of(links_, [](const auto& one) { return one->is_watching; })) step(-1);
  }

  Clock::time_point oldest_open() {
    while (oldest_ < is_open_.size() && !is_open_[oldest_]) ++oldest_;
    return oldest_ < due_.size() ? due_[oldest_] : due_.back();
  }

  void write(Type type, Clock::time_point due) {
    const std::uint64_t sequence = due_.size();
    std::uint64_t object = first_event_ + new_events_;
    std::uint64_t lease = 0;
    if (type == events) {
      lease = leases_[new_events_++ / events_a_lease];
    } else {
      object = idle_[type].front();
      idle_[type].pop_front();
    }
    const std::string value = makers_[type].make(object, sequence);
    value_bytes_ += value.size();
    due_.push_back(due);
    is_open_.push_back(true);
    ++open_;
    link(sequence, type)
        .ask(txn_path, update(key(type, object), type == events ? 0 : revisions_[type][object], value, lease),
             {Connection::Call::Kind::write, due, object, sequence});
  }

  /// A consistent get of a pod: it reads the store's revision, and then waits for the cache.
  void get(Clock::time_point due) {
    ++open_;
    link(gets_asked_++, pods)
        .ask(range_path, bytes_field(1, prefix(pods)),
             {.kind = Connection::Call::Kind::get, .due = due, .revision_min = newest_});
  }

  void serve_waiting(Connection& one, Clock::time_point now) {
    for (auto get = one.waiting.begin(); get != one.waiting.end() && get->first <= one.cached_revision; --open_) {
      gets_.add(now - get->second);
      get = one.waiting.erase(get);
    }
    if (one.waiting.empty() || now < one.may_ask_at) return;
    one.may_ask_at = now + tick_time;
    one.ask_for_progress();
  }

  /// What apiservers do besides writing.
  void on_tick(std::uint64_t tick, Clock::time_point now) {
    if (!is_since_1_38()) link(tick, pods).ask_for_progress();
    const auto is_due = [&](const char* interval) {
      return (tick + 1) % std::max<std::uint64_t>(1, numbers_[interval] / tick_time.count()) == 0;
    };
    if (is_due("list_ms")) {
      const std::uint64_t first =
          tick * page_objects % (numbers_["pods"] - std::min(numbers_["pods"], page_objects) + 1);
      ++open_;
      link(lists_asked_++, pods)
          .ask(range_path, from(key(pods, first), pods) + number_field(3, page_objects),
               {.kind = Connection::Call::Kind::list, .due = now, .revision_min = newest_});
    }
    if (is_due("status_ms")) {
      ++open_;
      link(tick, nodes).ask("/etcdserverpb.Maintenance/Status", "", {});
    }
    if (is_due("compact_ms")) compact();
  }

  /// As the apiserver does: up to the revision that was the newest one interval ago. It spares slow watchers and reads.
  void compact() {
    std::uint64_t revision = std::exchange(compactable_, newest_);
    for (const auto& one : links_) {
      if (one->type < written_types) revision = std::min(revision, one->watched_revision);
      for (const auto& [stream, call] : one->calls) revision = std::min(revision, call.revision_min);
    }
    if (revision <= compacted_) return;
    compacted_ = revision;
    ++open_;
    // The next compaction waits for this one. etcd may reorder the two, and would then refuse the older.
    link(0, nodes).ask("/etcdserverpb.KV/Compact", number_field(1, revision), {.revision_min = revision});
  }

  /// Waits for at most `wait_ms`; -1: until something comes.
  void step(int wait_ms) {
    turn(links_, wait_ms);
    const Clock::time_point now = Clock::now();
    for (const auto& one : links_) {
      for (const api::CallResult& result : std::exchange(one->results, {})) take(*one, result, now);
      for (const api::StreamMessage& message : one->client.take_received()) watch(*one, message.message.view(), now);
      serve_waiting(*one, now);
    }
  }

  void take(Connection& one, const api::CallResult& result, Clock::time_point now) {
    const auto found = one.calls.extract(result.stream);
    if (found.empty()) die("a watch ended: " + result.text);
    const Connection::Call& call = found.mapped();
    const std::string_view response = result.message.view();
    --open_;
    if (call.kind == Connection::Call::Kind::write) is_open_[call.sequence] = false;
    if (result.code != StatusCode::ok) {
      // After any other error the write may have happened, so its events cannot be counted.
      const bool is_refused = result.text == text(ErrorCode::too_many_requests);
      if (call.kind == Connection::Call::Kind::write && !is_refused) die(result.text);
      return fail(result.text);
    }
    if (call.kind == Connection::Call::Kind::list) {
      if (response.size() < std::min(numbers_["pods"], page_objects) * pod_bytes_min) die("a page lacks pods");
      lists_.add(now - call.due);
    }
    if (call.kind == Connection::Call::Kind::get) {
      ++open_;
      one.waiting.emplace(revision_of(response), call.due);
    }
    if (call.kind != Connection::Call::Kind::write) return;
    if (number_in(response, 2) == 0) die("a transaction found another revision than the last one that it wrote");
    ++written_;
    writes_.add(now - call.due);
    newest_ = std::max(newest_, revision_of(response));
    if (one.type == events) return;
    revisions_[one.type][call.object] = revision_of(response);
    idle_[one.type].push_back(call.object);
  }

  void watch(Connection& one, std::string_view response, Clock::time_point now) {
    if (number_in(response, 2) == UINT64_MAX) one.cached_revision = revision_of(response);
    each_field(response, [&](int number, std::uint64_t, std::string_view event) {
      if (number == 3) one.is_watching = true;
      if (number == 4) die("a watch was canceled");
      if (number != 11) return;
      const std::string_view record = bytes_in(event, 2);
      const std::uint64_t revision = number_in(record, 3);
      if (revision <= std::exchange(one.watched_revision, revision)) die("an event again, or out of order");
      one.cached_revision = revision;
      if (!is_since_1_38() && one.type != events && bytes_in(event, 3).empty())
        die("an event without the previous value");
      events_.add(now - due_.at(ObjectMaker::sequence_of(bytes_in(record, 5))));
      ++events_seen_;
    });
  }

  static constexpr std::uint64_t pod_bytes_min = 10'000;

  Numbers numbers_;
  std::vector<std::unique_ptr<Connection>> links_;
  std::uint64_t apiservers_ = 0;
  std::array<ObjectMaker, written_types> makers_ = {
      ObjectMaker("Lease", 550, 650), ObjectMaker("Pod", pod_bytes_min, 20'000), ObjectMaker("Event", 700, 1'100)};
  std::array<std::vector<std::uint64_t>, 2> revisions_;  ///< The mod_revision of each node lease and pod.
  std::array<std::deque<std::uint64_t>, 2> idle_;        ///< Those without a write under way, the longest idle first.
  std::vector<std::uint64_t> leases_;
  std::uint64_t first_event_ = 0;
  std::uint64_t new_events_ = 0;
  std::uint64_t newest_ = 0;
  std::uint64_t compactable_ = 0;
  std::uint64_t compacted_ = 0;
  std::vector<Clock::time_point> due_;  ///< Of each write, by its sequence number.
  std::vector<bool> is_open_;
  std::size_t oldest_ = 0;
  std::uint64_t open_ = 0;  ///< Calls of all kinds.
  std::uint64_t lists_asked_ = 0;
  std::uint64_t gets_asked_ = 0;
  std::uint64_t written_ = 0;
  std::uint64_t value_bytes_ = 0;
  std::uint64_t events_seen_ = 0;
  std::uint64_t errors_ = 0;
  std::string first_error_;
  Latencies writes_;
  Latencies lists_;
  Latencies events_;
  Latencies gets_;
};

int run(const std::vector<std::string>& words) {
  const std::map<std::string, void (Load::*)()> phases = {
      {"fill", &Load::fill}, {"run", &Load::run}, {"list", &Load::list}};
  if (words.size() < 3 || !phases.contains(words[2]))
    die("usage: kubernetes_client ENDPOINT,... fill|run|list [name=number]...");
  Numbers numbers = {{"nodes", 5'000},         {"pods", 10'000},   {"types", 50},      {"rate", 650},
                     {"milliseconds", 10'000}, {"list_ms", 1'000}, {"status_ms", 500}, {"compact_ms", 5'000},
                     {"lag_ms", 2'000},        {"minor", 34}};
  for (std::size_t i = 3; i < words.size(); ++i) {
    const std::size_t equals = words[i].find('=');
    const auto found = numbers.find(words[i].substr(0, equals));
    if (equals == std::string::npos || found == numbers.end()) die("no such option: " + words[i]);
    found->second = std::stoull(words[i].substr(equals + 1));
  }
  if (numbers["types"] < written_types || numbers["rate"] == 0) die("it needs three types and a rate");
  std::signal(SIGTERM, [](int) { is_stopped = 1; });
  Load load(words[1], std::move(numbers));
  (load.*phases.at(words[2]))();
  load.print();
  return 0;
}

}  // namespace
}  // namespace metastore::bench::kubernetes

int main(int argc, char** argv) { return metastore::bench::kubernetes::run({argv, argv + argc}); }
