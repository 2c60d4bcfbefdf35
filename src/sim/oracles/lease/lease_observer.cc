#include "sim/oracles/lease/lease_observer.h"

#include <optional>

#include "core/kv/command.h"

namespace metastore::sim {

void LeaseObserver::on_booted() {
  leases_inherited_ += countdown_.clock().inherited();
  leases_inherited_in_part_ += countdown_.clock().inherited_in_part();
  Config config = subject_.replica().config();
  config.limits = subject_.limits;
  countdown_ = Countdown(lease_log_, config);
  led_term_ = Term();
}

void LeaseObserver::on_turn(const ReplicaStatus& status, const Effects& effects) {
  tell_of_leadership(status);
  if (!subject_.is_on_own_disk || !subject_.history.is_complete()) return;
  tell_of_leases(status.applied_index);
  if (lease_log_.facts.empty()) return;
  tell_of_countdowns(status);
  subject_.verdict.take(countdown_.on_turn(subject_.replica(), status, effects, subject_.loop->now()));
}

void LeaseObserver::tell_of_leadership(const ReplicaStatus& status) {
  if (status.is_leader && std::exchange(led_term_, status.term) != status.term)
    subject_.history.renewed_leases(subject_.world.now());
  if (counts_leases(subject_.replica(), status) && std::exchange(lease_term_, status.term) != status.term)
    subject_.history.renewed_leases(subject_.world.now());
}

void LeaseObserver::tell_of_leases(LogIndex applied) {
  LeaseLog& log = lease_log_;
  for (; log.applied < applied; log.applied = log.applied.next()) {
    const raft::Entry& entry = subject_.replica().raft().entry(log.applied.next());
    if (entry.type != raft::EntryType::normal || entry.data.empty()) continue;
    const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
    if (!command || access_.was_denied(entry.index)) continue;
    const auto add = [&](LeaseId lease, LeaseFact::Kind kind, std::int64_t seconds) {
      log.facts.push_back({entry.index, lease, kind, seconds});
    };
    if (const auto* grant = get_if<kv::LeaseGrantRequest>(&command->body)) {
      // The grant may have been refused.
      const LeaseId lease(grant->id);
      if (subject_.replica().lessor().exists(lease)) add(lease, LeaseFact::Kind::granted, grant->ttl_seconds);
    } else if (const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command->body)) {
      add(LeaseId(revoke->id), LeaseFact::Kind::revoked, 0);
    } else if (const auto* note = get_if<kv::LeaseCheckpoint>(&command->body)) {
      for (const lease::Remaining& left : note->leases) add(left.id, LeaseFact::Kind::noted, left.seconds);
    }
  }
}

void LeaseObserver::tell_of_countdowns(const ReplicaStatus& status) {
  if (!counts_leases(subject_.replica(), status)) return;
  const std::vector<LeaseFact>& facts = lease_log_.facts;
  for (; facts_told_ < facts.size() && facts[facts_told_].index <= status.applied_index; ++facts_told_) {
    const LeaseFact& fact = facts[facts_told_];
    if (fact.kind == LeaseFact::Kind::granted) subject_.history.counts_down(fact.lease.value(), subject_.world.now());
  }
}

void LeaseObserver::count(Counts& counts) const {
  counts.add("judged: O6 leases counted by a new leader", leases_inherited_ + countdown_.clock().inherited());
  counts.add("judged: O6 leases counted from a note by a new leader",
             leases_inherited_in_part_ + countdown_.clock().inherited_in_part());
}

}  // namespace metastore::sim
