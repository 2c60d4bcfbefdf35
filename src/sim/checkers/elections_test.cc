// O1 on messages that only leaders send: members that never led, and leaders that have stepped down, must be rejected.
#include "sim/checkers/elections.h"

#include <doctest/doctest.h>

namespace metastore::sim::elections_test {
namespace {

Instant at(std::int64_t seconds) { return Instant::from_nanoseconds(seconds * 1'000'000'000); }

TEST_CASE("O1 reports a leader's message from a member that never led, or that has stepped down") {
  ElectionChecker checker;
  const MemberId a(1);
  const MemberId b(2);
  CHECK_FALSE(checker.on_turn(at(1), a, Term(2), LogIndex(5), true));
  CHECK_FALSE(checker.on_order(at(1), a, Term(2)));
  CHECK(checker.on_order(at(1), b, Term(2))->message == "a member that never led in term 2 speaks as its leader");
  // It steps down after sending the message.
  CHECK_FALSE(checker.on_turn(at(2), a, Term(2), LogIndex(5), false));
  CHECK_FALSE(checker.on_order(at(2), a, Term(2)));
  CHECK_FALSE(checker.on_turn(at(3), a, Term(2), LogIndex(5), false));
  CHECK(checker.on_order(at(3), a, Term(2))->message == "the deposed leader of term 2 speaks as if it led");
  CHECK(checker.orders() == 4);
}

}  // namespace
}  // namespace metastore::sim::elections_test
