// Holds all oracles of one run. Machines and clients report to it, and the first violation ends the run. Each oracle
// counts what it checked, so that a table can show which of them had nothing to do.
#ifndef METASTORE_SIM_ORACLES_SUITE_ORACLES_H_
#define METASTORE_SIM_ORACLES_SUITE_ORACLES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "sim/history/history.h"
#include "sim/oracles/archive/archives.h"
#include "sim/oracles/auth/access.h"
#include "sim/oracles/calls/client_refusals.h"
#include "sim/oracles/calls/replies.h"
#include "sim/oracles/kv/durability.h"
#include "sim/oracles/kv/hashes.h"
#include "sim/oracles/kv/recorded_cluster.h"
#include "sim/oracles/kv/replay.h"
#include "sim/oracles/kv/retention.h"
#include "sim/oracles/kv/serializability.h"
#include "sim/oracles/lease/lease_clocks.h"
#include "sim/oracles/lease/leases.h"
#include "sim/oracles/liveness/connections.h"
#include "sim/oracles/liveness/excuses.h"
#include "sim/oracles/liveness/promptness.h"
#include "sim/oracles/liveness/service.h"
#include "sim/oracles/lock/locks.h"
#include "sim/oracles/raft/raft_oracles.h"
#include "sim/oracles/storage/fingerprint.h"
#include "sim/oracles/verdict.h"
#include "sim/oracles/watch/watches.h"
#include "sim/plan/drawn_limits.h"
#include "sim/plan/plan.h"
#include "sim/world/counts.h"

namespace metastore::sim {

inline LeaseTerms lease_terms(const Plan& plan) {
  // A delayed keep-alive that a follower forwarded may renew its lease late, or a second time.
  const Duration underway = plan.machines() == 1 ? Duration() : plan.peers.messages.late_max + plan.peers.cut_max;
  const Duration round_trip = plan.machines() == 1 ? Duration() : plan.peers.network.delay_max * 2;
  return {.is_alone = plan.machines() == 1,
          .clock_pace_ppm = plan.clock_pace_ppm,
          .ttl_seconds_min = shortest_ttl_seconds(plan.election_timeout),
          .grace = election_timeout_max(plan),
          .slack_at_least = plan.election_timeout * 10 + (plan.disk.work_max + plan.disk.stall) * 20 +
                            Duration::seconds(5) + underway,
          // Each request may need a log write and a round trip to a peer of its own.
          .slack_a_request = plan.disk.work_max + plan.disk.stall + round_trip,
          .repeats_after = plan.election_timeout,
          .underway = underway,
          .has_fast_keep_alives = plan.tuning.has_fast_keep_alives};
}

/// ServiceTerms explains each of these bounds.
inline ServiceTerms service_terms(const Plan& plan) {
  // A member with a slow clock waits longer.
  const auto slow = [&plan](Duration time) {
    return time + Duration::nanoseconds(time.nanoseconds() / 1'000'000 * plan.clock_pace_ppm * 2);
  };
  // All bytes of one write to a connection arrive within its delay, whatever their number. Then the next write follows.
  const NetworkFaults& network = plan.peers.network;
  const Duration write = network.delay_max + network.delay_min;
  const std::uint64_t writes = plan.limits.peer_urgent_bytes_max / plan.limits.connection_write_bytes + 1;
  return {.heartbeat = slow(longest_timeout(plan, plan.heartbeat_interval)),
          .election_timeout = slow(longest_timeout(plan, plan.election_timeout)),
          .notice_max = network.delay_max,
          .way_max = write + network.delay_max,
          .queue_max = write * static_cast<std::int64_t>(writes),
          .disk_max = slow_write(plan)};
}

inline ConnectionTerms connection_terms(const Plan& plan) {
  // A handshake takes a few round trips, and a member looks at a silent connection twice a second.
  const Duration noticed = service_terms(plan).way_max * 8 + Duration::seconds(1);
  // A call and its handshake may time out. Then come a backoff of 1 s and a reversal, which lasts for 3 s. The fifth
  // second covers slow clocks.
  const Duration timeout = Duration::milliseconds(static_cast<std::int64_t>(plan.limits.peer_hello_ms));
  // A slow call may have begun before the fault. A reversal needs a call of each member, and then its own.
  return {noticed, timeout * 2 + Duration::seconds(5) + noticed * 2 + plan.peers.network.connect_delay_max * 4};
}

/// The bound of liveness/prompt-responses at a client. A gateway looks for free memory ten times a second.
inline Duration silence_bound(const Plan& plan) {
  return service_terms(plan).response() +
         (plan.uses_sockets ? plan.network.delay_max * 8 + Duration::milliseconds(120) : Duration());
}

inline GatewayTerms gateway_terms(const Plan& plan, std::uint64_t unlisted_bytes) {
  // A request is held as JSON and in buffers too. A restart may have changed the limit.
  const std::uint64_t budget =
      std::min(plan.reconfigure_percent > 0 ? lowest_drawn("clients_bytes_max") : plan.limits.clients_bytes_max,
               plan.limits.memory_bytes_max / 32);
  return {plan.uses_sockets ? left_of(budget / 4, unlisted_bytes) : UINT64_MAX,
          plan.patience_max + plan.election_timeout * 8 + Duration::seconds(5)};
}

/// The limits as they hold for the requests that a member prefers.
inline Limits widest(Limits limits, const Tuning& tuning) {
  if (tuning.prefers_revocations) limits.proposals_pending_max *= 2;
  return limits;
}

class Oracles : public Verdict {
 public:
  Oracles(const Plan& plan, Duration reply_patience)
      : Verdict(plan.origin != nullptr),
        plan_(plan),
        reply_patience_(reply_patience),
        raft_(plan.members),
        lease_terms_(lease_terms(plan)),
        service_(service_terms(plan)),
        promptness_(service_terms(plan)),
        access_(plan.token_ttl) {}

