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

SocketQueues::~SocketQueues() {
  budget_.in_sockets[Pool::answers] -= unsent_bytes_;
  budget_.in_sockets[Pool::connections] -= unread_bytes_;
}

bool SocketQueues::is_within_reserve() const {
  // All sockets share a sixteenth of the pool's size. Each may take more while it holds less than is free of that.
  return unsent_bytes_ < left_of(budget_.bytes_max(Pool::answers) / 16, budget_.in_sockets[Pool::answers]);
}

bool SocketQueues::on_written(std::uint64_t bytes) {
  written_bytes_ += bytes;
  return written_bytes_ >= 2 * short_queue_bytes;
}

std::uint64_t SocketQueues::measure(bool is_paused) {
  const auto charge = [this](Pool pool, std::uint64_t& charged, std::uint64_t bytes) {
    const std::uint64_t former = std::exchange(charged, bytes < short_queue_bytes ? 0 : bytes);
    account_.set(pool, account_.bytes(pool) - former + charged);
    budget_.in_sockets[pool] += charged - former;
    return left_of(former, charged);
  };
  const std::uint64_t taken = charge(Pool::answers, unsent_bytes_, connection_.unsent_bytes());
  charge(Pool::connections, unread_bytes_, is_paused ? connection_.unread_bytes() : 0);
  const bool has_moved = std::exchange(written_bytes_, 0) > 0 || taken > 0;
  pause_ = std::clamp(has_moved ? Duration() : pause_ * 2, queue_pause_min, queue_pause_max);
  return taken;
}

}  // namespace metastore::api
