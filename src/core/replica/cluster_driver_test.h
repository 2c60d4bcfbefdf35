// A cluster of replicas in one thread, for tests. Each replica has its own disk, and a test can cut the network between
// them. Messages arrive at once and in order. Time passes only when no replica has work left, so all runs are equal.
#ifndef METASTORE_CORE_REPLICA_CLUSTER_DRIVER_TEST_H_
#define METASTORE_CORE_REPLICA_CLUSTER_DRIVER_TEST_H_

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/replica/driver_test.h"

namespace metastore::testing {

class Cluster {
 public:
  /// Starts a new cluster of members 1 to `count`. `base` is their configuration, except for ids, names and URLs.
  explicit Cluster(std::uint64_t count, const Config& base = test_config()) : base_(base) {
    Recovered recovered;
    std::vector<Member> members;
    for (std::uint64_t n = 1; n <= count; ++n)
      members.push_back({.id = MemberId(n), .name = name(n), .peer_urls = {url(n)}});
    recovered.log.entries = bootstrap_entries(members);
    recovered.log.hard_state = {Term(1), MemberId(), LogIndex(count)};
    for (std::uint64_t n = 1; n <= count; ++n) {
      Recovered own;
      own.log = recovered.log;
      start(n, std::move(own));
    }
  }

  /// Starts a member with an empty disk. The others must have added it.
  void join(MemberId id) { start(id.value(), Recovered()); }

  Driver& at(std::uint64_t n) { return *nodes_.at(MemberId(n)); }
  bool is_up(std::uint64_t n) const { return nodes_.at(MemberId(n)) != nullptr; }
  std::vector<std::uint64_t> up() const {
    std::vector<std::uint64_t> all;
    for (const auto& [id, driver] : nodes_) {
      if (driver != nullptr) all.push_back(id.value());
    }
    return all;
  }

  /// The leader that all running, connected members follow. 0 if they do not agree on one.
  std::uint64_t leader() const {
    std::uint64_t leader = 0;
    for (const auto& [id, driver] : nodes_) {
      if (driver == nullptr || isolated.contains(id.value())) continue;
      const std::uint64_t followed = driver->replica.status().leader.value();
      if (followed == 0 || (leader != 0 && followed != leader)) return 0;
      leader = followed;
    }
    return leader != 0 && is_up(leader) ? leader : 0;
  }
  std::uint64_t follower() const {
    for (const std::uint64_t n : up()) {
      if (n != leader() && !isolated.contains(n)) return n;
    }
    return 0;
  }

  /// Gives the event to the member in its next turn.
  void post(std::uint64_t n, Event event) { inboxes_[MemberId(n)].push_back(std::move(event)); }
  void ask(std::uint64_t n, std::uint64_t id, kv::Method method, Bytes message) {
    post(n, ClientRequest{RequestId(id), method, std::move(message), Instant::never()});
  }

  /// Runs the cluster until `is_done`, but at most for `most`. Returns whether it is done.
  bool run_until(const std::function<bool()>& is_done, Duration most = Duration::seconds(20)) {
    const Instant end = now_ + most;
    while (!is_done()) {
      if (turn_all()) continue;
      Instant next = end;
      for (const std::uint64_t n : up()) next = std::min(next, at(n).wake_at);
      if (next >= end) {
        set_now(end);
        while (turn_all()) continue;
        return is_done();
      }
      set_now(std::max(next, now_));
    }
    return true;
  }
  void run(Duration time) {
    run_until([] { return false; }, time);
  }
  /// Runs the cluster until it has a leader and all members are published.
  void begin() {
    REQUIRE(run_until([this] {
      return leader() != 0 && std::all_of(nodes_.begin(), nodes_.end(), [](const auto& node) {
               return node.second == nullptr || node.second->replica.status().is_published;
             });
    }));
  }

