// Carries health reports in pings and pongs. These travel on four connections between two members, so a report gets
// through while large messages block some of them. The newest report of each peer waits here for the replica's next
// turn.
//
// If all links drop large packets, a new leader could not commit its first entry, and reads would stop too. So the
// followers of a stuck leader test their own links, with padded pongs. A lost pong blocks no message, because messages
// travel in the other direction.
#ifndef METASTORE_NET_PEER_HEALTH_EXCHANGE_H_
#define METASTORE_NET_PEER_HEALTH_EXCHANGE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/replica/boundary/input.h"
#include "net/peer/peer_codec.h"

namespace metastore::net {

class HealthExchange {
 public:
  /// A part of a large message has arrived.
  void on_part(Instant now) { receives_until_ = now + evidence_time; }
  /// For a pong on the connection for large messages. It exceeds a jumbo frame.
  std::size_t padding_for(Instant now, MemberId to) const {
    return now < probes_until_ && now >= receives_until_ && to != stuck_leader_ ? 10'000 : 0;
  }

  void attach(Instant now, std::optional<HealthReport> report, Ping& ping) {
    if (!report) return;
    ping.report_number = ++sent_;
    ping.report = *std::move(report);
    ping.report.is_receiving = now < receives_until_;
    for (const auto& [id, sender] : senders_) {
      if (now < sender.probed_until) ping.report.probed.push_back(id);
    }
  }

  void on_ping(Instant now, MemberId from, const Ping& ping) {
    if (sent_ == 0 || ping.report_number == 0) return;
    Sender& sender = senders_[from];
    if (ping.padding > 0) sender.probed_until = now + evidence_time;
    if (sender.run == ping.run_id && ping.report_number <= sender.number) return;
    sender.run = ping.run_id;
    sender.number = ping.report_number;
    if (ping.report.is_stuck) {
      stuck_leader_ = from;
      probes_until_ = now + evidence_time;
    }
    if (now < sender.due_at) return;
    sender.due_at = now + Duration::milliseconds(400);
    waiting_[from] = {from, now, ping.report};
  }

  void take(std::vector<Input>& inputs) {
    while (!waiting_.empty()) inputs.push_back({{}, std::move(waiting_.extract(waiting_.begin()).mapped())});
  }

 private:
  /// Three pings.
  static constexpr Duration evidence_time = Duration::milliseconds(1'500);

  struct Sender {
    RunId run;
    std::uint64_t number = 0;
    Instant probed_until;
    Instant due_at;  ///< Under load, pings are more frequent than the replica and its trace need.
  };

  std::uint64_t sent_ = 0;
  Instant receives_until_;
  MemberId stuck_leader_;
  Instant probes_until_;
  std::map<MemberId, Sender> senders_;
  std::map<MemberId, PeerReported> waiting_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_HEALTH_EXCHANGE_H_
