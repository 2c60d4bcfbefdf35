#include "core/base/scheduler.h"

#include <doctest/doctest.h>

#include <map>

namespace metastore {
namespace {

/// Cursors that always have more, and whose clients read at once.
struct Producers {
  void add(std::uint64_t connection, std::uint64_t part_bytes) {
    cursors.push_back({{connection}, part_bytes});
    scheduler.ask(cursors.back().first, {.id = RequestId(cursors.size() - 1)});
  }
  void run(int steps) {
    for (; steps > 0; --steps) {
      while (const auto grant = scheduler.next()) {
        auto& [cursor, bytes] = cursors[grant->id.value()];
        scheduler.charge(cursor.connection, bytes);
        produced[cursor.connection] += bytes;
        scheduler.ask(cursor, *grant);
      }
    }
  }

  const Limits limits = limits_for_memory(128 << 20);
  Memory memory{limits};
  Scheduler scheduler{limits, memory};
  std::deque<std::pair<Cursor, std::uint64_t>> cursors;
  std::map<std::uint64_t, std::uint64_t> produced;
};

TEST_CASE("connections get equal bytes, whatever the number of their cursors and the size of their records") {
  Producers all;
  all.add(1, 30'000);
  all.add(2, 1'400'000);
  for (int i = 0; i < 100; ++i) all.add(3, 131'072);
  all.run(1'000);
  for (const std::uint64_t other : {2U, 3U}) {
    CHECK(all.produced[other] > all.produced[1] * 98 / 100);
    CHECK(all.produced[other] < all.produced[1] * 102 / 100);
  }
}

TEST_CASE("answers that wait for the disk do not stop one that has begun, because it holds the room of their fetches") {
  Producers all;
  Cursor waiting{2};
  all.scheduler.promise(waiting, all.memory.budget(Use::answers));
  all.add(1, 131'072);
  all.run(1);
  CHECK(all.produced[1] > 0);
  CHECK_FALSE(all.scheduler.has_credit(3));
}

TEST_CASE("a full connection gets no grant until it has room, and nothing is granted without memory") {
  Producers all;
  for (const std::uint64_t connection : {1U, 2U}) all.add(connection, 131'072);
  all.scheduler.set_full(1, true);
  all.run(3);
  CHECK(all.produced[1] == 0);
  CHECK(all.produced[2] > 0);
  all.scheduler.set_full(1, false);
  all.memory.charge(Use::answers, all.memory.budget(Use::answers));
  CHECK(!all.scheduler.has_more());
  all.memory.charge(Use::answers, all.memory.budget(Use::answers) - 1);
  CHECK(all.scheduler.has_credit_for_events({1}));
  CHECK(all.scheduler.reply_bytes_max(1) == small_answer_bytes);
  all.memory.charge(Use::answers, 0);
  all.run(1);
  CHECK(all.produced[1] > 0);
}

TEST_CASE("when lists have taken their memory, a connection that is not full still gets replies of medium size") {
  Producers all;
  all.memory.charge(Use::answers, all.memory.budget(Use::answers) / 16 * 15);
  all.scheduler.set_full(1, true);
  REQUIRE(!all.scheduler.has_credit(2));
  CHECK(all.scheduler.reply_bytes_max(1) == small_answer_bytes);
  CHECK(all.scheduler.reply_bytes_max(2) > 30'000);
}

TEST_CASE("while memory is short, answers that have begun go on, and new ones begin from both ends of their queue") {
  Producers all;
  all.memory.charge(Use::answers, all.memory.level(Use::answers).mark());
  std::vector<Cursor> cursors = {{1}, {2}, {3}, {4}, {5}};
  for (Cursor& cursor : cursors)
    all.scheduler.ask(cursor, {.id = RequestId(cursor.connection), .is_first = cursor.connection != 3});
  const auto granted = [&] {
    std::vector<std::uint64_t> ids;
    while (const auto grant = all.scheduler.next()) ids.push_back(grant->id.value());
    return ids;
  };
  CHECK(granted() == std::vector<std::uint64_t>{3});
  CHECK(!all.scheduler.has_more());
  CHECK(!all.scheduler.take_deferrals().has_admitted);
  all.memory.charge(Use::answers, 0);
  CHECK(granted() == std::vector<std::uint64_t>{5, 1, 4, 2});
  CHECK(all.scheduler.take_deferrals().has_admitted);
}

TEST_CASE("values that an answer is fetching count as held memory until they arrive") {
  Producers all;
  Cursor cursor{1};
  all.scheduler.promise(cursor, all.memory.level(Use::answers).mark());
  CHECK(all.scheduler.is_short_of_memory());
  all.scheduler.redeem(cursor);
  CHECK(!all.scheduler.is_short_of_memory());
}

TEST_CASE("a connection takes turns again when the answer for which it was deferred ends") {
  Producers all;
  all.memory.charge(Use::answers, all.memory.level(Use::answers).mark());
  Cursor waiting{1};
  Cursor begun{1};
  all.scheduler.ask(waiting, {.is_first = true});
  all.scheduler.ask(begun, {});
  CHECK(!all.scheduler.next());
  all.scheduler.withdraw(waiting);
  CHECK(all.scheduler.next());
}

TEST_CASE("all uses fit into the limit at once, and the cache yields first") {
  for (const std::uint64_t mebibytes : {128U, 512U, 2'048U, 65'536U}) {
    const Limits limits = limits_for_memory(mebibytes << 20);
    for (const std::uint64_t stored : {std::uint64_t{0}, Memory(limits).kept_max()}) {
      Memory memory(limits);
      memory.charge(Use::store, stored);
      CHECK(memory.budget(Use::cache) > 0);
      for (auto use = Use::log; use != Use::gaps; use = static_cast<Use>(static_cast<int>(use) + 1))
        memory.charge(use, memory.share(use));
      CHECK(memory.total() + memory.budget(Use::cache) <= limits.memory_bytes_max / 10 * 9);
      if (stored > 0) CHECK(memory_needed_for(stored) == limits.memory_bytes_max);
    }
  }
}

TEST_CASE("only the store and its gaps make a member full, and clients must leave when the store needs their room") {
  const Limits limits = limits_for_memory(256 << 20);
  Memory memory(limits);
  const std::uint64_t share = memory.share(Use::connections);
  CHECK(share > 1'600 * 38 * 1'024);
  memory.charge(Use::connections, share);
  CHECK(memory.excess_of_clients() == 0);
  memory.charge(Use::other, 150 << 20);
  CHECK(memory.share(Use::connections) < share / 2);
  memory.charge(Use::store, memory.kept_max());
  CHECK(!memory.is_full());
  CHECK(memory.excess_of_clients() == share - 4 * memory.reserve());
  memory.charge(Use::gaps, 1);
  CHECK(memory.is_full());
  memory.resize(512 << 20);
  CHECK(!memory.is_full());
  CHECK(memory.excess_of_clients() == 0);
}

TEST_CASE("a higher limit keeps longer values in memory only if the quota ends first") {
  constexpr std::uint64_t quota = std::uint64_t{2} << 30;
  for (std::uint64_t bytes = memory_bytes_min; bytes < 8 * quota; bytes += bytes / 2)
    CHECK(limits_for_memory(bytes, quota).small_value_bytes == scarce_small_value_bytes);
  const Limits roomy = limits_for_memory(8 * quota, quota);
  CHECK(roomy.small_value_bytes == Limits().small_value_bytes);
  CHECK(Memory(roomy).kept_max() > 6 * quota);
}

}  // namespace
}  // namespace metastore
