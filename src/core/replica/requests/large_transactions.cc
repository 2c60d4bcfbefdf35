#include "core/replica/requests/large_transactions.h"

#include <algorithm>

#include "core/kv/command.h"
#include "core/kv/txn.h"

namespace metastore {
namespace {

/// A byte of work takes about a nanosecond, and large transactions get an eighth of the time.
Duration time_for(std::uint64_t work_bytes) {
  return std::min(Duration::nanoseconds(static_cast<std::int64_t>(work_bytes)) * 8, Duration::seconds(4));
}

}  // namespace

std::optional<Proposal> LargeTransactions::take(Instant now, Instant proposed_at) {
  if (running_.has_value()) {
    if (!logged_by_.has_value() && !waiting_.contains(*running_)) logged_by_ = state_.raft.last_index();
    const Instant paid_at = began_ + time_for(work_bytes_);
    rested_at_ = std::max(rested_at_, paid_at);
    if (has_ended()) {
      running_.reset();
      logged_by_.reset();
      rested_at_ = proposed_at >= began_ ? paid_at : now;
    }
  }
  if (now < next_at()) return std::nullopt;
  Proposal next = std::move(queue_.front());
  queue_.pop_front();
  running_ = next.key;
  logged_by_.reset();
  began_ = now;
  work_bytes_ = 0;
  const std::optional<kv::Command> command = kv::decode_command(next.command.view());
  const std::uint64_t keys = kv::keys_to_compare(state_.store(), get_as<kv::TxnRequest>(command->body));
  rested_at_ = now + time_for(keys * kv::compared_key_bytes);
  return next;
}

bool LargeTransactions::has_ended() const {
  // A new leader may have shortened the log.
  return logged_by_.has_value() && state_.applied_index >= std::min(*logged_by_, state_.raft.last_index());
}

Instant LargeTransactions::next_at() const {
  // An entry may wait long for a value. The turn that applies it also calls take().
  const bool is_applying =
      state_.applier->is_half_applied() || (running_.has_value() && state_.applied_index < state_.raft.commit_index());
  return queue_.empty() || is_applying ? Instant::never() : rested_at_;
}

void LargeTransactions::forget_late() {
  std::erase_if(queue_, [&](const Proposal& transaction) { return !waiting_.contains(transaction.key); });
}

Instant LargeTransactions::wake_at(Instant now) const {
  const bool is_news = running_.has_value() && (logged_by_.has_value() ? has_ended() : !waiting_.contains(*running_));
  return is_news ? now : next_at();
}

}  // namespace metastore