  /// Stops the member. Log writes that were not durable are lost.
  void crash(std::uint64_t n) {
    Driver& driver = at(n);
    driver.log.resize(driver.written);
    Disk& disk = disks_[MemberId(n)];
    disk.recovered = driver.recovered_with_image();
    disk.rows = std::move(driver.rows);
    nodes_.at(MemberId(n)).reset();
    inboxes_.erase(MemberId(n));
  }
  /// The configuration for the member's next start.
  Config& config(std::uint64_t n) { return configs_.at(MemberId(n)); }
  void restart(std::uint64_t n) {
    Config& config = configs_.at(MemberId(n));
    config.incarnation = config.incarnation.next();
    Disk& disk = disks_.at(MemberId(n));
    nodes_.at(MemberId(n)) = std::make_unique<Driver>(config, std::move(disk.recovered), now_);
    at(n).rows = std::move(disk.rows);
  }

  /// The disk of a member that is down.
  Recovered& disk(std::uint64_t n) { return disks_.at(MemberId(n)).recovered; }

  /// The reply to request `id` that was sent to member `n`.
  template <typename Message>
  std::optional<Message> answer(std::uint64_t n, std::uint64_t id) {
    return at(n).answer<Message>(id);
  }

  Instant now() const { return now_; }

  std::set<std::uint64_t> isolated;  ///< Messages from and to these members are lost.
  std::set<std::uint64_t> hung;      ///< The disks of these members finish no log write.
  bool settles = true;               ///< In its turn, a member does all its work instead of one step.
  bool repeats = false;              ///< Every message arrives twice.
  /// If set, it is called for every message. Messages for which it returns true are lost.
  std::function<bool(const Envelope&)> loses;

 private:
  static std::string name(std::uint64_t n) { return "m" + std::to_string(n); }
  static std::string url(std::uint64_t n) { return "http://p" + std::to_string(n); }

  void start(std::uint64_t n, Recovered recovered) {
    Config config = base_;
    config.member = MemberId(n);
    config.data_id = DataId(100 + config.member.value());
    config.seed = n;
    config.name = name(n);
    config.client_urls = {"http://c" + std::to_string(n)};
    configs_[MemberId(n)] = config;
    nodes_[MemberId(n)] = std::make_unique<Driver>(config, std::move(recovered), now_);
  }
  void set_now(Instant now) {
    now_ = now;
    for (const std::uint64_t n : up()) at(n).now = now;
  }
  /// Runs one turn of each member that has work. Returns whether any had.
  bool turn_all() {
    bool has_worked = false;
    for (auto& [id, driver] : nodes_) {
      if (driver == nullptr) continue;
      std::vector<Event> events = std::exchange(inboxes_[id], {});
      if (driver->written < driver->log.size() && !hung.contains(id.value())) {
        events.push_back(LogWritten{driver->log.back().id});
        driver->written = driver->log.size();
      }
      if (events.empty() && driver->wake_at > now_) continue;
      has_worked = true;
      driver->turn(std::move(events));
      if (settles && !hung.contains(id.value())) driver->settle();
      for (Envelope& message : std::exchange(driver->sent, {})) {
        const auto to = nodes_.find(message.to);
        if (to == nodes_.end() || to->second == nullptr) continue;
        if (isolated.contains(id.value()) || isolated.contains(message.to.value())) continue;
        if (loses && loses(message)) continue;
        if (repeats) inboxes_[message.to].push_back(message);
        inboxes_[message.to].push_back(std::move(message));
      }
    }
    return has_worked;
  }

  const Config base_;
  Instant now_ = Instant::from_nanoseconds(1'000'000'000);
  std::map<MemberId, Config> configs_;
  std::map<MemberId, std::unique_ptr<Driver>> nodes_;  ///< Null while the member is down.
  std::map<MemberId, std::vector<Event>> inboxes_;
  struct Disk {
    Recovered recovered;
    Driver::Rows rows;
  };
  std::map<MemberId, Disk> disks_;
};

}  // namespace metastore::testing

#endif  // METASTORE_CORE_REPLICA_CLUSTER_DRIVER_TEST_H_
