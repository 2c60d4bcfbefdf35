#include "net/peer/health_exchange.h"

#include <doctest/doctest.h>

namespace metastore::net::health_exchange_test {
namespace {

/// A member that has just sent a large message to its only peer.
struct Sender {
  enum class Way : std::uint8_t { open, narrow, blocked };

  Sender() {
    probe_bytes_in(2, Way::open);
    exchange.on_sent(now, peer, Lane::urgent, 12'000);
  }

  std::size_t probe_bytes_in(int seconds, Way way) {
    std::size_t bytes = 0;
    for (int i = 0; i < 2 * seconds; ++i) {
      now = now + Duration::milliseconds(500);
      exchange.on_response(now, peer, Lane::bulk);
      if (way == Way::open) exchange.on_response(now, peer, Lane::urgent);
      ++received.report_number;
      received.is_receiving = way == Way::narrow;
      received.padding = sent.wants_probes ? 1 : 0;
      exchange.on_ping(now, peer, received);
      sent = {.number = 1, .run_id = {}};
      exchange.attach(now, peer, HealthReport(), sent);
      exchange.pad(now, peer, sent);
      bytes += sent.padding;
    }
    return bytes;
  }

  const MemberId peer{2};
  Instant now = Instant() + Duration::seconds(100);
  HealthExchange exchange;
  Ping received;
  Ping sent;
};

TEST_CASE_FIXTURE(Sender, "a message that is still arriving causes no probe") {
  CHECK(probe_bytes_in(20, Way::narrow) == 0);
  CHECK(!sent.report.is_blocked);
}

TEST_CASE_FIXTURE(Sender, "probes take little of a link, and end with the fault") {
  CHECK(probe_bytes_in(19, Way::blocked) == 50'000);
  CHECK(sent.report.is_blocked);
  CHECK(probe_bytes_in(20, Way::open) == 0);
  CHECK(!sent.report.is_blocked);
}

}  // namespace
}  // namespace metastore::net::health_exchange_test
