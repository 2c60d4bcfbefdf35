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
  CHECK(oracle.on_promotion(at(1), learner, LogIndex(20), 0)->oracle == Oracle::no_early_promotion);
  CHECK(!oracle.on_peer(at(1), Term(1), learner, LogIndex(17)));
  CHECK(oracle.on_promotion(at(1), learner, LogIndex(20), 0)->message ==
        "learner 2 is promoted although it has acknowledged only 17 of 20 entries");
  CHECK(!oracle.on_peer(at(2), Term(1), learner, LogIndex(18)));
  CHECK(!oracle.on_promotion(at(2), learner, LogIndex(20), 0));
  oracle.on_commit(at(2), LogIndex(20), Duration());
  CHECK(oracle.on_promotion(at(3), learner, LogIndex(20), 0));
  CHECK(!oracle.on_promotion(at(3), learner, LogIndex(20), 2));
}

TEST_CASE("a peer that lacks the start of the leader's log gets a snapshot, unless its rejection is late") {
  raft::PeerStatus peer{.id = MemberId(2), .match_index = LogIndex(18), .is_probed = true};
  CHECK(!MatchOracle::on_rejected(at(1), peer, LogIndex(18)));
  CHECK(MatchOracle::on_rejected(at(2), peer, LogIndex(19))->oracle == Oracle::quorum_serves);
  CHECK(!MatchOracle::on_rejected(at(3), {.id = MemberId(2), .is_snapshotted = true}, LogIndex(19)));
}

}  // namespace
}  // namespace metastore::sim::matches_test
