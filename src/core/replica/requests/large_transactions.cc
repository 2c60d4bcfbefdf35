#include "core/replica/requests/large_transactions.h"

#include <algorithm>

namespace metastore {

std::optional<Proposal> LargeTransactions::take(Instant now, Instant proposed_at) {
  constexpr std::int64_t rest_factor = 7;
  constexpr Duration rest_max = Duration::seconds(4);  // A transaction may also have waited for a leader.
  if (running_.has_value()) {
    if (!logged_by_.has_value() && !waiting_.contains(*running_)) logged_by_ = state_.raft.last_index();
    if (!has_ended()) return std::nullopt;
    running_.reset();
    logged_by_.reset();
    if (proposed_at >= began_) rested_at_ = now + std::min((now - began_) * rest_factor, rest_max);
  }
  if (queue_.empty() || now < rested_at_ || state_.applier->is_half_applied()) return std::nullopt;
  Proposal next = std::move(queue_.front());
  queue_.pop_front();
  running_ = next.key;
  began_ = now;
  return next;
}

bool LargeTransactions::has_ended() const {
  // A new leader may have shortened the log.
  return logged_by_.has_value() && state_.applied_index >= std::min(*logged_by_, state_.raft.last_index());
}

void LargeTransactions::forget_late() {
  std::erase_if(queue_, [&](const Proposal& transaction) { return !waiting_.contains(transaction.key); });
}

Instant LargeTransactions::wake_at(Instant now) const {
  if (running_.has_value()) {
    const bool is_news = logged_by_.has_value() ? has_ended() : !waiting_.contains(*running_);
    return is_news ? now : Instant::never();
  }
  // A half-applied entry may wait long for a value. The turn that finishes it also calls take().
  return queue_.empty() || state_.applier->is_half_applied() ? Instant::never() : rested_at_;
}

}  // namespace metastore
