#include "api/read_scheduler.h"

#include <algorithm>
#include <utility>

#include "core/base/quiet_time.h"

namespace metastore::api {
namespace {

/// What the other connections may read in one turn while a small request is expected. It is little, because that
/// request must wait for the current piece.
constexpr std::uint64_t yielding_share_bytes = 1'024;
/// After a small request large ones rest until it is answered, so that it has the loop to itself, but no longer than
/// this.
constexpr Duration rest_time_max = Duration::milliseconds(2);
/// The rest ends this long after the answer, because the next request may follow at once.
constexpr Duration rest_after_answer = Duration::microseconds(100);
/// The others rest only after so many bytes without a pause. So the first request of a new client does not wait.
constexpr std::uint64_t short_burst_bytes = 32'768;
/// Accepting and closing a connection cost about as much as so many bytes of small requests.
constexpr std::uint64_t connection_cost_bytes = 1'024;
constexpr std::uint64_t no_connection = 0;

}  // namespace

bool ReadScheduler::admits(std::uint64_t connection, bool has_asked, std::uint64_t bytes, Instant now) {
  if (!has_asked || bytes > limits_.light_read_bytes) {
    if (queued() > 0 || admitted_bytes_ >= limits_.turn_read_bytes || yields(connection, now)) return false;
    admitted_bytes_ += bytes;
    return true;
  }
  if (connection != interactive_.connection) interactive_ = {.connection = connection, .others_at = interactive_.at};
  interactive_.at = now;
  rest_until_ = now + rest_time_max;
  return true;
}

void ReadScheduler::on_answered(std::uint64_t connection, Instant now) {
  if (connection == interactive_.connection) rest_until_ = std::min(rest_until_, now + rest_after_answer);
}

bool ReadScheduler::yields(std::uint64_t connection, Instant now) const {
  const Instant at = connection == interactive_.connection ? interactive_.others_at : interactive_.at;
  return now < at + interactive_time;
}

void ReadScheduler::add_to_burst(std::uint64_t bytes, Instant now) {
  if (std::exchange(shared_at_, now) + interactive_time < now) burst_bytes_ = 0;
  burst_bytes_ += bytes;
}

Instant ReadScheduler::rest_end_of(std::uint64_t connection, Instant now) const {
  const bool is_long_burst = burst_bytes_ > short_burst_bytes && now <= shared_at_ + interactive_time;
  return is_long_burst && yields(connection, now) ? rest_end(now, rest_until_, limits_) : now;
}

Duration ReadScheduler::rest_after_accept(Instant now) {
  add_to_burst(connection_cost_bytes, now);
  return rest_end_of(no_connection, now) - now;
}

void ReadScheduler::queue(std::uint64_t connection, Waiting waiting) {
  waiting == Waiting::arrived ? arrived_.push_back(connection) : remaining_.push_back(connection);
}

void ReadScheduler::begin_turn(Instant now) {
  now_ = next_turn_at_ = now;
  read_bytes_ = std::exchange(admitted_bytes_, 0);
}

void ReadScheduler::pop_front() {
  const bool was_arrived = takes_arrived();
  was_arrived ? arrived_.pop_back() : remaining_.pop_front();
  arrived_is_next_ = !was_arrived;
}

std::optional<std::uint64_t> ReadScheduler::share_of_front(bool is_in_large_request) {
  next_turn_at_ = rest_end_of(front(), now_);
  if (next_turn_at_ > now_) return std::nullopt;
  // The bytes of a large request are only copied, which costs far less than as many bytes of small ones.
  const std::uint64_t bytes_max = yields(front(), now_) && !is_in_large_request
                                      ? std::min(yielding_share_bytes, limits_.turn_read_bytes)
                                      : limits_.turn_read_bytes;
  if (read_bytes_ >= bytes_max) return std::nullopt;
  return bytes_max - read_bytes_;
}

void ReadScheduler::charge(std::uint64_t bytes) {
  read_bytes_ += bytes;
  add_to_burst(bytes, now_);
}

}  // namespace metastore::api
