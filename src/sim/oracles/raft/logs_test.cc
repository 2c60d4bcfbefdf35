#include "sim/oracles/raft/logs.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "sim/oracles/raft/log_outline.h"

namespace metastore::sim::logs_test {
namespace {

constexpr MemberId one = MemberId(1), two = MemberId(2);

struct Place {
  std::uint64_t index;
  std::uint64_t term;
};

/// Two members, each with entries 1 and 2 of term 1. The first one leads term 3, which begins with entry 3.
class Cluster {
 public:
  Cluster() {
    for (const MemberId member : {one, two}) {
      logs.on_boot(member, LogIndex(), Term());
      for (std::uint64_t index = 1; index <= 2; ++index) logs.on_found(member, LogIndex(index), Term(1));
    }
    CHECK(turn(two, 3, {}, false) == "");
    CHECK(turn(one, 3, {{3, 3}}, true) == "");
  }

  /// Returns what the oracle reports for this turn.
  std::string turn(MemberId member, std::uint64_t term, const std::vector<Place>& places, bool is_leader) {
    std::string said;
    const LogWriteId write = LogWriteId(++writes_);
    for (const Place& place : places) logs.on_entry(member, write, LogIndex(place.index), Term(place.term));
    for (const Place& place : places) {
      const auto violation = oracle.on_entry(Instant(), member, Term(term), LogIndex(place.index), Term(place.term));
      if (violation) said += violation->message;
    }
    oracle.on_turn(member, Term(term), is_leader);
    return said;
  }

  DurableLogs logs;
  LogOracle oracle{logs};

 private:
  std::uint64_t writes_ = 0;
};

TEST_CASE("raft/one-leader-one-log accepts that a leader appends, and that others write the entries that it has") {
  Cluster cluster;
  CHECK(cluster.turn(one, 3, {{4, 3}, {5, 3}}, true) == "");
  CHECK(cluster.turn(two, 3, {{2, 1}, {3, 3}}, false) == "");
  CHECK(cluster.turn(two, 3, {{4, 3}}, false) == "");
  CHECK(cluster.oracle.checked() == 3);
}

TEST_CASE("raft/one-leader-one-log reports an entry that a member got from the leader of an earlier term") {
  Cluster cluster;
  CHECK(cluster.turn(two, 3, {{3, 2}}, false) ==
        "entry 3 of term 2 is written in term 3, whose leader does not have it");
}

TEST_CASE("raft/one-leader-one-log reports an entry that the leader has not appended yet") {
  Cluster cluster;
  CHECK(cluster.turn(two, 3, {{3, 3}, {4, 3}}, false) ==
        "entry 4 of term 3 is written in term 3, whose leader does not have it");
}

TEST_CASE("raft/one-leader-one-log reports a leader that overwrites its log") {
  Cluster cluster;
  CHECK(cluster.turn(one, 3, {{3, 3}}, true) == "the leader of term 3 writes entry 3 of term 3 over its log");
  CHECK(cluster.turn(one, 3, {{4, 2}}, true) == "the leader of term 3 writes entry 4 of term 2 over its log");
}

TEST_CASE(
    "raft/one-leader-one-log lets a deposed leader overwrite its log, and remembers what it had appended before") {
  Cluster cluster;
  // In one turn the leader appends and sends an entry, and is then deposed by the leader of term 4.
  CHECK(cluster.turn(one, 4, {{4, 3}, {3, 4}}, false) == "");
  CHECK(cluster.turn(two, 3, {{3, 3}, {4, 3}}, false) == "");
  CHECK(cluster.turn(one, 4, {{4, 4}}, false) == "");
  cluster.oracle.on_crash(two);
  CHECK(cluster.turn(two, 4, {{3, 4}}, false) == "");
}

TEST_CASE("a log outline knows the term of each entry") {
  LogOutline log(LogIndex(4), Term(2));
  for (const Place place : {Place{5, 2}, Place{6, 3}, Place{7, 3}, Place{8, 5}}) {
    log.put(LogIndex(place.index), Term(place.term));
  }
  CHECK_FALSE(log.term_at(LogIndex(3)));
  CHECK(log.term_at(LogIndex(4)) == Term(2));
  CHECK(log.term_at(LogIndex(5)) == Term(2));
  CHECK(log.term_at(LogIndex(7)) == Term(3));
  CHECK(log.term_at(LogIndex(8)) == Term(5));
  CHECK_FALSE(log.term_at(LogIndex(9)));
  log.put(LogIndex(7), Term(4));
  CHECK(log.last() == LogIndex(7));
  CHECK(log.term_at(LogIndex(6)) == Term(3));
  CHECK(log.term_at(LogIndex(7)) == Term(4));
  log.cut_behind(LogIndex(6));
  CHECK(log.last() == LogIndex(6));
  // The entry is known with this term, so the rest stays.
  log.begin_at(LogIndex(5), Term(2));
  CHECK(log.base() == LogIndex(5));
  CHECK_FALSE(log.term_at(LogIndex(4)));
  CHECK(log.term_at(LogIndex(6)) == Term(3));
  log.cut_behind(LogIndex(1));
  CHECK(log.last() == LogIndex(5));
  log.begin_at(LogIndex(9), Term(6));
  CHECK(log.base() == LogIndex(9));
  CHECK(log.last() == LogIndex(9));
  CHECK(log.term_at(LogIndex(9)) == Term(6));
}

}  // namespace
}  // namespace metastore::sim::logs_test
