#include "core/base/scheduler.h"

namespace metastore {

std::uint64_t Scheduler::first_grant_bytes(std::uint64_t connection) const {
  const std::uint64_t left = left_of(limits_.range_bytes_a_step, work_bytes_);
  if (left < grant_bytes() || spent_.contains(connection) || !has_credit(connection)) return 0;
  return round_.empty() ? std::min(left, window_bytes()) : grant_bytes();
}

std::uint64_t Scheduler::redeem(Cursor& cursor) {
  const bool was_promised = cursor.promised_bytes > 0;
  promise(cursor, 0);
  // Deferred answers must not take its room.
  if (was_promised && has_deferred() && has_room() && !full_.contains(cursor.connection)) return grant_bytes();
  return first_grant_bytes(cursor.connection);
}

std::uint64_t Scheduler::reply_bytes_max(std::uint64_t connection) const {
  if (has_credit(connection)) return grant_bytes();
  // Each reply takes only a part of what is left, so that events still find room. A full connection takes from the
  // pool's first half, so it cannot make the pool short.
  const std::uint64_t part = full_.contains(connection) ? level().window() : level().portion();
  return std::max(small_answer_bytes, std::min(part, grant_bytes()));
}

bool Scheduler::has_credit_for_events(const Cursor& cursor) const {
  if (cursor.undrained_bytes >= grant_bytes() && cursor.undrained_bytes >= window_bytes()) return false;
  return has_room() && !full_.contains(cursor.connection);
}

void Scheduler::set_full(std::uint64_t connection, bool is_full) {
  if (is_full) {
    full_.insert(connection);
  } else if (full_.erase(connection) > 0) {
    join_round(connection);
  }
}

void Scheduler::join_round(std::uint64_t connection) {
  if (spent_.try_emplace(connection).second) round_.push_back(connection);
}

void Scheduler::ask(Cursor& cursor, Grant grant) {
  if (!is_queued(cursor)) {
    if (cursor.undrained_bytes >= window_bytes()) return;
    cursor.ticket = ++last_ticket_;
    queue_.emplace(std::pair(cursor.connection, cursor.ticket), grant);
    join_round(cursor.connection);
  }
  if (cursor.undrained_bytes <= credit_step_bytes(limits_)) drained_.emplace(cursor.connection, cursor.ticket);
}

std::uint64_t Scheduler::room_to_begin(std::uint64_t whole_bytes) const {
  const PoolLevel pool = level();
  // An answer may exceed an operator's small limit, and a busy pool is never empty.
  return std::max(pool.size - pool.mark() + 1, std::min(std::max(whole_bytes, deferred_bytes_), pool.mark()));
}

Demand Scheduler::demand(bool has_lagging) const {
  const auto has_drained = [this](std::uint64_t connection) {
    const auto first = drained_.lower_bound({connection, 0});
    return first != drained_.end() && first->first == connection;
  };
  const std::uint64_t to_go_on = (has_lagging || !drained_.empty()) && !has_room() ? 1 : 0;
  return {has_deferred() ? room_to_begin() : to_go_on, !drained_.empty() && std::ranges::any_of(full_, has_drained)};
}

void Scheduler::withdraw(const Cursor& cursor) {
  const std::uint64_t connection = cursor.connection;
  drained_.erase({connection, cursor.ticket});
  if (queue_.erase({connection, cursor.ticket}) == 0 || !deferred_.contains(connection)) return;
  const auto first = queue_.lower_bound({connection, 0});
  if (first != queue_.end() && first->first.first == connection && first->second.is_first) return;
  // The answer for which the connection was deferred has ended.
  deferred_.remove(connection);
  deferred_bytes_ = 0;
  round_.push_back(connection);
}

void Scheduler::charge(std::uint64_t connection, std::uint64_t work_bytes) {
  // The largest value takes twelve grants. The bound keeps the search in next() short if grants are tiny.
  constexpr std::uint64_t grants_max = 16;
  work_bytes_ += work_bytes;
  if (const auto spent = spent_.find(connection); spent != spent_.end())
    spent->second += std::min(work_bytes, grants_max * grant_bytes());
}

std::optional<Grant> Scheduler::next() {
  // New answers may have used up the step. The queue moves all the same.
  while (has_more() && (!has_granted_ || work_bytes_ + grant_bytes() <= limits_.range_bytes_a_step)) {
    if (has_deferred() && !is_short()) {
      deferred_bytes_ = 0;
      round_.push_front(deferred_.take());
      deferrals_.has_admitted = true;
    }
    const std::uint64_t connection = round_.front();
    const auto first = queue_.lower_bound({connection, 0});
    if (first == queue_.end() || first->first.first != connection || full_.contains(connection)) {
      spent_.erase(connection);
    } else if (std::uint64_t& spent = spent_[connection]; spent >= grant_bytes()) {
      spent -= grant_bytes();
      round_.push_back(connection);
    } else if (first->second.is_first && is_short(first->second.whole_bytes)) {
      deferred_bytes_ = std::max(deferred_bytes_, first->second.whole_bytes);
      deferred_.add(connection);
      deferrals_.added.push_back(connection);
    } else {
      has_granted_ = true;
      // A grant costs something, even if its cursor must wait for the disk.
      charge(connection, grant_bytes() / 512 + 1);
      drained_.erase(first->first);
      return queue_.extract(first).mapped();
    }
    round_.pop_front();
  }
  made_bytes_ = work_bytes_ = 0;
  has_granted_ = false;
  return std::nullopt;
}

std::vector<RequestId> Scheduler::end_deferrals() {
  std::vector<RequestId> waiting;
  for (const auto& [place, grant] : queue_) {
    if (grant.is_first && deferred_.contains(place.first)) waiting.push_back(grant.id);
  }
  while (has_deferred()) round_.push_back(deferred_.take());
  deferred_bytes_ = 0;
  return waiting;
}

}  // namespace metastore
