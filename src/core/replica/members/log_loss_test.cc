#include <doctest/doctest.h>

#include "core/replica/cluster_driver_test.h"

namespace metastore::log_loss_test {
namespace {

struct Settled : testing::Cluster {
  Settled() : Cluster(3) {
    begin();
    run(Duration::seconds(1));
  }
  const raft::Raft& raft() { return at(follower()).replica.raft(); }
  Effects deliver(std::uint64_t from, std::uint64_t to, PeerMessage message) {
    Effects effects;
    at(to).replica.step({now(), Envelope{MemberId(from), MemberId(to), std::move(message)}}, effects);
    at(to).replica.step({now(), BatchEnded{}}, effects);
    return effects;
  }
};

TEST_CASE_FIXTURE(Settled, "a late rejection gets a reminder, which stops only a run that lacks the entry") {
  const Effects effects = deliver(follower(), leader(), raft::AppendReply{.term = raft().term()});
  REQUIRE(effects.messages.size() == 1);
  LogReminder reminder = get_as<LogReminder>(effects.messages[0].message);
  CHECK(reminder.index == raft().last_index());
  CHECK_FALSE(deliver(leader(), follower(), reminder).log_loss.has_value());
  reminder.index = reminder.index.next();
  CHECK_FALSE(deliver(leader(), follower(), LogReminder{Term(1), reminder.index}).log_loss.has_value());
  CHECK(deliver(leader(), follower(), reminder).log_loss == LogLoss::own);
}

TEST_CASE_FIXTURE(Settled, "a follower stops if a later leader has other entries than the committed ones") {
  const Term later = raft().term().next();
  CHECK(deliver(leader(), follower(), raft::AppendRequest{later, raft().commit_index(), later}).log_loss ==
        LogLoss::of_leader);
}

TEST_CASE_FIXTURE(Settled, "a follower stops if the leader has an older term after the committed entries") {
  const raft::AppendRequest heartbeat{raft().term().next(), raft().commit_index().plus(100), Term(1)};
  CHECK(deliver(leader(), follower(), heartbeat).log_loss == LogLoss::of_leader);
}

TEST_CASE_FIXTURE(Settled, "a leader names its last entry to a peer that has committed more") {
  const Effects effects =
      deliver(follower(), leader(), raft::AppendReply{raft().term(), true, raft().last_index().next()});
  REQUIRE(effects.messages.size() == 1);
  CHECK(get_as<raft::AppendRequest>(effects.messages[0].message).previous_index == raft().last_index());
}

}  // namespace
}  // namespace metastore::log_loss_test
