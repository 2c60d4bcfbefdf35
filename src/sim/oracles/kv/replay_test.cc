// Members that reach different states from one log must be reported.
#include "sim/oracles/kv/replay.h"

#include <doctest/doctest.h>

namespace metastore::sim::replay_test {
namespace {

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

TEST_CASE("kv/members-agree reports a log that leads to a different state than before") {
  ReplayOracle oracle;
  CHECK_FALSE(oracle.on_applied(at(1), 1, LogIndex(4), 77));
  CHECK_FALSE(oracle.on_applied(at(2), 1, LogIndex(5), 78));
  CHECK_FALSE(oracle.on_applied(at(3), 2, LogIndex(4), 77));
  CHECK(oracle.checked() == 1);
  CHECK(oracle.on_applied(at(4), 2, LogIndex(5), 79)->oracle == Oracle::members_agree);
  CHECK_FALSE(oracle.on_told(at(5), LogIndex(4), 7));
  CHECK_FALSE(oracle.on_told(at(6), LogIndex(5), 8));
  CHECK_FALSE(oracle.on_told(at(7), LogIndex(4), 7));
  CHECK(oracle.told_again() == 1);
  CHECK(oracle.on_told(at(8), LogIndex(5), 7)->oracle == Oracle::members_agree);
}

}  // namespace
}  // namespace metastore::sim::replay_test
