#include "sim/oracles/calls/streams.h"

#include <doctest/doctest.h>

namespace metastore::sim::streams_test {
namespace {

constexpr RequestId id = RequestId(7);

Instant at(std::int64_t seconds) { return Instant() + Duration::seconds(seconds); }

TEST_CASE("nothing is sent after either side has ended a stream") {
  StreamOracle oracle;
  oracle.on_opened(id, Instant::never());
  CHECK_FALSE(oracle.on_message(at(1), id));
  CHECK_FALSE(oracle.on_ended(at(1), id, false));
  CHECK(oracle.on_ended(at(1), id, false));
  CHECK(oracle.on_message(at(2), id));

  oracle.on_opened(id, Instant::never());
  oracle.on_closed(id);
  // The member may have sent something in the same turn, before it learned of the end.
  CHECK_FALSE(oracle.on_message(at(3), id));
  CHECK_FALSE(oracle.on_ended(at(3), id, false));
  CHECK_FALSE(oracle.on_turn_over(at(3), Instant::never()));
  CHECK(oracle.on_message(at(3), id));
  CHECK(oracle.on_ended(at(3), id, false));
}

TEST_CASE("a stream ends at its deadline, and never earlier because of it") {
  for (const std::int64_t seconds : {4, 5, 6}) {
    StreamOracle oracle;
    oracle.on_opened(id, at(5));
    CHECK(oracle.on_ended(at(seconds), id, true).has_value() == (seconds < 5));
    CHECK(oracle.expired() == 1);
  }
  StreamOracle oracle;
  oracle.on_opened(id, at(5));
  CHECK_FALSE(oracle.on_turn_over(at(4), at(5)));
  CHECK(oracle.on_turn_over(at(4), at(6)));
  CHECK(oracle.on_turn_over(at(5), at(5)));
  // It may end earlier for another reason.
  CHECK_FALSE(oracle.on_ended(at(4), id, false));
  CHECK_FALSE(oracle.on_turn_over(at(9), Instant::never()));
}

}  // namespace
}  // namespace metastore::sim::streams_test
