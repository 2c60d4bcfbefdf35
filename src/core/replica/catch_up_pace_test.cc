#include <doctest/doctest.h>

#include <string>

#include "core/replica/cluster_driver_test.h"

namespace metastore {
namespace {

TEST_CASE("a follower catches up no faster than its engine writes, unless the quorum needs it") {
  Config config = testing::test_config();
  config.limits.checkpoint_bytes = 1'000;
  config.limits.append_message_bytes_max = config.limits.append_window_bytes_max = 2'000;
  testing::Cluster cluster(3, config);
  cluster.begin();
  const std::uint64_t leader = cluster.leader();
  const std::uint64_t follower = cluster.follower();
  cluster.crash(follower);
  for (std::uint64_t id = 1; id <= 100; ++id) {
    cluster.ask(leader, id, kv::Method::put, testing::put("key", std::string(1'000, 'v')));
    REQUIRE(cluster.run_until([&] { return cluster.at(leader).has_answered(id); }));
  }
  cluster.restart(follower);
  const MemberId other(6 - leader - follower);
  for (const MemberId peer : {MemberId(leader), other}) cluster.post(follower, PeerConnected{peer});
  const Replica& replica = cluster.at(follower).replica;

  // No checkpoint becomes durable.
  cluster.settles = false;
  cluster.run(config.election_timeout * 5);
  CHECK(replica.store().unsaved_bytes() > 4'000);
  CHECK(replica.store().unsaved_bytes() < 10'000);
  CHECK(replica.raft().last_index() < LogIndex(20));
  CHECK(replica.status().leader == MemberId(leader));

  // After the next heartbeat, the delayed acknowledgements leave without waiting for further ones.
  SUBCASE("its checkpoints become durable") { cluster.settles = true; }
  SUBCASE("the other follower fails") { cluster.post(follower, PeerUnreachable{other}); }
  const Revision revision = cluster.at(leader).replica.status().revision;
  CHECK(cluster.run_until([&] { return replica.status().revision == revision; }, config.heartbeat_interval * 2));
}

}  // namespace
}  // namespace metastore
