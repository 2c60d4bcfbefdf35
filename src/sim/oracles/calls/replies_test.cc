// Replies that come twice or late must be reported, and so must too many waiting requests.
#include "sim/oracles/calls/replies.h"

#include <doctest/doctest.h>

namespace metastore::sim::replies_test {
namespace {

Instant at(std::int64_t second) { return Instant::from_nanoseconds(second * 1'000'000'000); }

TEST_CASE("calls/one-reply and calls/within-limits report a second reply, a late reply, and a queue that is too long") {
  Limits limits;
  limits.proposals_pending_max = 1;
  limits.reads_pending_max = 1;
  ReplyOracle oracle(limits, Duration::seconds(10));
  CHECK_FALSE(oracle.on_request(at(1), RequestId(1), at(5)));
  CHECK(oracle.on_request(at(1), RequestId(1), at(5)));
  CHECK_FALSE(oracle.on_turn(at(15)));
  CHECK(oracle.on_turn(at(16))->message == "request 1 has no reply in time");
  CHECK_FALSE(oracle.on_reply(at(3), RequestId(1)));
  CHECK(oracle.on_reply(at(3), RequestId(1))->oracle == Oracle::one_reply);
  for (std::uint64_t id = 2; id < 5; ++id) CHECK_FALSE(oracle.on_request(at(20), RequestId(id), at(30)));
  CHECK_FALSE(oracle.on_turn(at(20)));
  CHECK_FALSE(oracle.on_request(at(20), RequestId(5), at(30)));
  CHECK(oracle.on_turn(at(20))->oracle == Oracle::within_limits);
  oracle.on_closed(RequestId(5));
  CHECK_FALSE(oracle.on_turn(at(20)));
  oracle.on_crash();
  CHECK_FALSE(oracle.on_turn(at(99)));
  CHECK_FALSE(oracle.on_request(at(99), RequestId(2), at(100)));
}

TEST_CASE("calls/one-reply extends the deadline of a paused member by the length of the pause") {
  ReplyOracle oracle({}, Duration::seconds(1));
  CHECK_FALSE(oracle.on_request(at(0), RequestId(1), at(2)));
  oracle.on_paused(Duration::seconds(10));
  CHECK_FALSE(oracle.on_turn(at(13)));
  CHECK(oracle.on_turn(at(14)));
}

}  // namespace
}  // namespace metastore::sim::replies_test
