// What a member's memory is used for, and how much each use may take (docs/internals/architecture.md).
// What the host measures arrives as an input, so a replay makes the same decisions.
#ifndef METASTORE_CORE_BASE_MEMORY_H_
#define METASTORE_CORE_BASE_MEMORY_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "core/base/fields.h"
#include "core/base/limits.h"

namespace metastore {

/// The replica counts the first six. The host reports the others as MemoryCharged.
enum class Use : std::uint8_t {
  store,        ///< Keys, small values, history and leases.
  cache,        ///< Large values.
  log,          ///< Entries, changes that wait for the engine, and a snapshot that is being received.
  reads,        ///< Fetched values and sorted keys.
  calls,        ///< Calls that wait in the replica.
  watchers,     ///< Their keys and positions.
  connections,  ///< Of clients, with their streaming calls.
  locks,        ///< Calls of Lock and Election.
  requests,     ///< Received, and not answered yet.
  answers,      ///< Produced, and not taken by a client yet.
  peers,        ///< Queued messages and unfinished frames.
  recorder,     ///< Blocks that are not written yet, and the erases that it delays.
  gaps,         ///< Free blocks between records. Only the store can use them.
  other,        ///< Anonymous memory of the process that no use above explains.
};
inline constexpr std::array<std::string_view, 14> use_names = {
    "store", "cache",    "log",     "reads", "calls",    "watchers", "connections",
    "locks", "requests", "answers", "peers", "recorder", "gaps",     "other"};

/// What is left of `bytes` without `taken`; at least 0.
constexpr std::uint64_t left_of(std::uint64_t bytes, std::uint64_t taken) { return bytes - std::min(bytes, taken); }

/// Replaces one part of a sum. If the part was miscounted, the sum does not wrap around.
constexpr void replace_part(std::uint64_t& sum, std::uint64_t former, std::uint64_t bytes) {
  sum = left_of(sum + bytes, former);
}

/// The memory for requests or for responses, and what is held of it (docs/internals/backpressure.md).
struct PoolLevel {
  std::uint64_t size = 0;
  std::uint64_t held = 0;

  std::uint64_t room() const { return left_of(size, held); }
  /// New work may fill the pool up to here. The rest is for work that has begun, for events and for small calls.
  std::uint64_t mark() const { return size - size / 4; }
  std::uint64_t room_below_mark() const { return left_of(mark(), held); }
  bool is_short() const { return held >= mark(); }
  /// What one client may still take beside many others. It shrinks as the pool fills.
  std::uint64_t portion() const { return room() / 128; }
  /// What a stream or socket may hold ahead of its client. It ends at half of the pool, so that a crowd of slow clients
  /// stays below the mark.
  std::uint64_t window() const { return PoolLevel{size / 2, held}.portion(); }
  /// Whether `bytes` is so far from `held` that it is worth an input.
  bool is_outdated(std::uint64_t bytes) const;
};

/// What the replica's calls and events wait for, although their own clients have taken all that they got.
struct Demand {
  std::uint64_t room_bytes = 0;      ///< The pool of responses must have so much room.
  bool has_full_connection = false;  ///< Another one waits for the other streams of its connection.
};

class Memory {
 public:
  using Charges = std::array<std::uint64_t, use_names.size()>;

  /// `limits` outlives this.
  explicit Memory(const Limits& limits) : limits_(limits) {}

  void charge(Use use, std::uint64_t bytes) {
    total_ += bytes - std::exchange(charged_[static_cast<std::size_t>(use)], bytes);
  }
  std::uint64_t charged(Use use) const { return charged_[static_cast<std::size_t>(use)]; }
  std::uint64_t total() const { return total_; }
  PoolLevel level(Use use) const { return {budget(use), charged(use)}; }

  /// What a delete of all keys would add. It stays free.
  void reserve_for_deletion(std::uint64_t bytes) { deletion_bytes_ = bytes; }

  /// So much of the store is compacted, and not freed yet. Readers may have pinned it.
  void set_unfreed(std::uint64_t bytes) { unfreed_bytes_ = bytes; }

