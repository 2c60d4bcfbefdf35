#include "server/flags/machine_limits.h"

#include <algorithm>

namespace metastore::server {
namespace {

struct MemoryShare {
  Limit limit;
  std::uint64_t unit_bytes;  ///< The memory of one of what the limit counts.
  std::uint64_t parts;       ///< The limit may take one of so many parts of the memory.
  std::uint64_t least;       ///< What a member gets even on the smallest machine.
};

constexpr MemoryShare memory_shares[] = {
    {&Limits::connections_max, 32'768, 4, 10'000},   {&Limits::streams_max, 2'048, 4, 50'000},
    {&Limits::watchers_bytes_max, 1, 8, 64 << 20},   {&Limits::lock_calls_bytes_max, 1, 16, 64 << 20},
    {&Limits::admission_bytes_max, 1, 32, 16 << 20}, {&Limits::proposals_pending_max, 2'048, 8, 20'000},
    {&Limits::reads_pending_max, 2'048, 8, 20'000},  {&Limits::tokens_max, 256, 32, 100'000},
    {&Limits::value_cache_bytes, 1, 4, 16 << 20},    {&Limits::held_values_bytes_max, 1, 4, 64 << 20},
};

}  // namespace

Limits limits_for_memory(std::uint64_t memory_bytes) {
  Limits limits;
  for (const MemoryShare& share : memory_shares) {
    limits.*share.limit = std::clamp(memory_bytes / share.parts / share.unit_bytes, share.least, limits.*share.limit);
  }
  return limits;
}

}  // namespace metastore::server
