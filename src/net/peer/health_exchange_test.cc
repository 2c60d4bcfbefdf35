#include "net/peer/health_exchange.h"

#include <doctest/doctest.h>

namespace metastore::net::health_exchange_test {
namespace {

/// A member that has just sent a large message to its only peer.
struct Sender : port::Inbox {
  enum class Way : std::uint8_t { open, narrow, blocked };

  Sender() {
    exchange.set_reports({});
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
      exchange.attach(now, peer, sent);
      exchange.pad(now, peer, sent);
      bytes += sent.padding;
    }
    return bytes;
  }

  void post(Event event) override { link = get_as<LinkChanged>(event); }
  void post_for_next_turn(Event event) override { CHECK(get_as<PeerReported>(event).report == received.report); }
  void storage_failed(const port::StorageError&) override { UNREACHABLE(); }

  const MemberId peer{2};
  Instant now = Instant() + Duration::seconds(100);
  HealthExchange exchange{*this};
  LinkChanged link;
  Ping received;
  Ping sent;
};

TEST_CASE_FIXTURE(Sender, "a message that is still arriving causes no probe") {
  CHECK(probe_bytes_in(20, Way::narrow) == 0);
  CHECK(!link.is_blocked);
}

TEST_CASE_FIXTURE(Sender, "probes take little of a link, and end with the fault") {
  CHECK(probe_bytes_in(19, Way::blocked) == 50'000);
  CHECK(link.is_blocked);
  CHECK(probe_bytes_in(20, Way::open) == 0);
  CHECK(!link.is_blocked);
}

}  // namespace
}  // namespace metastore::net::health_exchange_test
