// The memory that a member holds for its clients, by connection. One rule shares it: a connection may take more while
// it holds less than is free. So a few busy connections leave room for all others. The budget only counts. The gateway
// hands out room that became free, and evicts stalled clients whose memory is needed (stalled_clients.h).
#ifndef METASTORE_API_CALLS_MEMORY_BUDGET_H_
#define METASTORE_API_CALLS_MEMORY_BUDGET_H_

#include <absl/container/btree_map.h>

#include <array>
#include <cstdint>
#include <list>
#include <string_view>
#include <utility>

#include "api/accounting/labels.h"
#include "core/base/bytes.h"
#include "core/base/memory.h"
#include "core/base/tagged.h"
#include "core/host/port/executors.h"

namespace metastore::api {

/// Each pool empties without room in another one, so nothing waits in a circle.
enum class Pool : std::uint8_t {
  connections,  ///< With their streaming calls. Without room, new ones are refused.
  requests,     ///< Open calls and the bytes received for them. Without room, only a few small calls are taken.
  reserved,     ///< Large requests, from their first bytes until they are answered. Without room, they are not read.
  answers,      ///< Until a socket has taken them. Without room, the replica produces only small ones.
};
inline constexpr std::array<Pool, 4> all_pools = {Pool::connections, Pool::requests, Pool::reserved, Pool::answers};

inline Use use_of(Pool pool) {
  return pool == Pool::connections ? Use::connections : pool == Pool::answers ? Use::answers : Use::requests;
}

/// The memory of an open call without its messages, and with the strings of its headers.
inline constexpr std::uint64_t open_call_bytes = 2'048;
/// One HTTP/2 frame. A connection that holds no more is light: it is never full, and delays no other.
inline constexpr std::uint64_t light_bytes = 16'384;

template <typename T>
class PerPool {
 public:
  T& operator[](Pool pool) { return values_[static_cast<std::size_t>(pool)]; }
  const T& operator[](Pool pool) const { return values_[static_cast<std::size_t>(pool)]; }

 private:
  std::array<T, all_pools.size()> values_{};
};

class Account;

class MemoryBudget {
 public:
  /// `limits` outlives this.
  explicit MemoryBudget(const Limits& limits) : limits_(limits) { follow(Memory(limits)); }
  /// Takes the sizes of the pools from what the rest of the member leaves.
  void follow(const Memory& memory);

  void log_to(port::Logger& log) { log_ = &log; }
  /// Logs that `limit` has refused or ended something of this client.
  void report(Limit limit, std::string_view client, std::string_view cause);

  std::uint64_t bytes(Pool pool) const { return bytes_[pool]; }
  std::uint64_t bytes_max(Pool pool) const { return bytes_max_[pool]; }
  /// The last one that gets room may exceed the pool. So no request or answer is too large for it.
  std::uint64_t room(Pool pool) const {
    return pool == Pool::reserved && is_engine_behind ? 0 : left_of(bytes_max_[pool], bytes_[pool]);
  }
  /// The limit that an operator can raise for it.
  Limit limit(Pool pool) const { return limit_[pool]; }
  /// Whether a connection may keep buffers that it does not use now. They count in Pool::requests.
  bool allows_spare_buffers() const { return bytes_[Pool::requests] < bytes_max_[Pool::requests] / 16; }
  /// Whether clients wait or are refused because of what others hold.
  bool is_needed(Pool pool) const {
    return !waiting_[pool].empty() || (pool != Pool::reserved && bytes_[pool] > bytes_max_[pool] / 4 * 3);
  }
  /// The next connection that waits for room, in turn. It must wait again if it needs more. Null if none waits.
  Account* take_waiting(Pool pool);
  std::size_t waiting(Pool pool) const { return waiting_[pool].size(); }

  /// Counts a request while the replica has it. False if the replica has too many.
  [[nodiscard]] bool submit(std::uint64_t bytes);
  void on_answered(std::uint64_t bytes);
  /// The replica has so many requests or changes that connections which send much must wait.
  bool is_replica_behind() const { return is_engine_behind || submitted_bytes_ > 2 * bytes_max_[Pool::reserved]; }
  /// Whether the log, which has `bytes` of large requests, can take another. A small write waits for all entries before
  /// it, so only a few large ones are there at a time.
  bool has_room_in_log(std::uint64_t bytes) const { return bytes <= bytes_max_[Pool::reserved] / 12; }
  /// Whether a request of this size needs a reservation.
  bool is_large_request(std::uint64_t bytes) const { return bytes > limits_.stream_window_bytes; }
  /// Kept by the gateway: see MemberFacts::is_engine_behind(). Large requests then find no room.
  bool is_engine_behind = false;
  /// Kept by the connections: the part of each pool that is in the queues of their sockets.
  PerPool<std::uint64_t> in_sockets;
  std::uint64_t socket_bytes() const { return in_sockets[Pool::answers] + in_sockets[Pool::connections]; }