  /// Limits::memory_bytes_max, or the last limit that the host has reported.
  std::uint64_t limit_bytes() const { return resized_bytes_ != 0 ? resized_bytes_ : limits_.memory_bytes_max; }
  void resize(std::uint64_t bytes) { resized_bytes_ = bytes; }
  /// For the program itself. Use::other takes from the shares only beyond it.
  std::uint64_t program_bytes() const;
  /// The limit, less the program itself and an eighth for the allocator and the kernel.
  std::uint64_t usable() const;
  /// What each use may take, whatever the others hold.
  std::uint64_t reserve() const;
  /// A quarter of what the other uses leave; at least the reserve. The cache leaves everything, and gets the rest.
  /// After the room for a delete of all keys, connections get two thirds. Requests and responses get seven
  /// eighths, but yield to the clients' connections, watchers and locks.
  std::uint64_t share(Use use) const;
  /// Beyond this, the use threatens the limit.
  std::uint64_t overflow_bytes(Use use) const { return std::max(left_for(use), reserve()) + loadable() - usable(); }
  /// The share, or the use's own limit if that is lower.
  std::uint64_t budget(Use use) const { return std::min(share(use), limits_.*own_limit(use)); }
  /// The limit that decides the budget.
  Limit limit(Use use) const { return budget(use) < share(use) ? own_limit(use) : &Limits::memory_bytes_max; }
  /// The limit that `bytes` of this use exceed, or null.
  Limit exceeded(Use use, std::uint64_t bytes, Limit own) const;

  /// The store with its gaps. Nothing else makes a member full.
  std::uint64_t kept() const;
  std::uint64_t kept_max() const;
  /// Whether the store leaves too little for work, or for a delete of all keys. `more_bytes` may use its gaps.
  bool is_full(std::uint64_t more_bytes = 0) const;
  /// Whether the store has grown further than the alarm of a voter with this limit would have let it. Deletes do not
  /// change that.
  bool is_outgrown(std::uint64_t more_bytes = 0) const;
  /// Whether the store is not full, but Use::other and `more_bytes` have taken its room. The member then refuses
  /// writes. It raises no alarm, because an alarm would stop the other members too, and outlast the cause.
  bool is_crowded(std::uint64_t more_bytes = 0) const;
  /// A larger store leaves too little for the process, even without clients.
  std::uint64_t loadable() const;

  /// What clients hold for as long as they stay: connections, watchers and locks.
  std::uint64_t of_clients() const;
  /// How much of that must go, because the store has grown or the limit has fallen since they came. Pins go first.
  std::uint64_t excess_of_clients() const { return excess_beside(left_of(kept(), unfreed_bytes_)); }

  /// A quarter of what the store and new clients can spare; at least the reserve.
  std::uint64_t share_of_pins() const;
  /// Whether a little more in the store would raise the alarm, or close clients. New ones are refused earlier.
  bool is_tight() const;

 private:
  /// All uses without the cache.
  std::uint64_t firm() const { return total_ - charged(Use::cache) - std::min(charged(Use::other), program_bytes()); }
  /// What the other uses leave, without the cache.
  std::uint64_t left_for(Use use) const;
  std::uint64_t excess_beside(std::uint64_t store_bytes) const;
  Limit own_limit(Use use) const;

  const Limits& limits_;
  Charges charged_{};
  std::uint64_t total_ = 0;
  std::uint64_t deletion_bytes_ = 0;
  std::uint64_t resized_bytes_ = 0;
  std::uint64_t unfreed_bytes_ = 0;
  METASTORE_FIELDS(charged_, total_, deletion_bytes_, resized_bytes_, unfreed_bytes_);
};

/// The smallest limit under which a member can keep so much.
std::uint64_t memory_needed_for(std::uint64_t kept_bytes, std::uint64_t deletion_bytes = 0);

/// The defaults under this limit. None of them decides what an entry does, so members may differ in them.
Limits limits_for_memory(std::uint64_t memory_bytes, std::uint64_t quota_bytes = UINT64_MAX);

/// The default of Limits::small_value_bytes if memory can run out before the quota. A longer value takes more memory
/// than its outline.
inline constexpr std::uint64_t scarce_small_value_bytes = 96;

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_MEMORY_H_
