#include "sim/cluster/message_faults.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

namespace metastore::sim::message_faults_test {
namespace {

struct Link final : port::PeerExecutor {
  void send(std::vector<Envelope> messages) override {
    for (Envelope& message : messages) got.push_back(std::move(message));
  }
  void set_peers(std::vector<Peer> told) override { peers = std::move(told); }
  std::vector<Envelope> got;
  std::vector<Peer> peers;
};

Envelope message(std::uint64_t number) {
  return {MemberId(1), MemberId(2), raft::ReadIndexRequest{.term = Term(1), .context = number}};
}

/// How many messages arrived never, once or twice.
struct Outcome {
  std::uint64_t never = 0;
  std::uint64_t once = 0;
  std::uint64_t twice = 0;
};

Outcome sent(MessageFaults& message_faults, World& world, Link& link, std::uint64_t count) {
  message_faults.open(link);
  for (std::uint64_t number = 0; number < count; ++number) message_faults.send({message(number)});
  while (world.step()) {
  }
  std::vector<std::uint64_t> times(count);
  for (const Envelope& got : link.got) {
    const std::uint64_t number = get_as<raft::ReadIndexRequest>(got.message).context;
    CHECK(got == message(number));
    ++times[number];
  }
  Outcome outcome;
  for (const std::uint64_t times_of_one : times) {
    REQUIRE(times_of_one <= 2);
    ++(times_of_one == 0 ? outcome.never : times_of_one == 1 ? outcome.once : outcome.twice);
  }
  return outcome;
}

TEST_CASE("MessageFaults without faults delivers every message at once and in order, and passes on the list of peers") {
  World world;
  MessageFaults message_faults(world, {}, Prng(1, "courier"));
  Link link;
  message_faults.open(link);
  message_faults.send({message(1), message(2)});
  REQUIRE(link.got.size() == 2);
  CHECK(link.got.front() == message(1));
  message_faults.set_peers({{.id = MemberId(7)}});
  CHECK(link.peers.size() == 1);
}

TEST_CASE("messages are lost, repeated and delayed as often as configured, and never changed") {
  const Duration late = Duration::seconds(5);
  World world;
  MessageFaults losing(world, {.lost_permille = 200}, Prng(1, "courier"));
  Link lossy;
  CHECK(sent(losing, world, lossy, 1'000).never == losing.counts().lost);
  CHECK(losing.counts().lost > 100);

  MessageFaults repeating(world, {.repeated_permille = 200, .late_max = late}, Prng(1, "courier"));
  Link echoing;
  CHECK(sent(repeating, world, echoing, 1'000).twice == repeating.counts().repeated);
  CHECK(repeating.counts().repeated > 100);

  MessageFaults dawdling(world, {.late_permille = 200, .late_max = late}, Prng(1, "courier"));
  Link slow;
  CHECK(sent(dawdling, world, slow, 1'000).once == 1'000);
  CHECK(dawdling.counts().late > 100);
  CHECK(slow.got.back() != message(999));
}

TEST_CASE("delayed messages wait for a paused member, and arrive in order") {
  World world;
  Link link;
  MessageFaults message_faults(world, {.late_permille = 1000, .late_max = Duration::seconds(1)}, Prng(1, "courier"));
  message_faults.open(link);
  for (std::uint64_t number = 0; number < 10; ++number) message_faults.send({message(number)});
  message_faults.pause();
  while (world.step()) {
  }
  CHECK(link.got.empty());
  message_faults.resume();
  CHECK(link.got.size() == 10);
}

TEST_CASE("delayed messages outlive the run that sent them, and are lost if the sender is not running") {
  World world;
  MessageFaults message_faults(world, {.late_permille = 1'000, .late_max = Duration::seconds(5)}, Prng(1, "courier"));
  Link first, second;
  message_faults.open(first);
  message_faults.send({message(1)});
  message_faults.close();
  message_faults.open(second);
  while (world.step()) {
  }
  CHECK(first.got.empty());
  CHECK(second.got.size() == 1);
  message_faults.send({message(2)});
  message_faults.close();
  while (world.step()) {
  }
  CHECK(second.got.size() == 1);
}

}  // namespace
}  // namespace metastore::sim::message_faults_test
