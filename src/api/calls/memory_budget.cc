#include "api/calls/memory_budget.h"

#include <algorithm>
#include <string>

#include "api/calls/recount.h"
#include "core/base/limit_line.h"

namespace metastore::api {
namespace {

/// What a queued part takes besides its bytes: its place in the queue, and the head of its block.
constexpr std::uint64_t queued_part_bytes = 64;
/// Smaller parts count for each of their holders. Looking them up would cost more time than they cost memory.
constexpr std::uint64_t shared_bytes_min = 128;
/// A receiver may delay its acknowledgement until it has two full segments, and on loopback a segment has 64 KiB.
/// Source: RFC 9293, 3.8.6.3.
constexpr std::uint64_t promptly_acknowledged_bytes = 3 * 65'536;

}  // namespace

bool SharedParts::remove(BytesView part) {
  const auto holders = holders_.find({part.data(), part.size()});
  if (--holders->second > 0) return false;
  holders_.erase(holders);
  return true;
}

void MemoryBudget::follow(const port::Capacity& capacity) {
  const Memory& memory = capacity.memory;
  for (const Pool pool : all_pools) {
    const Use use = use_of(pool);
    pools_[pool] = {
        {memory.budget(use), bytes(pool)}, memory.limit(use), memory.charged(use), memory.overflow_bytes(use)};
  }
  is_engine_behind_ = capacity.is_engine_behind;
  demand_ = capacity.demand;
  const std::uint64_t excess = memory.excess_of_clients();
  excess_percent_ = excess == 0 ? 0 : 100 * excess / memory.of_clients() + 1;
  // More requests at once are no faster.
  constexpr std::uint64_t useful_bytes_max = 48 << 20;
  submitted_bytes_max_ = std::min(useful_bytes_max, std::min(level(Pool::requests).size, memory.share(Use::log)) / 2);
}

void MemoryBudget::log(LogLine line) const {
  if (log_ != nullptr) log_->log({std::move(line)});
}

void MemoryBudget::report(Limit limit, std::string_view client, std::string_view cause) const {
  LogLine line = limit_line(limit);
  line.fields.push_back({"client", std::string(client)});
  line.fields.push_back({"cause", std::string(cause)});
  log(std::move(line));
}

Limit MemoryBudget::refusing_limit(std::uint64_t clients) const {
  if (clients >= limits_.connections_max) return &Limits::connections_max;
  return level(Pool::connections).room() > 0 ? nullptr : limit(Pool::connections);
}

bool MemoryBudget::is_report_due(Pool pool) const {
  const PoolLevel& real = level(pool);
  const PoolLevel reported{real.size, pools_[pool].reported_bytes};
  const std::uint64_t awaited_bytes = pool == Pool::answers ? demand_.room_bytes : 0;
  return reported.is_outdated(real.held) || reported.is_short() != real.is_short() ||
         (reported.room() == 0) != (real.room() == 0) ||
         (reported.room() < awaited_bytes) != (real.room() < awaited_bytes);
}

std::uint64_t MemoryBudget::write_bytes_max(std::uint64_t pace_bytes) const {
  // A write copies even shared bytes. So thousands of slow readers must get small writes, and stay well below the mark.
  // A fast reader needs what it takes in a round trip, which is less than a quarter of a second.
  const PoolLevel& answers = level(Pool::answers);
  const std::uint64_t part = std::max(answers.portion(), std::min(answers.room() / 8, promptly_acknowledged_bytes));
  return std::max({light_bytes, answers.window(), std::min(pace_bytes / 4, part)});
}

bool MemoryBudget::is_needed(Pool pool) const {
  if (now < is_needed_until_[pool] && level(pool).is_short()) return true;
  return pool == Pool::answers ? level(pool).room() < demand_.room_bytes : !unreserved_.empty() && allowance(pool) == 0;
}

bool MemoryBudget::has_waiter(Pool pool) const {
  if (is_needed(pool)) return true;
  return pool == Pool::answers ? demand_.has_full_connection && !full_.empty() : !unreserved_.empty();
}

std::optional<std::uint64_t> MemoryBudget::take_unreserved() {
  if (unreserved_.empty() || (allowance(Pool::requests) == 0 && reserved_bytes_ > 0)) return std::nullopt;
  return unreserved_.take();
}

std::optional<std::uint64_t> MemoryBudget::relieved() const {
  if (full_.empty() || full_.begin()->first > allowance(Pool::answers)) return std::nullopt;
  return full_.begin()->second;
}

std::uint64_t MemoryBudget::allowance(Pool pool) const {
  const std::uint64_t room = level(pool).room_below_mark();
  // Responses that have begun go on while the pool is short.
  if (pool == Pool::answers) return std::max({room, level(pool).portion(), light_bytes});
  // Under an operator's small limit, the requests that wait need half of it.
  return std::min(room, left_of(limits_.clients_bytes_max / 2, reserved_bytes_));
}

void MemoryBudget::on_submitted(std::uint64_t bytes) {
  submitted_bytes_ += bytes;
  held(Pool::requests) += bytes;
}

void MemoryBudget::on_executed(std::uint64_t bytes) {
  replace_part(submitted_bytes_, bytes, 0);
  replace_part(held(Pool::requests), bytes, 0);
}

void MemoryBudget::check(Recount& recount) const {
  recount.compare("the pool of connections", bytes(Pool::connections), recount.bytes[Pool::connections]);
  recount.compare("the pool of requests", bytes(Pool::requests),
                  recount.bytes[Pool::requests] + recount.submitted_bytes);
  recount.compare("the pool of responses", bytes(Pool::answers), recount.bytes[Pool::answers] - recount.repeated_bytes);
  recount.compare("the sum of submitted requests", submitted_bytes_, recount.submitted_bytes);
  recount.compare("the sum of the sockets", socket_bytes, recount.socket_bytes);
  std::uint64_t reserved = 0;
  for (const auto& [connection, bytes] : recount.reserved_bytes) reserved += bytes;
  recount.compare("the sum of reservations", reserved_bytes_, reserved);
}

Account::~Account() {
  for (const Pool pool : all_pools) set(pool, 0);
  budget_.unreserved_.remove(connection_);
  budget_.full_.erase({full_at_bytes_, connection_});
  budget_.streams_ -= streams_;
}

bool Account::must_wait_to_be_read(std::uint64_t bytes, bool waits_for_window) const {
  // Large requests wait in the LogQueue or by flow control, so their connection can still be read.
  const bool has_large_request = reserved_bytes_ > 0 || waits_for(Pool::requests);
  return budget_.is_replica_behind() && bytes > light_read_bytes && !waits_for_window && !has_large_request;
}

std::uint64_t Account::read_bytes_max() const {
  // New calls count only after a read, and a call can take 300 times the size of its request.
  return reserved_bytes_ > 0 ? UINT64_MAX : std::max(light_read_bytes, budget_.level(Pool::requests).room() / 512);
}

bool Account::has_room_for_small_call() const {
  const std::uint64_t held = left_of(bytes_[Pool::requests], reserved_bytes_);
  const auto& pool = budget_.pools_[Pool::requests];
  // A lack of room refuses calls, so one connection may take most of the pool.
  if (held / 8 < pool.level.room()) return true;
  // Beyond the pool, each connection may still have a few calls, as long as the member has memory.
  return held <= std::min(64 * open_call_bytes, PoolLevel{pool.overflow_bytes, pool.level.held}.portion());
}

bool Account::may_reserve() const {
  return reserved_bytes_ < budget_.allowance(Pool::requests) || budget_.reserved_bytes_ == 0;
}

bool Account::may_wait() const {
  const PoolLevel& level = budget_.level(Pool::requests);
  // The last reservation may have passed the mark.
  const std::uint64_t left = level.size - std::min(budget_.reserved_bytes_, level.mark());
  return left_of(level.held, budget_.reserved_bytes_) < std::min(left, level.size / 2);
}

void Account::on_refused(Pool pool) {
  const auto stall_ms = static_cast<std::int64_t>(budget_.limits_.client_stall_ms);
  budget_.is_needed_until_[pool] = budget_.now + Duration::milliseconds(stall_ms);
}

bool Account::has_room_for_answers() const { return bytes_[Pool::answers] <= budget_.allowance(Pool::answers); }

bool Account::update_fullness(bool is_link_busy) {
  if (const std::uint64_t bytes = has_room_for_answers() ? 0 : bytes_[Pool::answers]; bytes != full_at_bytes_) {
    budget_.full_.erase({std::exchange(full_at_bytes_, bytes), connection_});
    if (bytes > 0) budget_.full_.emplace(bytes, connection_);
  }
  // More would only wait too. Streams that their client has paused do not keep the link busy.
  const std::uint64_t link_bytes_max = std::max(32 * budget_.limits_.stream_credit_bytes, light_bytes);
  return full_at_bytes_ > 0 || (is_link_busy && bytes_[Pool::answers] > link_bytes_max);
}

Limit Account::open_stream() {
  if (budget_.streams_ >= budget_.limits_.streams_max) return &Limits::streams_max;
  if (bytes_[Pool::connections] >= budget_.level(Pool::connections).room()) return budget_.limit(Pool::connections);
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

void Account::check(Recount& recount, PerPool<std::uint64_t> bytes) const {
  const std::uint64_t reserved = recount.reserved_bytes[connection_];
  recount.compare("a connection's sum of reservations", reserved_bytes_, reserved);
  bytes[Pool::connections] += streams_ * open_call_bytes;
  bytes[Pool::requests] += reserved;
  bytes[Pool::answers] += std::exchange(recount.queued_bytes, 0);
  recount.shared_in_connection.clear();
  for (const Pool pool : all_pools) {
    recount.compare(use_names[static_cast<std::size_t>(use_of(pool))], bytes_[pool], bytes[pool]);
    recount.bytes[pool] += bytes[pool];
  }
}

void Reservation::count(std::uint64_t former, std::uint64_t bytes) {
  replace_part(account_->reserved_bytes_, former, bytes);
  replace_part(account_->budget_.reserved_bytes_, former, bytes);
  account_->replace(Pool::requests, former, bytes);
}

void Reservation::check(Recount& recount) const {
  if (bytes_ > 0) recount.reserved_bytes[account_->connection()] += bytes_;
}

void QueuedBytes::check(Recount& recount) const {
  if (account_ == nullptr) return;
  recount.queued_bytes += queued_part_bytes;
  if (is_shared_ && !recount.shared_in_connection.emplace(bytes_.data(), size()).second) return;
  recount.queued_bytes += size();
  if (is_shared_ && !recount.shared.emplace(bytes_.data(), size()).second) recount.repeated_bytes += size();
}

QueuedBytes::QueuedBytes(Bytes bytes, Account* account)
    : bytes_(std::move(bytes)), account_(account), is_shared_(size() >= shared_bytes_min && bytes_.is_shared()) {
  if (account_ == nullptr) return;
  const bool is_first = !is_shared_ || account_->shared_.add(view());
  account_->add(Pool::answers, queued_part_bytes + (is_first ? size() : 0));
  MemoryBudget& budget = account_->budget_;
  if (is_shared_ && is_first && !budget.shared_.add(view())) replace_part(budget.held(Pool::answers), size(), 0);
}

void QueuedBytes::release() {
  const bool is_last = !is_shared_ || account_->shared_.remove(view());
  MemoryBudget& budget = account_->budget_;
  if (is_shared_ && is_last && !budget.shared_.remove(view())) budget.held(Pool::answers) += size();
  account_->remove(Pool::answers, queued_part_bytes + (is_last ? size() : 0));
}

}  // namespace metastore::api
