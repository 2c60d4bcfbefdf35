#include "core/base/memory.h"

namespace metastore {
namespace {

constexpr std::uint64_t mebibyte = 1 << 20;

}  // namespace

std::uint64_t Memory::usable() const {
  const std::uint64_t all = limits_.memory_bytes_max;
  return all - std::min(20 * mebibyte, all / 4) - all / 8;
}

std::uint64_t Memory::reserve() const {
  return std::min(3 * mebibyte, limits_.memory_bytes_max / 32) + limits_.memory_bytes_max / 256;
}

std::uint64_t Memory::share(Use use) const {
  const std::uint64_t firm = total_ - charged(Use::cache);
  // The others must be able to grow before the cache has yielded.
  if (use == Use::cache) return left_of(usable(), firm + 4 * reserve());
  return std::max(reserve(), left_of(usable(), firm - charged(use)) / 4);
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

bool Memory::is_outdated(Use use, std::uint64_t bytes) const {
  const std::uint64_t error = left_of(bytes, charged(use)) + left_of(charged(use), bytes);
  return error > 0 && error > std::min(budget(use) / 16, 2 * mebibyte);
}

std::uint64_t Memory::kept() const {
  return charged(Use::store) + charged(Use::watchers) + charged(Use::connections) + charged(Use::locks);
}

std::uint64_t memory_needed_for(std::uint64_t kept_bytes, std::uint64_t deletion_bytes) {
  Limits limits{.memory_bytes_max = memory_bytes_min};
  while (Memory(limits).kept_max(deletion_bytes) < kept_bytes) limits.memory_bytes_max += mebibyte;
  return limits.memory_bytes_max;
}

Limits limits_for_memory(std::uint64_t memory_bytes) {
  Limits limits{.memory_bytes_max = memory_bytes};
  limits.value_cache_bytes = std::min(limits.value_cache_bytes, memory_bytes / 4);
  limits.small_value_bytes = std::clamp<std::uint64_t>(memory_bytes / (2 * mebibyte), 96, limits.small_value_bytes);
  // Queues and windows are sized for 512 MiB. Below that, they shrink in proportion.
  for (const Limit queue :
       {&Limits::log_bytes_max, &Limits::checkpoint_bytes, &Limits::fetch_bytes, &Limits::upkeep_slice_bytes,
        &Limits::wal_batch_bytes_max, &Limits::append_window_bytes_max, &Limits::snapshot_window_bytes,
        &Limits::peer_bulk_bytes_max, &Limits::peer_urgent_bytes_max}) {
    limits.*queue = limits.*queue * std::min<std::uint64_t>(memory_bytes / mebibyte, 512) / 512;
  }
  limits.tokens_max = std::min(limits.tokens_max, memory_bytes / 4'096);
  return limits;
}

}  // namespace metastore
