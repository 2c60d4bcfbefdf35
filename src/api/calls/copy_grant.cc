#include "api/calls/copy_grant.h"

namespace metastore::api {

bool CopyGrant::ask(std::uint64_t bytes) {
  if (state_ != State::none) return state_ == State::granted;
  MemoryBudget& budget = account_.budget_;
  MemoryBudget::Copies& copies = budget.copies_;
  bytes_ = bytes;
  if (budget.may_copy()) {
    grant();
    return true;
  }
  state_ = State::waiting;
  ++account_.copies_waiting_;
  if (copies.queue.empty()) copies.blocked_since = budget.now;
  number_ = ++copies.last_number;
  copies.queue.add(number_);
  copies.waiting.emplace(number_, this);
  return false;
}

void CopyGrant::grant() {
  state_ = State::granted;
  ++account_.budget_.copies_.under_way;
  // The message is gathered first, and its text is longer.
  reserve(2 * bytes_);
}

void CopyGrant::reserve(std::uint64_t bytes) {
  replace_part(account_.budget_.copies_.promised_bytes, reservation_.bytes(), bytes);
  reservation_ = {account_, bytes};
}

void CopyGrant::on_converted() {
  if (state_ != State::granted) return;
  state_ = State::converted;
  reserve(0);
}

void CopyGrant::stop_waiting() {
  --account_.copies_waiting_;
  account_.budget_.copies_.queue.remove(number_);
  account_.budget_.copies_.waiting.erase(number_);
}

void CopyGrant::release() {
  if (state_ == State::waiting) stop_waiting();
  if (state_ == State::granted || state_ == State::converted) --account_.budget_.copies_.under_way;
  state_ = State::none;
  reserve(0);
}

void CopyGrant::hand_out(MemoryBudget& budget) {
  MemoryBudget::Copies& copies = budget.copies_;
  while (!copies.queue.empty() && budget.may_copy()) {
    CopyGrant& next = *copies.waiting.find(copies.queue.take())->second;
    copies.blocked_since = budget.now;
    next.stop_waiting();
    next.grant();
    next.on_granted_.run();
  }
}

}  // namespace metastore::api