 private:
  friend class Account;
  friend class QueuedBytes;

  const Limits& limits_;
  port::Logger* log_ = nullptr;
  PerPool<std::uint64_t> bytes_;
  PerPool<std::uint64_t> bytes_max_;
  PerPool<Limit> limit_;
  PerPool<std::list<Account*>> waiting_;
  std::uint64_t submitted_bytes_ = 0;
  std::uint64_t streams_ = 0;
  /// How often each shared part is queued, by its address and size. It is only searched, so its order decides nothing.
  absl::btree_map<std::pair<const char*, std::size_t>, std::uint64_t> shared_;
};

/// What one connection holds of the budget. Shared bytes count in full here, and once in the budget.
class Account {
 public:
  /// `budget` and the text of `client` outlive this.
  Account(MemoryBudget& budget, std::uint64_t connection, std::string_view client)
      : budget_(budget), connection_(connection), client_(client) {}
  /// Gives back all that it holds. Requires: its QueuedBytes are destroyed.
  ~Account();
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;

  const MemoryBudget& budget() const { return budget_; }
  std::uint64_t connection() const { return connection_; }
  std::string_view client() const { return client_; }
  void report(Limit limit, std::string_view cause) { budget_.report(limit, client_, cause); }

  std::uint64_t bytes(Pool pool) const { return bytes_[pool]; }
  void add(Pool pool, std::uint64_t bytes) { set(pool, bytes_[pool] + bytes); }
  void remove(Pool pool, std::uint64_t bytes) { set(pool, bytes_[pool] - bytes); }
  void set(Pool pool, std::uint64_t bytes) { budget_.bytes_[pool] += bytes - std::exchange(bytes_[pool], bytes); }

  /// Whether this connection may take more of the pool now.
  bool has_room(Pool pool) const;
  /// Small calls have a reserve, whatever the others do.
  bool has_room_for_small_call() const {
    return has_room(Pool::requests) || bytes_[Pool::requests] <= 64 * open_call_bytes;
  }
  /// Asks for a call of ClientConnection::use_room() once the pool has room.
  void wait_for(Pool pool);
  bool waits_for(Pool pool) const { return waits_[pool]; }

  /// Streaming calls may stay for long, so they are counted apart. Returns the limit that refuses this one, or null.
  [[nodiscard]] Limit open_stream();
  void close_stream();

  ClientLabel label;      ///< Kept by the call table.
  bool is_local = false;  ///< Its client runs on this machine, and is never sent away.

 private:
  friend class MemoryBudget;
  friend class QueuedBytes;

  MemoryBudget& budget_;
  const std::uint64_t connection_;
  const std::string_view client_;
  PerPool<std::uint64_t> bytes_;
  PerPool<bool> waits_;
  PerPool<std::list<Account*>::iterator> places_;  ///< Valid where it waits.
  std::uint64_t streams_ = 0;
};

/// A part of an answer. It counts in Pool::answers as long as it exists.
class QueuedBytes {
 public:
  QueuedBytes() = default;
  /// Without an account it is not counted.
  QueuedBytes(Bytes bytes, Account* account);
  QueuedBytes(QueuedBytes&& other) noexcept
      : bytes_(std::move(other.bytes_)),
        account_(std::exchange(other.account_, nullptr)),
        is_shared_(other.is_shared_) {}
  QueuedBytes& operator=(QueuedBytes other) noexcept {
    std::swap(bytes_, other.bytes_);
    std::swap(account_, other.account_);
    std::swap(is_shared_, other.is_shared_);
    return *this;
  }
  ~QueuedBytes() {
    if (account_ != nullptr) release();
  }

  const Bytes& bytes() const { return bytes_; }
  BytesView view() const { return bytes_.view(); }
  std::size_t size() const { return bytes_.size(); }

 private:
  void release();

  Bytes bytes_;
  Account* account_ = nullptr;
  bool is_shared_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_MEMORY_BUDGET_H_
