#include "sim/oracles/lease/lease_clocks.h"

#include <algorithm>
#include <string>

namespace metastore::sim {

void LeaseClock::Agenda::put(LeaseId lease, Instant at) {
  erase(lease);
  by_lease_.emplace(lease, at);
  by_time_.emplace(at, lease);
}

void LeaseClock::Agenda::erase(LeaseId lease) {
  const auto found = by_lease_.find(lease);
  if (found == by_lease_.end()) return;
  by_time_.erase({found->second, lease});
  by_lease_.erase(found);
}

Instant LeaseClock::Agenda::at(LeaseId lease) const {
  const auto found = by_lease_.find(lease);
  return found == by_lease_.end() ? Instant() : found->second;
}

void LeaseClock::Agenda::clear() {
  by_lease_.clear();
  by_time_.clear();
}

std::pair<Instant, LeaseId> LeaseClock::Agenda::first() const {
  return by_time_.empty() ? std::pair(Instant::never(), LeaseId()) : *by_time_.begin();
}

bool LeaseClock::on_turn(Instant now, std::optional<Term> leads, LogIndex applied) {
  const bool is_new = leads_ != leads;
  leads_ = leads;
  applied_ = applied;
  if (is_new) {
    appended_ = LogIndex();
    ends_at_.clear();
    note_at_.clear();
  }
  if (!leads_) return false;
  // A snapshot may have held leases that this follower never saw in its log, so a new leader reads the log from its
  // start.
  if (is_new) {
    leases_.clear();
    learned_ = 0;
  }
  for (; learned_ < log_->facts.size() && log_->facts[learned_].index <= applied; ++learned_) {
    const LeaseFact& fact = log_->facts[learned_];
    learn(fact);
    if (!is_new) count(fact, now);
  }
  if (is_new) inherit(now);
  return is_new;
}

void LeaseClock::inherit(Instant now) {
  for (auto& [lease, left] : leases_) {
    left.promised = now + left.least();
    ++inherited_;
    if (left.noted_seconds > 0) ++inherited_in_part_;
    ends_at_.put(lease, now + left.most() + grace_);
    note_after(now + grace_, lease);
  }
}

void LeaseClock::learn(const LeaseFact& fact) {
  const auto found = leases_.find(fact.lease);
  if (fact.kind == LeaseFact::Kind::granted) {
    const auto [place, is_first] = leases_.try_emplace(fact.lease);
    Left& left = place->second;
    left.ttl_seconds_min = is_first ? fact.seconds : std::min(left.ttl_seconds_min, fact.seconds);
    left.ttl_seconds_max = std::max(left.ttl_seconds_max, fact.seconds);
  } else if (found != leases_.end() && fact.kind == LeaseFact::Kind::noted) {
    found->second.noted_seconds = fact.seconds;
  } else if (found != leases_.end()) {
    leases_.erase(found);
  }
}

void LeaseClock::count(const LeaseFact& fact, Instant now) {
  const auto found = leases_.find(fact.lease);
  if (found == leases_.end()) {
    ends_at_.erase(fact.lease);
    note_at_.erase(fact.lease);
    return;
  }
  if (Left& left = found->second; fact.kind == LeaseFact::Kind::granted)
    left.promised = std::min(left.promised == Instant() ? Instant::never() : left.promised, now + left.least());
  // A note with a remaining time changes no deadline. A note of the full time precedes the renewal of a lease.
  const bool is_whole = fact.kind == LeaseFact::Kind::granted || fact.seconds == 0;
  if (is_whole && !found->second.is_revoking) {
    ends_at_.put(fact.lease, std::max(ends_at_.at(fact.lease), now + found->second.most()));
  }
  note_after(now, fact.lease);
}

void LeaseClock::note_after(Instant now, LeaseId lease) {
  const Left& left = leases_.at(lease);
  // A lease that is shorter than the interval ends before a note is due.
  const bool is_due = note_interval_ > Duration() && left.least() > note_interval_;
  if (!is_due || left.is_revoking) return note_at_.erase(lease);
  // A refused grant, or a renewal by the former leader, does not delay the next note.
  note_at_.put(lease, std::max(note_at_.at(lease), now + note_interval_));
}

void LeaseClock::on_revoking(LogIndex index, LeaseId lease) {
  appended_ = index;
  const auto found = leases_.find(lease);
  if (found != leases_.end()) found->second.is_revoking = true;
  ends_at_.erase(lease);
  note_at_.erase(lease);
}

void LeaseClock::on_noting(LogIndex index, LeaseId lease) {
  appended_ = index;
  note_at_.erase(lease);
}

void LeaseClock::on_renewed(Instant now, LeaseId lease) {
  const auto found = leases_.find(lease);
  if (!leads_ || found == leases_.end() || found->second.is_revoking) return;
  // The reply may come from a keep-alive that this member received as a follower. Then the grace period applies, too.
  ends_at_.put(lease, std::max(ends_at_.at(lease), now + Duration::seconds(found->second.ttl_seconds_max)));
  note_after(now, lease);
}

bool LeaseClock::on_promised(LeaseId lease, Instant until) {
  const auto found = leases_.find(lease);
  if (found == leases_.end()) return true;
  found->second.promised = until;
  return !found->second.has_expired;
}

Duration LeaseClock::on_expired(Instant now, LeaseId lease) {
  const auto found = leases_.find(lease);
  if (found == leases_.end()) return Duration();
  found->second.has_expired = true;
  return std::max(found->second.promised - now, Duration());
}

std::optional<Violation> LeaseClock::on_turn_over(Instant now, Instant wake_at) const {
  const auto violation = [now](LeaseId lease, const char* rule, const std::string& what) {
    return Violation{Oracle::expires_on_time, now, "lease " + std::to_string(lease.value()) + ": its leader " + what,
                     rule};
  };
  // A turn does a limited amount of work. If more is left, the member asks to be woken at once.
  if (applied_ < appended_ || wake_at <= now) return std::nullopt;
  if (const auto [at, lease] = ends_at_.first(); at < wake_at)
    return violation(lease, "late-end", "does not revoke it in time");
  if (const auto [at, lease] = note_at_.first(); at < wake_at)
    return violation(lease, "no-checkpoint", "does not note its remaining time");
  return std::nullopt;
}

}  // namespace metastore::sim
