#include "sim/checkers/streams.h"

#include <doctest/doctest.h>

namespace metastore::sim::streams_test {
namespace {

constexpr RequestId id = RequestId(7);

Instant at(std::int64_t seconds) { return Instant() + Duration::seconds(seconds); }

TEST_CASE("nothing is sent after either side has ended a stream") {
  StreamChecker checker;
  checker.on_opened(id, Instant::never());
  CHECK_FALSE(checker.on_message(at(1), id));
  CHECK_FALSE(checker.on_ended(at(1), id, false));
  CHECK(checker.on_ended(at(1), id, false));
  CHECK(checker.on_message(at(2), id));

  checker.on_opened(id, Instant::never());
  checker.on_closed(id);
  // The member may have sent something in the same turn, before it learned of the end.
  CHECK_FALSE(checker.on_message(at(3), id));
  CHECK_FALSE(checker.on_ended(at(3), id, false));
  CHECK_FALSE(checker.on_turn_over(at(3), Instant::never()));
  CHECK(checker.on_message(at(3), id));
  CHECK(checker.on_ended(at(3), id, false));
}

TEST_CASE("a stream ends at its deadline, and never earlier because of it") {
  for (const std::int64_t seconds : {4, 5, 6}) {
    StreamChecker checker;
    checker.on_opened(id, at(5));
    CHECK(checker.on_ended(at(seconds), id, true).has_value() == (seconds < 5));
    CHECK(checker.expired() == 1);
  }
  StreamChecker checker;
  checker.on_opened(id, at(5));
  CHECK_FALSE(checker.on_turn_over(at(4), at(5)));
  CHECK(checker.on_turn_over(at(4), at(6)));
  CHECK(checker.on_turn_over(at(5), at(5)));
  // It may end earlier for another reason.
  CHECK_FALSE(checker.on_ended(at(4), id, false));
  CHECK_FALSE(checker.on_turn_over(at(9), Instant::never()));
}

}  // namespace
}  // namespace metastore::sim::streams_test
