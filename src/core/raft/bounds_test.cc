// The bounds on what a slow follower costs: bytes in flight to it, bytes a message and a turn, and the replies that it
// holds back itself.
#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <utility>

#include "core/raft/cluster_test.h"
#include "core/raft/log.h"

namespace metastore::raft {
namespace {

constexpr MemberId leading_member(1);
constexpr MemberId slow_member(3);
constexpr std::uint64_t small_message = 1'000;
constexpr std::uint64_t small_window = 5'000;

struct SlowGroup {
  SlowGroup() : cluster(3, 3, 1, {.limits = limits()}) {
    cluster.now = cluster.node(leading_member).raft->wake_at();
    cluster.wake(leading_member);
    settle(true);
    REQUIRE(cluster.node(leading_member).raft->role() == Role::leader);
  }

  static Limits limits() {
    Limits limits;
    limits.append_message_bytes_max = small_message;
    limits.append_window_bytes_max = small_window;
    limits.raft_messages_held_max = 20;
    return limits;
  }

  /// Delivers messages and finishes writes until none are left, except those of the slow member unless `has_all`.
  void settle(bool has_all = false) {
    for (bool has_worked = true; has_worked;) {
      has_worked = false;
      for (const auto& [id, node] : cluster.nodes) {
        if (node.writes.empty() || (id == slow_member && !has_all)) continue;
        cluster.write(id, node.writes.size());
        has_worked = true;
      }
      const auto is_next = [&](const Envelope& one) {
        return has_all || (one.to != slow_member && one.from != slow_member);
      };
      const auto next = std::find_if(cluster.network.begin(), cluster.network.end(), is_next);
      if (next == cluster.network.end()) continue;
      const Envelope envelope = std::move(*next);
      cluster.network.erase(next);
      cluster.deliver(envelope);
      has_worked = true;
    }
  }

  void propose(int count, std::size_t size = 100) {
    for (; count > 0; --count) {
      REQUIRE(cluster.propose(leading_member, std::string(size, 'v')));
      settle();
    }
  }

  /// The size of the entries in flight to the slow member. Checks the limit on the size of a message.
  std::uint64_t bytes_in_flight() const {
    std::uint64_t all = 0;
    for (const Envelope& envelope : cluster.network) {
      const auto* append = get_if<AppendRequest>(&envelope.message);
      if (append == nullptr || envelope.to != slow_member) continue;
      std::uint64_t bytes = 0;
      for (const Entry& entry : append->entries) bytes += size_bytes(entry);
      CHECK((bytes <= small_message || append->entries.size() == 1));
      all += bytes;
    }
    return all;
  }

  LogIndex match() const { return cluster.nodes.at(leading_member).raft->peers().back().match_index; }

  Cluster cluster;
};

TEST_CASE("a follower that does not answer has at most a window and a message in flight") {
  SlowGroup group;
  group.propose(500);
  CHECK(group.bytes_in_flight() >= small_window);
  CHECK(group.bytes_in_flight() <= small_window + small_message);

  // An entry that is larger than the window is sent alone, and the next one waits.
  SlowGroup large;
  large.propose(3, 4 * small_window);
  CHECK(large.bytes_in_flight() == size_bytes({.data = Bytes::copy_of(std::string(4 * small_window, 'v'))}));
}

TEST_CASE("a follower that was down catches up window by window, in messages of limited size") {
  SlowGroup group;
  group.propose(500);
  std::erase_if(group.cluster.network, [](const Envelope& envelope) { return envelope.to == slow_member; });
  group.cluster.unreachable(leading_member, slow_member);
  group.cluster.now = group.cluster.node(leading_member).raft->wake_at();
  group.cluster.wake(leading_member);
  group.settle();
  std::uint64_t turns = 0;
  while (!group.cluster.network.empty()) {
    REQUIRE(++turns < 10'000);
    const Envelope next = group.cluster.network.front();
    group.cluster.network.erase(group.cluster.network.begin());
    const std::uint64_t before = group.bytes_in_flight();
    group.cluster.deliver(next);
    CHECK(group.bytes_in_flight() <= small_window + small_message);
    // In one turn the leader sends at most what the last answer has freed.
    CHECK(group.bytes_in_flight() - std::min(before, group.bytes_in_flight()) <= small_window + small_message);
    if (!group.cluster.node(slow_member).writes.empty()) group.cluster.write(slow_member, 1);
  }
  CHECK(group.match() == group.cluster.node(leading_member).raft->last_index());
  CHECK(turns > 100);
}

TEST_CASE("a follower with a stalled disk holds back a limited number of replies, and drops the others") {
  SlowGroup group;
  for (int round = 0; round < 60; ++round) {
    group.propose(1);
    for (std::size_t i = 0; i < group.cluster.network.size();) {
      const Envelope envelope = group.cluster.network[i];
      if (envelope.to != slow_member) {
        ++i;
        continue;
      }
      group.cluster.network.erase(group.cluster.network.begin() + static_cast<std::ptrdiff_t>(i));
      group.cluster.deliver(envelope);
    }
  }
  const auto answers = [&] {
    return std::count_if(group.cluster.network.begin(), group.cluster.network.end(),
                         [](const Envelope& envelope) { return envelope.from == slow_member; });
  };
  const auto before = answers();
  group.cluster.write(slow_member, group.cluster.node(slow_member).writes.size());
  CHECK(answers() - before == 20);
  // The next heartbeat makes up for the lost replies.
  group.settle(true);
  group.cluster.now = group.cluster.node(leading_member).raft->wake_at();
  group.cluster.wake(leading_member);
  group.settle(true);
  CHECK(group.match() == group.cluster.node(leading_member).raft->last_index());
}

}  // namespace
}  // namespace metastore::raft
