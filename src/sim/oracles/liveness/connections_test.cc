#include "sim/oracles/liveness/connections.h"

#include <doctest/doctest.h>

namespace metastore::sim::connections_test {
namespace {

Instant at(std::int64_t milliseconds) { return Instant() + Duration::milliseconds(milliseconds); }

constexpr ConnectionTerms terms{Duration::seconds(1), Duration::seconds(10)};
constexpr ConnectionOracle::Pair both{MemberId(1), MemberId(2)};

TEST_CASE("members must be connected some time after their last fault") {
  ConnectionOracle oracle(terms);
  CHECK_FALSE(oracle.on_look(at(0), both, false, at(0)));
  CHECK_FALSE(oracle.on_look(at(15'000), both, false, at(5'000)));
  CHECK(oracle.on_look(at(15'001), both, false, at(5'000)));
  oracle.on_apart(both);
  CHECK_FALSE(oracle.on_look(at(30'000), both, false, at(5'000)));
}

TEST_CASE("a loss between two looks needs a fault too") {
  for (const std::int64_t fault : {0, 19'999}) {
    ConnectionOracle oracle(terms);
    CHECK_FALSE(oracle.on_look(at(0), both, true, at(0)));
    oracle.on_lost(at(20'000), both);
    CHECK(oracle.on_look(at(20'020), both, true, at(fault)).has_value() == (fault == 0));
  }
}

TEST_CASE("one fault explains one late loss on each lane") {
  ConnectionOracle oracle(terms);
  for (const std::int64_t time : {0, 300, 600, 2'000, 3'000, 4'000}) {
    CHECK_FALSE(oracle.on_look(at(time), both, true, at(0)));
    CHECK(oracle.on_look(at(time + 100), both, false, at(0)).has_value() == (time == 4'000));
  }
}

}  // namespace
}  // namespace metastore::sim::connections_test
