// Match indexes that fall and early promotions must be reported.
#include "sim/oracles/raft/matches.h"

#include <doctest/doctest.h>

namespace metastore::sim::matches_test {
namespace {

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

TEST_CASE(
    "raft/one-leader-one-log reports a match index that falls, except in a new term or for a peer that joins again") {
  MatchOracle oracle;
  const MemberId peer(2);
  CHECK(!oracle.on_peer(at(1), Term(1), peer, LogIndex(5)));
  CHECK(!oracle.on_peer(at(1), Term(1), MemberId(3), LogIndex(2)));
  CHECK(!oracle.on_peer(at(2), Term(2), peer, LogIndex(3)));
  CHECK(!oracle.on_peer(at(3), Term(2), peer, LogIndex()));
  CHECK(!oracle.on_peer(at(4), Term(2), peer, LogIndex(9)));
  CHECK(oracle.on_peer(at(5), Term(2), peer, LogIndex(8))->message ==
        "what the leader of term 2 knows of 2 falls from 9 to 8");
  CHECK(oracle.checked() == 4);
}

TEST_CASE("a learner that lacks more than a tenth of the log is not promoted") {
  MatchOracle oracle;
  const MemberId learner(2);
  CHECK(oracle.on_promotion(at(1), learner, LogIndex(21))->oracle == Oracle::no_early_promotion);
  CHECK(!oracle.on_peer(at(1), Term(1), learner, LogIndex(17)));
  CHECK(oracle.on_promotion(at(1), learner, LogIndex(21))->message ==
        "learner 2 is promoted although it has acknowledged only 17 of 20 entries");
  CHECK(!oracle.on_peer(at(2), Term(1), learner, LogIndex(18)));
  CHECK(!oracle.on_promotion(at(2), learner, LogIndex(21)));
}

TEST_CASE("a peer that lacks the start of the leader's log must not be probed for ever") {
  MatchOracle oracle;
  raft::PeerStatus peer{.id = MemberId(2), .is_probed = true};
  for (int turn = 0; turn < 9; ++turn) CHECK(!oracle.on_rejected(at(1), peer, LogIndex(21), LogIndex(20)));
  for (int turn = 0; turn < 3; ++turn) CHECK(!oracle.on_rejected(at(2), peer, LogIndex(19), LogIndex(20)));
  CHECK(oracle.on_rejected(at(3), peer, LogIndex(19), LogIndex(20))->oracle == Oracle::quorum_serves);
  peer.is_probed = false;
  CHECK(!oracle.on_rejected(at(4), peer, LogIndex(19), LogIndex(20)));
}

}  // namespace
}  // namespace metastore::sim::matches_test
