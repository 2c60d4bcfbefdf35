#include "api/memory_budget.h"

#include <algorithm>
#include <string>

#include "core/base/assert.h"
#include "core/base/limit_line.h"

namespace metastore::api {
namespace {

/// What a queued part takes besides its bytes: its place in the queue, and the head of its block.
constexpr std::uint64_t queued_part_bytes = 64;
/// Smaller parts count for each of their holders. Looking them up would cost more time than they cost memory.
constexpr std::uint64_t shared_bytes_min = 128;

}  // namespace

MemoryBudget::MemoryBudget(const Limits& limits)
    : limits_(limits), small_answer_bytes_(std::min<std::uint64_t>(4'096, limits.clients_bytes_max / 1'024)) {
  const std::uint64_t all = std::max<std::uint64_t>(limits.clients_bytes_max, 8);
  bytes_max_[Pool::requests] = bytes_max_[Pool::answers] = all;
  bytes_max_[Pool::reserved] = all / 4;
  bytes_max_[Pool::writes] = all / 2;
}

void MemoryBudget::report(Limit limit, std::string_view client, std::string_view cause) {
  if (log_ == nullptr) return;
  LogLine line = limit_line(limit);
  line.fields.push_back({"client", std::string(client)});
  line.fields.push_back({"cause", std::string(cause)});
  log_->log({std::move(line)});
}

bool MemoryBudget::is_needed(Pool pool) const {
  if (!waiting_[pool].empty()) return is_half_full(pool);
  return is_open_ended(pool) && !has_room(pool);
}

Account* MemoryBudget::take_waiting(Pool pool) {
  if (waiting_[pool].empty()) return nullptr;
  Account* const account = waiting_[pool].front();
  waiting_[pool].pop_front();
  account->waits_[pool] = false;
  return account;
}

bool MemoryBudget::submit(std::uint64_t bytes) {
  if (submitted_bytes_ >= bytes_max_[Pool::requests]) return false;
  submitted_bytes_ += bytes;
  bytes_[Pool::requests] += bytes;
  if (is_large_request(bytes)) bytes_[Pool::reserved] += bytes;
  return true;
}

void MemoryBudget::on_answered(std::uint64_t bytes) {
  submitted_bytes_ -= bytes;
  bytes_[Pool::requests] -= bytes;
  if (is_large_request(bytes)) bytes_[Pool::reserved] -= bytes;
}

Account::~Account() {
  for (const Pool pool : all_pools) {
    set(pool, 0);
    if (waits_[pool]) budget_.waiting_[pool].erase(places_[pool]);
  }
  budget_.streams_ -= streams_;
}

bool Account::has_room(Pool pool) const {
  const std::uint64_t held = bytes_[pool];
  switch (pool) {
    case Pool::requests:
      if (budget_.holds_multiple(pool, overflow_multiple)) return !budget_.is_large_request(held);
      // Enough for the calls of an ordinary client, whatever the others do.
      return budget_.has_room(pool) || held <= budget_.bytes_max(pool) / 256;
    case Pool::reserved:
      return budget_.has_room(pool) && (held == 0 || !budget_.is_half_full(pool));
    case Pool::answers:
      if (!budget_.is_large_answer(held)) return budget_.has_room(pool);
      return !budget_.is_half_full(pool) && held <= budget_.limits_.connection_reply_bytes_max;
    case Pool::writes:
      // What it holds leaves only by writing.
      return held > 0 || budget_.has_room(pool);
  }
  UNREACHABLE();
}

bool Account::has_room_for_credit() const {
  // A few streams that the client does not read must not stop its others.
  const bool holds_little = bytes_[Pool::answers] <= budget_.bytes_max(Pool::answers) / 32;
  return holds_little ? budget_.has_room(Pool::answers) : !budget_.is_half_full(Pool::answers);
}

void Account::wait_for(Pool pool) {
  if (std::exchange(waits_[pool], true)) return;
  places_[pool] = budget_.waiting_[pool].insert(budget_.waiting_[pool].end(), this);
}

bool Account::open_stream() {
  if (budget_.streams_ >= budget_.limits_.streams_max) return false;
  ++budget_.streams_;
  ++streams_;
  return true;
}

void Account::close_stream() {
  --budget_.streams_;
  --streams_;
}

QueuedBytes::QueuedBytes(Bytes bytes, Account* account)
    : bytes_(std::move(bytes)), account_(account), is_shared_(size() >= shared_bytes_min && bytes_.is_shared()) {
  if (account_ == nullptr) return;
  account_->add(Pool::answers, queued_part_bytes + size());
  MemoryBudget& budget = account_->budget_;
  if (is_shared_ && ++budget.shared_[{bytes_.data(), size()}] > 1) budget.bytes_[Pool::answers] -= size();
}

void QueuedBytes::release() {
  MemoryBudget& budget = account_->budget_;
  if (is_shared_) {
    const auto holders = budget.shared_.find({bytes_.data(), size()});
    if (--holders->second > 0) {
      budget.bytes_[Pool::answers] += size();
    } else {
      budget.shared_.erase(holders);
    }
  }
  account_->remove(Pool::answers, queued_part_bytes + size());
}

}  // namespace metastore::api