  void on_invoked(const Operation& operation) { durability_.on_invoked(operation); }
  void on_returned(const Operation& operation) { take(durability_.on_returned(operation)); }

  /// Checks the requests and replies of one replica. Times are by the member's clock.
  ReplyOracle& replies_of(MemberId member) {
    return replies_.try_emplace(member, widest(plan_.limits, plan_.tuning), reply_patience_).first->second;
  }
  void on_applied(Instant now, std::uint64_t life, LogIndex applied, std::uint64_t hash) {
    take(replay_.on_applied(now, life, applied, hash));
  }
  ReplayOracle& replay() { return replay_; }
  DurabilityOracle& durability() { return durability_; }
  RaftOracles& raft() { return raft_; }
  /// The states at which backups began.
  std::map<LogIndex, Fingerprint>& backed_up() { return backed_up_; }
  /// An operator has forced a member while the others were serving. That member tells them that they were removed.
  bool is_forced_by_mistake = false;
  std::optional<std::int64_t> forced_bump;  ///< The flag of the last forced cluster.
  LeaseLog& lease_log() { return lease_log_; }
  ServiceOracle& service() { return service_; }
  PromptnessOracle& promptness() { return promptness_; }
  ConnectionOracle& connections() { return connections_; }
  SharedCauses& causes() { return causes_; }
  AccessOracle& access() { return access_; }
  /// Null unless the plan asks for these oracles.
  RecordedClusterOracle* recordings() {
    return plan_.tuning.checks_recordings || plan_.is_sequential ? &recordings_ : nullptr;
  }
  void on_forced() {
    raft_.elections.on_forced();
    raft_.logs.on_forced();
    recordings_.on_forced();
  }
  void on_crash(MemberId member) {
    replies_of(member).on_crash();
    raft_.on_crash(member);
  }

  /// Checks the whole history, once all revisions are settled.
  void conclude(const History& history, std::span<ArchiveDisk* const> archives, Instant now);
  /// The reference stays valid.
  WatchSession& begin_watch(WatchSession session) { return watch_sessions_.emplace_back(std::move(session)); }
  WatchedRecords& watched_records() { return watched_records_; }
  const std::deque<WatchSession>& watch_sessions() const { return watch_sessions_; }
  const LeaseTerms& terms_of_leases() const { return lease_terms_; }

  /// Adds the rows of all oracles that are shared by the members.
  void count(Counts& counts) const;

 private:
  const Plan& plan_;
  DurabilityOracle durability_;
  ReplayOracle replay_;
  const Duration reply_patience_;
  std::map<MemberId, ReplyOracle> replies_;
  RaftOracles raft_;
  LeaseLog lease_log_;
  std::map<LogIndex, Fingerprint> backed_up_;
  SerializabilityCounts serializability_;
  std::deque<WatchSession> watch_sessions_;
  WatchedRecords watched_records_;
  WatchCounts watches_;
  const LeaseTerms lease_terms_;
  ServiceOracle service_;
  PromptnessOracle promptness_;
  ConnectionOracle connections_{connection_terms(plan_)};
  SharedCauses causes_;
  AccessOracle access_;
  RecordedClusterOracle recordings_;
  LeaseCounts leases_;
  HashCounts hashes_;
  LockCounts locks_;
  ArchiveOracle archives_{plan_};
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_SUITE_ORACLES_H_
