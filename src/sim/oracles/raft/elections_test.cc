// Wrong leaders, votes, entries and responses to leadership transfers must be reported.
#include "sim/oracles/raft/elections.h"

#include <doctest/doctest.h>

namespace metastore::sim::elections_test {
namespace {

Instant at(std::int64_t seconds) { return Instant::from_nanoseconds(seconds * 1'000'000'000); }

TEST_CASE("raft/one-leader-one-log reports a leader's message from a member that never led, or that has stepped down") {
  ElectionOracle oracle;
  const MemberId a(1);
  const MemberId b(2);
  CHECK_FALSE(oracle.on_turn(at(1), a, Term(2), LogIndex(5), true));
  CHECK_FALSE(oracle.on_order(at(1), a, Term(2)));
  CHECK(oracle.on_order(at(1), b, Term(2))->message == "a member that never led in term 2 speaks as its leader");
  // It steps down after sending the message.
  CHECK_FALSE(oracle.on_turn(at(2), a, Term(2), LogIndex(5), false));
  CHECK_FALSE(oracle.on_order(at(2), a, Term(2)));
  CHECK_FALSE(oracle.on_turn(at(3), a, Term(2), LogIndex(5), false));
  CHECK(oracle.on_order(at(3), a, Term(2))->message == "the deposed leader of term 2 speaks as if it led");
  CHECK(oracle.orders() == 4);
}

TEST_CASE(
    "raft/one-leader-one-log reports two leaders, two votes, two entries, and a term or commit index that falls") {
  ElectionOracle oracle;
  const MemberId a(1);
  const MemberId b(2);
  CHECK_FALSE(oracle.on_turn(at(1), a, Term(2), LogIndex(5), true));
  CHECK_FALSE(oracle.on_turn(at(1), b, Term(2), LogIndex(4), false));
  CHECK_FALSE(oracle.on_turn(at(2), b, Term(3), LogIndex(4), true));
  CHECK(oracle.on_turn(at(3), a, Term(3), LogIndex(5), true)->message == "term 3 has two leaders");
  CHECK(oracle.on_turn(at(4), b, Term(2), LogIndex(4), false)->message == "the term falls from term 3 to term 2");
  CHECK(oracle.on_turn(at(4), b, Term(3), LogIndex(3), false)->message == "the commit index falls in term 3");
  oracle.on_crash(b);
  CHECK_FALSE(oracle.on_turn(at(5), b, Term(2), LogIndex(0), false));

  CHECK_FALSE(oracle.on_vote(at(1), a, Term(3), b));
  CHECK_FALSE(oracle.on_vote(at(2), a, Term(3), b));
  CHECK_FALSE(oracle.on_vote(at(2), b, Term(3), b));
  oracle.on_crash(a);
  CHECK(oracle.on_vote(at(3), a, Term(3), a)->message == "a member votes twice in term 3");

  CHECK_FALSE(oracle.on_entry(at(1), LogIndex(7), Term(2), 77));
  CHECK_FALSE(oracle.on_entry(at(2), LogIndex(7), Term(3), 78));
  CHECK_FALSE(oracle.on_entry(at(2), LogIndex(7), Term(2), 77));
  CHECK(oracle.entries_met_again() == 1);
  CHECK(oracle.on_entry(at(3), LogIndex(7), Term(2), 79)->message == "two entries have index 7 and term 2");
}

TEST_CASE(
    "raft/one-leader-one-log reports an entry of a later term in the place of a committed one, but not one of an "
    "earlier term") {
  ElectionOracle oracle;
  const MemberId a(1);
  const MemberId b(2);
  CHECK_FALSE(oracle.on_turn(at(1), a, Term(3), LogIndex(5), true));
  CHECK_FALSE(oracle.on_turn(at(1), b, Term(5), LogIndex(4), false));
  // A deposed leader may still write entries that will never be committed.
  CHECK_FALSE(oracle.on_entry(at(2), LogIndex(5), Term(2), 77));
  CHECK_FALSE(oracle.on_entry(at(2), LogIndex(5), Term(3), 78));
  CHECK_FALSE(oracle.on_entry(at(2), LogIndex(6), Term(4), 79));
  CHECK(oracle.on_entry(at(3), LogIndex(5), Term(4), 80)->message ==
        "entry 5 is of term 4, though entry 5 was committed in an earlier term");
  CHECK_FALSE(oracle.on_turn(at(4), a, Term(4), LogIndex(9), true));
  CHECK(oracle.on_entry(at(5), LogIndex(9), Term(6), 81)->message ==
        "entry 9 is of term 6, though entry 9 was committed in an earlier term");
  CHECK_FALSE(oracle.on_entry(at(5), LogIndex(9), Term(4), 82));
}

TEST_CASE("raft/one-leader-one-log reports every false answer to a leader transfer") {
  const MemberId self(1);
  const MemberId other(2);
  struct Moment {
    std::uint64_t term = 5;
    bool leads = true;
    Term other_leads = {};
    MoveContext context = {.followed = {}, .is_target_voter = true, .election_timeout = Duration::seconds(3)};
  };
  // Asked in term 5, answered at second 2.
  const auto said = [&](MemberId target, MoveAnswer answer, const Moment& moment) -> std::string {
    ElectionOracle oracle;
    CHECK_FALSE(oracle.on_turn(at(0), self, Term(5), LogIndex(), moment.leads));
    oracle.on_move_asked(at(0), self, RequestId(9), target);
    if (moment.other_leads > Term()) {
      CHECK_FALSE(oracle.on_turn(at(1), other, moment.other_leads, LogIndex(), true));
    }
    CHECK_FALSE(oracle.on_turn(at(2), self, Term(moment.term), LogIndex(), moment.leads));
    CHECK(oracle.move_of(self, RequestId(9)) == target);
    const auto violation = oracle.on_move_answered(at(2), self, RequestId(9), answer, moment.context);
    CHECK_FALSE(oracle.move_of(self, RequestId(9)));
    CHECK(oracle.moves_done() + oracle.moves_refused() == 1);
    return violation ? violation->message.substr(0, violation->message.find(',')) : "";
  };
  const Moment deposed = {.term = 6, .leads = false, .other_leads = Term(6)};
  CHECK(said(other, MoveAnswer::moved, deposed) == "");
  CHECK(said(self, MoveAnswer::moved, {}) == "");
  CHECK(said(other, MoveAnswer::not_leader, {.leads = false}) == "");
  CHECK(said(other, MoveAnswer::bad_target, {.context = {.is_target_voter = false}}) == "");
  CHECK(said(other, MoveAnswer::gave_up, {.context = {.election_timeout = Duration::seconds(2)}}) == "");
  CHECK(said(other, MoveAnswer::gave_up, {.term = 6}) == "");
  CHECK(said(other, MoveAnswer::too_late, {.term = 7, .leads = false}) == "");

  const std::string not_leader = "the member named as leader does not lead";
  CHECK(said(other, MoveAnswer::moved, {}) == not_leader);
  CHECK(said(other, MoveAnswer::moved, {.term = 7, .leads = false, .other_leads = Term(6)}) == not_leader);
  CHECK(said(other, MoveAnswer::moved, {.leads = false, .other_leads = Term(5)}) == not_leader);
  CHECK(said(self, MoveAnswer::moved, {.leads = false}) == not_leader);
  CHECK(said(other, MoveAnswer::not_leader, {}) == "a leader says that it is none");
  CHECK(said(other, MoveAnswer::bad_target, {}) == "a leader says of a voter that it may not lead");
  CHECK(said(self, MoveAnswer::bad_target, {}) == "a leader says that it may not lead");
  CHECK(said(other, MoveAnswer::bad_target, {.leads = false}) ==
        "who does not lead judges whom it is asked to hand over to");
  CHECK(said(other, MoveAnswer::gave_up, {}) == "a leader gives up handing over before its time");
  CHECK(said(other, MoveAnswer::gave_up, {.leads = false}) == "who does not lead gives up handing over");
  CHECK(said(other, MoveAnswer::too_late,
             {.term = 6, .leads = false, .other_leads = Term(6), .context = {.followed = other}}) ==
        "a member says that it is too late");
}

}  // namespace
}  // namespace metastore::sim::elections_test
