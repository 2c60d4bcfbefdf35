#include "api/calls/memory_budget.h"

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

void MemoryBudget::follow(const Memory& memory) {
  // More large requests at once are no faster.
  constexpr std::uint64_t reserved_bytes_max = 24 << 20;
  for (const Pool pool : all_pools) {
    bytes_max_[pool] = memory.budget(use_of(pool));
    limit_[pool] = memory.limit(use_of(pool));
  }
  bytes_max_[Pool::reserved] = std::min(bytes_max_[Pool::requests] / 4 + 1, reserved_bytes_max);
}

void MemoryBudget::report(Limit limit, std::string_view client, std::string_view cause) {
  if (log_ == nullptr) return;
  LogLine line = limit_line(limit);
  line.fields.push_back({"client", std::string(client)});
  line.fields.push_back({"cause", std::string(cause)});
  log_->log({std::move(line)});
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
  const std::uint64_t room = budget_.room(pool);
  // A lack of room for requests refuses calls, so one connection may take most of it.
  if (pool == Pool::requests) return bytes_[pool] < room * 8;
  if (pool != Pool::answers) return bytes_[pool] < room;
  // At the last eighth of this pool, the replica stops the large answers of all clients. Slow readers must not get
  // there, so the last quarter is for connections that hold little.
  return bytes_[pool] < std::clamp(2 * left_of(room, budget_.bytes_max(pool) / 4), room / 16, room);
}

void Account::wait_for(Pool pool) {
  if (std::exchange(waits_[pool], true)) return;
  places_[pool] = budget_.waiting_[pool].insert(budget_.waiting_[pool].end(), this);
}

Limit Account::open_stream() {
  if (budget_.streams_ >= budget_.limits_.streams_max) return &Limits::streams_max;
  if (!has_room(Pool::connections)) return budget_.limit(Pool::connections);
  add(Pool::connections, open_call_bytes);
  ++budget_.streams_;
  ++streams_;
  return nullptr;
}

void Account::close_stream() {
  remove(Pool::connections, open_call_bytes);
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
