#include "net/peer/health_exchange.h"

#include <algorithm>
#include <utility>

namespace metastore::net {
namespace {

/// Under load, pings are more frequent than the replica and its trace need.
constexpr Duration input_interval = Duration::milliseconds(400);
/// Probes must not fill a narrow link. But each must expire before a later fault has lasted long enough for a rule.
constexpr Duration probe_interval = Duration::seconds(4);
/// A blocked connection is replaced before a rule has enough evidence, so the probes outlast it.
constexpr Duration probing_time = Duration::seconds(10);
/// More than a jumbo frame.
constexpr std::size_t probe_bytes = 10'000;

}  // namespace

void HealthExchange::on_ping(Instant now, MemberId from, const Ping& ping) {
  if (sent_ == 0 || ping.report_number == 0) return;
  Link& link = links_[from];
  if (ping.padding > 0) link.probed_until = now + probe_interval + evidence_time;
  if (link.run == ping.run_id && ping.report_number <= link.report_number) return;
  const LinkChanged before{from, link.is_blocked_here, link.is_probed};
  check_connections(now, ping, link);
  link.is_probed = now < link.probed_until;
  if (const LinkChanged after{from, link.is_blocked_here, link.is_probed}; after != before) inbox_.post(after);
  link.run = ping.run_id;
  link.report_number = ping.report_number;
  link.reported_at = now;
  link.is_blocked_there = ping.report.is_blocked;
  if (ping.wants_probes || wants_probes(now)) probes_until_ = now + evidence_time;

  if (now < link.next_input_at) return;
  link.next_input_at = now + input_interval;
  inbox_.post_for_next_turn(PeerReported{from, now, ping.report});
}

bool HealthExchange::wants_probes(Instant now) const {
  const auto is_blocked = [now](const auto& one) { return one.second.is_fresh(now) && one.second.is_blocked(); };
  return now < wants_probes_until_ && std::ranges::any_of(links_, is_blocked);
}

void HealthExchange::check_connections(Instant now, const Ping& ping, Link& link) {
  // Silence counts only while reports arrive. On a narrow link, a ping waits behind a message that is still arriving.
  const bool has_returned = link.run != ping.run_id || !link.is_fresh(now);
  if (has_returned || ping.is_receiving) link.urgent.progressed_at = link.bulk.progressed_at = now;
  // A new connection works until its first large packet, so only a probe shows that the link is repaired.
  const bool awaits_probe = link.is_blocked_here && !has_returned && now < probes_until_ && now >= link.probed_until;
  link.is_blocked_here = awaits_probe || link.urgent.is_silent(now) || link.bulk.is_silent(now);
  if (link.urgent.has_lost_message(now) || link.bulk.has_lost_message(now)) wants_probes_until_ = now + probing_time;
}

void HealthExchange::attach(Instant now, MemberId to, Ping& ping) {
  if (!reports_) return;
  const Link& link = links_[to];
  // A member without clients sends no large messages, so only probes show whether the fault lasts.
  if (!reports_->common.serves && link.is_blocked() && now < probes_until_) wants_probes_until_ = now + probing_time;
  ping.report_number = ++sent_;
  ping.is_receiving = now < link.receives_until;
  ping.wants_probes = wants_probes(now);
  ping.report = reports_->to(to);
}

void HealthExchange::pad(Instant now, MemberId to, Ping& pong) {
  Link& link = links_[to];
  // The first pong completes the handshake, so it must arrive.
  if (now >= probes_until_ || now < link.next_probe_at || link.report_number == 0 || pong.number == 0) return;
  link.next_probe_at = now + probe_interval;
  pong.padding = probe_bytes;
}

}  // namespace metastore::net
