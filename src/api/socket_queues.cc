#include "api/socket_queues.h"

#include <algorithm>
#include <utility>

namespace metastore::api {
namespace {

/// A shorter queue counts as empty. So small answers cost neither a system call nor a timer.
constexpr std::uint64_t short_queue_bytes = 4'096;
constexpr Duration queue_pause_min = Duration::milliseconds(1);
constexpr Duration queue_pause_max = Duration::milliseconds(500);

}  // namespace

SocketQueues::~SocketQueues() { replace_part(budget_.socket_bytes, unsent_bytes_ + unread_bytes_, 0); }

bool SocketQueues::on_written(std::uint64_t bytes) {
  written_bytes_ += bytes;
  return written_bytes_ >= 2 * short_queue_bytes;
}

std::uint64_t SocketQueues::measure(bool is_paused, Instant now) {
  const auto charge = [this](Pool pool, std::uint64_t& charged, std::uint64_t bytes) {
    if (bytes < short_queue_bytes) bytes = 0;
    replace_part(budget_.socket_bytes, charged, bytes);
    account_.replace(pool, charged, bytes);
  };
  const std::uint64_t unsent = connection_.unsent_bytes();
  const std::uint64_t former = std::exchange(undelivered_bytes_, unsent + connection_.unwritten_bytes());
  const std::uint64_t taken = left_of(former, undelivered_bytes_);
  const auto passed_ms = static_cast<std::uint64_t>((now - std::exchange(measured_at_, now)).milliseconds());
  pace_bytes_ = taken + pace_bytes_ * left_of(1'000, passed_ms) / 1'000;
  charge(Pool::answers, unsent_bytes_, unsent);
  charge(Pool::connections, unread_bytes_, is_paused ? connection_.unread_bytes() : 0);
  const bool has_moved = std::exchange(written_bytes_, 0) > 0 || taken > 0;
  pause_ = std::clamp(has_moved ? Duration() : pause_ * 2, queue_pause_min, queue_pause_max);
  return taken;
}

}  // namespace metastore::api
