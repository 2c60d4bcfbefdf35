#include "net/peer/ping_tracker.h"

#include <doctest/doctest.h>

namespace metastore::net::ping_tracker_test {
namespace {

Instant at(std::int64_t milliseconds) { return Instant() + Duration::milliseconds(milliseconds); }

struct Tracked {
  PingTracker pings{Duration::seconds(5)};
};

TEST_CASE_FIXTURE(Tracked, "only the pong of a later ping settles messages") {
  const std::uint64_t earlier = pings.on_ping_sent(at(0));
  pings.on_messages_sent();
  pings.on_pong(at(1), earlier, true);
  CHECK(!pings.is_settled());
  pings.on_pong(at(2), 99, true);
  CHECK(!pings.is_settled());
  pings.on_pong(at(4), pings.on_ping_sent(at(3)), true);
  CHECK(pings.is_settled());
}

TEST_CASE_FIXTURE(Tracked, "one ping at a time measures the round trip, on one connection") {
  pings.on_ping_sent(at(0));
  pings.on_connected();
  CHECK(pings.is_settled());
  const std::uint64_t first = pings.on_ping_sent(at(10));
  const std::uint64_t second = pings.on_ping_sent(at(20));
  CHECK(pings.on_pong(at(50), first, true) == Duration::milliseconds(40));
  CHECK(!pings.on_pong(at(60), second, true));
}

TEST_CASE_FIXTURE(Tracked, "a probe is confirmed only by the newest pong") {
  const std::uint64_t earlier = pings.on_ping_sent(at(0));
  const std::uint64_t probe = pings.begin_probe();
  pings.on_pong(at(1), earlier, true);
  CHECK((pings.is_probing() && !pings.has_confirmed(probe)));
  pings.on_pong(at(3), pings.on_ping_sent(at(2)), true);
  CHECK((!pings.is_probing() && pings.has_confirmed(probe)));
  pings.on_pong(at(5), pings.on_ping_sent(at(4)), false);
  CHECK((pings.has_answered(probe) && !pings.has_confirmed(probe)));
}

TEST_CASE_FIXTURE(Tracked, "pings are frequent after a large message, and silence ends a connection") {
  CHECK(pings.keep_warm(at(0)));
  CHECK(!pings.keep_warm(at(1'000)));
  CHECK(pings.next_ping_at(at(10'500)) == at(10'650));
  CHECK(pings.next_ping_at(at(11'000)) == at(11'500));
  CHECK(!pings.is_dead(at(5'999), at(1'000)));
  CHECK(pings.is_dead(at(6'000), at(1'000)));
}

}  // namespace
}  // namespace metastore::net::ping_tracker_test
