// Carries the replica's health reports in pings and pongs, and tells the replica what only the peer link can see. Two
// members have four connections, so a report gets through while some of them are blocked.
//
// With a wrong MTU, small packets arrive, but a large one is lost and blocks its connection. A member whose connection
// falls silent after a large message cannot tell which end is at fault. So it asks for probes: while a link is blocked,
// all members pad some pongs on the bulk connections. Their reports then show which links carry large packets. A lost
// pong blocks no message, because messages travel in the other direction.
#ifndef METASTORE_NET_PEER_HEALTH_EXCHANGE_H_
#define METASTORE_NET_PEER_HEALTH_EXCHANGE_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/host/port/executors.h"
#include "net/peer/peer_codec.h"

namespace metastore::net {

class HealthExchange {
 public:
  explicit HealthExchange(port::Inbox& inbox) : inbox_(inbox) {}

  void set_reports(const HealthReports& reports) { reports_ = reports; }
  void on_sent(Instant now, MemberId to, Lane lane, std::uint64_t bytes) {
    if (bytes > small_packet_bytes) links_[to].connection(lane).sent_large_at = now;
  }
  /// Bytes have arrived on a connection that carries this member's messages.
  void on_response(Instant now, MemberId from, Lane lane) { links_[from].connection(lane).progressed_at = now; }
  /// A part of a large message has arrived.
  void on_part(Instant now, MemberId from) { links_[from].receives_until = now + evidence_time; }
  void on_ping(Instant now, MemberId from, const Ping& ping);

  void attach(Instant now, MemberId to, Ping& ping);
  /// Makes a pong a probe, if one is due.
  void pad(Instant now, MemberId to, Ping& pong);

 private:
  /// Three pings.
  static constexpr Duration evidence_time = Duration::milliseconds(1'500);

  struct Connection {
    bool is_silent(Instant now) const { return now >= progressed_at + evidence_time; }
    /// Pongs for earlier pings may arrive after the message was sent.
    bool has_lost_message(Instant now) const {
      return is_silent(now) && sent_large_at && *sent_large_at + evidence_time > progressed_at;
    }

    Instant progressed_at;
    std::optional<Instant> sent_large_at;
  };

  struct Link {
    Connection& connection(Lane lane) { return lane == Lane::bulk ? bulk : urgent; }
    bool is_fresh(Instant now) const { return now < reported_at + evidence_time; }
    bool is_blocked() const { return is_blocked_here || is_blocked_there; }

    Connection urgent;
    Connection bulk;
    // Of the peer's newest report.
    RunId run;
    std::uint64_t report_number = 0;
    Instant reported_at;
    bool is_blocked_there = false;

    bool is_blocked_here = false;
    bool is_probed = false;
    Instant receives_until;
    Instant probed_until;
    Instant next_probe_at;
    Instant next_input_at;
  };

  bool wants_probes(Instant now) const;
  void check_connections(Instant now, const Ping& ping, Link& link);

  port::Inbox& inbox_;
  std::optional<HealthReports> reports_;  ///< None if this member takes no part.
  std::uint64_t sent_ = 0;
  Instant wants_probes_until_;
  Instant probes_until_;
  std::map<MemberId, Link> links_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_HEALTH_EXCHANGE_H_
