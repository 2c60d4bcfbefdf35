#include "core/base/memory.h"

namespace metastore {
namespace {

constexpr std::uint64_t mebibyte = 1 << 20;

}  // namespace

bool PoolLevel::is_outdated(std::uint64_t bytes) const {
  const std::uint64_t error = left_of(bytes, held) + left_of(held, bytes);
  return error > std::min(size / 16, 2 * mebibyte);
}

std::uint64_t Memory::program_bytes() const { return std::min(20 * mebibyte, limit_bytes() / 4); }

std::uint64_t Memory::usable() const { return limit_bytes() - program_bytes() - limit_bytes() / 8; }

std::uint64_t Memory::reserve() const { return std::min(3 * mebibyte, limit_bytes() / 32) + limit_bytes() / 256; }

std::uint64_t Memory::left_for(Use use) const {
  const bool is_of_clients = use == Use::connections || use == Use::watchers || use == Use::locks;
  const std::uint64_t yielding = is_of_clients ? charged(Use::requests) + charged(Use::answers) : 0;
  return left_of(usable(), left_of(firm(), (use == Use::cache ? 0 : charged(use)) + yielding));
}

std::uint64_t Memory::share(Use use) const {
  const std::uint64_t free = left_for(use);
  // The others must be able to grow before the cache has yielded. A large delete is faster than that.
  if (use == Use::cache) return left_of(free, 4 * reserve() + deletion_bytes_);
  if (use == Use::requests || use == Use::answers)
    return std::max({reserve(), free / 4, left_of(free, deletion_bytes_) / 8 * 7});
  if (use != Use::connections) return std::max(reserve(), free / 4);
  return std::max(2 * reserve(), left_of(free, std::max(4 * reserve(), deletion_bytes_)) / 3 * 2);
}

Limit Memory::own_limit(Use use) const {
  if (use == Use::answers && limits_.answers_bytes_max < limits_.clients_bytes_max) return &Limits::answers_bytes_max;
  if (use == Use::answers || use == Use::requests) return &Limits::clients_bytes_max;
  if (use == Use::watchers) return &Limits::watchers_bytes_max;
  return use == Use::cache ? &Limits::value_cache_bytes : &Limits::memory_bytes_max;
}

Limit Memory::exceeded(Use use, std::uint64_t bytes, Limit own) const {
  return bytes > limits_.*own ? own : bytes > share(use) ? &Limits::memory_bytes_max : nullptr;
}

std::uint64_t Memory::kept() const { return charged(Use::store) + charged(Use::gaps); }

std::uint64_t Memory::kept_max() const { return left_of(usable(), std::max(8 * reserve(), deletion_bytes_)); }

bool Memory::is_full(std::uint64_t more_bytes) const {
  return kept() + left_of(more_bytes, charged(Use::gaps)) > kept_max();
}

bool Memory::is_outgrown(std::uint64_t more_bytes) const {
  // The reserve is for the writes that precede the alarm.
  return kept() + deletion_bytes_ + more_bytes > usable() + reserve();
}

bool Memory::is_crowded(std::uint64_t more_bytes) const {
  const std::uint64_t unexplained = left_of(charged(Use::other) + more_bytes, program_bytes());
  return kept() + unexplained > kept_max() + 4 * reserve() + limit_bytes() / 16 && !is_full();
}

std::uint64_t Memory::loadable() const { return usable() + limit_bytes() / 16; }

std::uint64_t Memory::of_clients() const {
  return charged(Use::connections) + charged(Use::watchers) + charged(Use::locks);
}

std::uint64_t Memory::excess_beside(std::uint64_t store_bytes) const {
  const std::uint64_t room = left_of(usable(), store_bytes + std::max(4 * reserve(), deletion_bytes_));
  return left_of(of_clients(), std::max(4 * reserve(), room));
}

std::uint64_t Memory::share_of_pins() const {
  // Pins grow into the gaps first. Connections are refused from two thirds of the free memory on.
  const std::uint64_t taken = left_of(firm(), unfreed_bytes_ + charged(Use::gaps)) + of_clients() / 2;
  return std::max(reserve(), left_of(kept_max(), taken) / 4);
}

bool Memory::is_tight() const {
  return is_full(kept_max() / 10) || excess_beside(kept() + left_of(2 * reserve(), charged(Use::gaps))) > 0;
}

std::uint64_t memory_needed_for(std::uint64_t kept_bytes, std::uint64_t deletion_bytes) {
  Limits limits{.memory_bytes_max = memory_bytes_min};
  Memory memory(limits);
  memory.reserve_for_deletion(deletion_bytes);
  while (memory.kept_max() < kept_bytes) limits.memory_bytes_max += mebibyte;
  return limits.memory_bytes_max;
}

Limits limits_for_memory(std::uint64_t memory_bytes, std::uint64_t quota_bytes) {
  Limits limits{.memory_bytes_max = memory_bytes};
  limits.value_cache_bytes = std::min(limits.value_cache_bytes, memory_bytes / 4);
  // A higher limit must never hold less. So longer values stay in memory only if every store within the quota fits. No
  // record takes seven times what it counts there.
  if (memory_bytes / 8 < quota_bytes) limits.small_value_bytes = scarce_small_value_bytes;
  // Queues and windows are sized for 512 MiB. Below that, they shrink in proportion.
  for (const Limit queue :
       {&Limits::log_bytes_max, &Limits::checkpoint_bytes, &Limits::fetch_bytes, &Limits::upkeep_slice_bytes,
        &Limits::wal_batch_bytes_max, &Limits::append_window_bytes_max, &Limits::snapshot_window_bytes,
        &Limits::peer_bulk_bytes_max, &Limits::peer_urgent_bytes_max}) {
    limits.*queue = limits.*queue * std::min<std::uint64_t>(memory_bytes / mebibyte, 512) / 512;
  }
  // A backup holds up to three values of the largest size, outside the pools.
  limits.backups_max = std::clamp<std::uint64_t>(memory_bytes / (24 * mebibyte), 2, limits.backups_max);
  limits.tokens_max = std::min(limits.tokens_max, memory_bytes / 4'096);
  return limits;
}

}  // namespace metastore
