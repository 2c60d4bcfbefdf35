#include "core/replica/requests/large_transactions.h"

#include <algorithm>

namespace metastore {

std::optional<Proposal> LargeTransactions::take(Instant now, Instant proposed_at) {
  constexpr std::int64_t rest_factor = 3;
  constexpr Duration rest_max = Duration::seconds(2);  // A transaction may also have waited for a leader.
  if (running_.has_value()) {
    if (waiting_.contains(*running_)) return std::nullopt;
    running_.reset();
    if (proposed_at >= began_) rested_at_ = now + std::min((now - began_) * rest_factor, rest_max);
  }
  if (queue_.empty() || now < rested_at_) return std::nullopt;
  Proposal next = std::move(queue_.front());
  queue_.pop_front();
  running_ = next.key;
  began_ = now;
  return next;
}

void LargeTransactions::forget_late() {
  std::erase_if(queue_, [&](const Proposal& transaction) { return !waiting_.contains(transaction.key); });
}

Instant LargeTransactions::wake_at(Instant now) const {
  if (running_.has_value()) return waiting_.contains(*running_) ? Instant::never() : now;
  return queue_.empty() ? Instant::never() : rested_at_;
}

}  // namespace metastore
