#include "net/peer/waiting_port.h"

#include <doctest/doctest.h>

#include <set>

#include "net/peer/peer_pair_test.h"

namespace metastore::net::waiting_port_test {
namespace {

TEST_CASE("a waiting process asks only for its own place, although it listens at two members' addresses") {
  World world;
  NetworkSim network(world, Prng(1, "network"), calm);
  Member caller(world, network, identity(1));
  struct Ignored final : port::Task {
    void run() override {}
  } told;
  LoopSim loop(world, Prng(1, "waiting"));
  WaitingPort waiting(loop, {}, told);
  waiting.answer_as({MemberId(), ClusterId(), DataId(55), Incarnation()});
  waiting.ask_for({{ClusterId(9), MemberId(2)}});
  const auto own = network.listen("127.0.0.1", port_of(2), waiting).value();
  const auto other = network.listen("127.0.0.1", port_of(3), waiting).value();
  own->accept();
  other->accept();
  caller.link.set_peers({peer(2, 102), peer(3, 103)});
  const Instant end = loop.now() + Duration::seconds(10);
  while (loop.now() < end) REQUIRE(world.step());

  std::set<MemberId> places;
  for (const Event& event : caller.events) {
    if (const auto* asked = get_if<RejoinAsked>(&event)) places.insert(asked->member);
  }
  CHECK(places == std::set{MemberId(2)});
}

}  // namespace
}  // namespace metastore::net::waiting_port_test
