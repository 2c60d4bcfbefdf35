// The memory that a member holds for its clients, by connection, and the gateway's rules for who may take more
// (docs/internals/backpressure.md). One rule shares a pool: a connection may take more while it holds less than is
// left. So a few busy connections leave room for all others. Other code reports bytes here, and obeys the answers.
#ifndef METASTORE_API_CALLS_MEMORY_BUDGET_H_
#define METASTORE_API_CALLS_MEMORY_BUDGET_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "api/accounting/labels.h"
#include "core/base/bytes.h"
#include "core/base/memory.h"
#include "core/base/tagged.h"
#include "core/base/wait_queue.h"
#include "core/host/port/executors.h"

namespace metastore::api {

enum class Pool : std::uint8_t {
  connections,  ///< With their streaming calls. Without room, new ones are refused.
  requests,     ///< Open calls, the bytes received for them, and reservations.
  answers,      ///< Until the client's system has acknowledged them.
};
inline constexpr std::array<Pool, 3> all_pools = {Pool::connections, Pool::requests, Pool::answers};
/// The pools whose bytes are on their way between a client and the replica.
inline constexpr std::array<Pool, 2> transit_pools = {Pool::requests, Pool::answers};

inline Use use_of(Pool pool) {
  return pool == Pool::connections ? Use::connections : pool == Pool::answers ? Use::answers : Use::requests;
}

/// The memory of an open call without its messages, and with the strings of its headers.
inline constexpr std::uint64_t open_call_bytes = 2'048;
/// One HTTP/2 frame. A connection that holds no more is light: it is never full, and delays no other.
inline constexpr std::uint64_t light_bytes = 16'384;

/// A connection that sends no more than this at once never waits to be read.
inline constexpr std::uint64_t light_read_bytes = 4'096;

template <typename T>
class PerPool {
 public:
  T& operator[](Pool pool) { return values_[static_cast<std::size_t>(pool)]; }
  const T& operator[](Pool pool) const { return values_[static_cast<std::size_t>(pool)]; }

 private:
  std::array<T, all_pools.size()> values_{};
};

/// How often each shared part is queued, by its address and size. It is only searched, so its order decides nothing.
class SharedParts {
 public:
  /// Returns whether it is the first holder.
  bool add(BytesView part) { return ++holders_[{part.data(), part.size()}] == 1; }
  /// Returns whether it was the last one.
  bool remove(BytesView part);

 private:
  absl::btree_map<std::pair<const char*, std::size_t>, std::uint64_t> holders_;
};

struct Recount;

class MemoryBudget {
 public:
  /// `limits` outlives this.
  explicit MemoryBudget(const Limits& limits) : limits_(limits) { follow({Memory(limits)}); }
  /// Takes the sizes of the pools from what the rest of the member leaves.
  void follow(const port::Capacity& capacity);

  void log_to(port::Logger& log) { log_ = &log; }
  void log(LogLine line) const;
  /// Logs that `limit` has refused or ended something of this client.
  void report(Limit limit, std::string_view client, std::string_view cause) const;

  const PoolLevel& level(Pool pool) const { return pools_[pool].level; }
  std::uint64_t bytes(Pool pool) const { return level(pool).held; }
  /// The limit that an operator can raise for it.
  Limit limit(Pool pool) const { return pools_[pool].limit; }
  /// Whether the replica must be told what the pool holds. Both sides must agree on whether it is short or full.
  bool is_report_due(Pool pool) const;
  void on_reported(Pool pool) { pools_[pool].reported_bytes = bytes(pool); }
  /// The most that one write takes, and that a socket may hold before the next one. `pace_bytes`: see SocketQueues.
  std::uint64_t write_bytes_max(std::uint64_t pace_bytes) const;
  /// Whether a call or an event waits for room in the pool, or was just refused for lack of it.
  bool is_needed(Pool pool) const;
  /// The same, or one waits because its own connection has its share of the pool.
  bool has_waiter(Pool pool) const;
  /// Whether the pool is so far beyond its size that it threatens the memory limit.
  bool overflows(Pool pool) const { return bytes(pool) > pools_[pool].overflow_bytes; }
  /// The part of the clients' connections that must go, because the store needs their memory.
  std::uint64_t excess_percent() const { return excess_percent_; }
  /// Whether a connection may keep buffers that it does not use now. They count in Pool::requests.
  bool allows_spare_buffers() const { return bytes(Pool::requests) < level(Pool::requests).portion(); }
  /// The limit that refuses a new connection beside so many clients, or null.
  Limit refusing_limit(std::uint64_t clients) const;

  /// What one connection may hold of the responses, or of reservations.
  std::uint64_t allowance(Pool pool) const;
  /// The next connection whose large request may find room. It must wait again if it finds none.
  std::optional<std::uint64_t> take_unreserved();
  void repeat_turn() { unreserved_.repeat_turn(); }
  /// A full connection that has room again.
  std::optional<std::uint64_t> relieved() const;

  /// Whether a request of this size needs a reservation.
  bool is_large_request(std::uint64_t bytes) const { return bytes > limits_.stream_window_bytes; }
  /// Counts a request from when the replica gets it until the replica has executed it.
  void on_submitted(std::uint64_t bytes);
  void on_executed(std::uint64_t bytes);
  bool may_submit() const { return submitted_bytes_ < level(Pool::requests).size; }
  /// The replica has so many requests or changes that connections which send much must wait.
  bool is_replica_behind() const { return is_engine_behind_ || submitted_bytes_ > submitted_bytes_max_; }
  /// Whether the log, which has `bytes` of large requests, can take another. A small write waits for all entries before
  /// it, so only a few large ones are there at a time.
  bool has_room_in_log(std::uint64_t bytes) const { return !is_engine_behind_ && bytes <= submitted_bytes_max_ / 24; }

  /// Call it after all holders.
  void check(Recount& recount) const;

  /// Kept by the gateway, for the parts that have no clock.
  Instant now;
  /// Kept by the connections: the part of the pools that is in the queues of their sockets.
  std::uint64_t socket_bytes = 0;

 private:
  friend class Account;
  friend class QueuedBytes;
  friend class Reservation;

  struct PoolState {
    PoolLevel level;
    Limit limit = nullptr;
    std::uint64_t reported_bytes = 0;  ///< As the replica has it.
    std::uint64_t overflow_bytes = 0;
  };

  std::uint64_t& held(Pool pool) { return pools_[pool].level.held; }

  const Limits& limits_;
  port::Logger* log_ = nullptr;
  PerPool<PoolState> pools_;
  PerPool<Instant> is_needed_until_;  ///< After a refusal, because its client will ask again.
  bool is_engine_behind_ = false;
  Demand demand_;
  std::uint64_t excess_percent_ = 0;
  std::uint64_t submitted_bytes_ = 0;
  std::uint64_t submitted_bytes_max_ = 0;
  std::uint64_t reserved_bytes_ = 0;
  std::uint64_t streams_ = 0;
  WaitQueue unreserved_;
  /// The connections that hold more responses than is left: their bytes and numbers.
  absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> full_;
  SharedParts shared_;  ///< Among connections.
};

/// What one connection holds of the budget. Shared bytes count once here, and once in the budget.
class Account {
 public:
  /// `budget` and the text of `client` outlive this.
  Account(MemoryBudget& budget, std::uint64_t connection, std::string_view client)
      : budget_(budget), connection_(connection), client_(client) {}
  /// Gives back all that it holds. Requires: its QueuedBytes and reservations are destroyed.
  ~Account();
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;

  const MemoryBudget& budget() const { return budget_; }
  std::uint64_t connection() const { return connection_; }
  std::string_view client() const { return client_; }
  void report(Limit limit, std::string_view cause) const { budget_.report(limit, client_, cause); }
  /// A call is refused for lack of room in the pool. It counts like one that waits.
  void on_refused(Pool pool);

  std::uint64_t bytes(Pool pool) const { return bytes_[pool]; }
  /// A part of Pool::requests.
  std::uint64_t reserved_bytes() const { return reserved_bytes_; }
  void add(Pool pool, std::uint64_t bytes) { set(pool, bytes_[pool] + bytes); }
  void remove(Pool pool, std::uint64_t bytes) { set(pool, left_of(bytes_[pool], bytes)); }
  /// Replaces one part of its bytes. The caller keeps the size of that part in `counted`.
  void replace(Pool pool, std::uint64_t& counted, std::uint64_t bytes) {
    set(pool, left_of(bytes_[pool] + bytes, std::exchange(counted, bytes)));
  }

  /// Whether so many bytes must stay unread until the replica has caught up. `waits_for_window`: its responses wait for
  /// a WINDOW_UPDATE, which can only be read after these bytes.
  bool must_wait_to_be_read(std::uint64_t bytes, bool waits_for_window) const;
  /// How much may be read at once.
  std::uint64_t read_bytes_max() const;
  bool has_room_for_small_call() const;
  /// Whether a large request may arrive now.
  bool may_reserve() const;
  /// Whether the first window of a large request may stay, until the request has a reservation.
  bool may_wait() const;
  /// Asks for a call of ClientConnection::use_room() once a large request may find room.
  void wait_for_reservation() { budget_.unreserved_.add(connection_); }

  /// Whether it holds less of the responses than is left.
  bool has_room_for_answers() const;
  /// Whether the replica must produce nothing more for this connection. `is_link_busy`: it has bytes that wait only for
  /// the link. The budget notes a lack of room, for relieved().
  bool update_fullness(bool is_link_busy);
  /// Whether it is full for lack of room, or has a large request that waits for room.
  bool waits_for(Pool pool) const {
    return pool == Pool::answers ? full_at_bytes_ > 0 : budget_.unreserved_.contains(connection_);
  }

  /// Streaming calls may stay for long, so they are counted apart. Returns the limit that refuses this one, or null.
  [[nodiscard]] Limit open_stream();
  void close_stream();

  /// Call it after its holders. `bytes`: what its connection holds besides queued parts, reservations and streams.
  void check(Recount& recount, PerPool<std::uint64_t> bytes) const;

  ClientLabel label;           ///< Kept by the call table.
  std::uint64_t log_turn = 0;  ///< Kept by the LogQueue.
  bool is_local = false;       ///< Its client runs on this machine, and is never sent away.

 private:
  friend class QueuedBytes;
  friend class Reservation;

  void set(Pool pool, std::uint64_t bytes) {
    replace_part(budget_.held(pool), std::exchange(bytes_[pool], bytes), bytes);
  }

  MemoryBudget& budget_;
  const std::uint64_t connection_;
  const std::string_view client_;
  PerPool<std::uint64_t> bytes_;
  SharedParts shared_;  ///< Among its streams.
  std::uint64_t reserved_bytes_ = 0;
  std::uint64_t full_at_bytes_ = 0;  ///< Its entry among the full connections. 0: it has none.
  std::uint64_t streams_ = 0;
};

/// The whole size of a large request. It counts in Pool::requests as long as it exists.
class Reservation {
 public:
  Reservation() = default;
  /// `account` outlives this.
  Reservation(Account& account, std::uint64_t bytes) : account_(&account), bytes_(bytes) { count(0, bytes); }
  Reservation(Reservation&& other) noexcept : account_(other.account_), bytes_(std::exchange(other.bytes_, 0)) {}
  Reservation& operator=(Reservation other) noexcept {
    std::swap(account_, other.account_);
    std::swap(bytes_, other.bytes_);
    return *this;
  }
  ~Reservation() {
    if (bytes_ > 0) count(bytes_, 0);
  }

  std::uint64_t bytes() const { return bytes_; }
  void check(Recount& recount) const;

 private:
  void count(std::uint64_t former, std::uint64_t bytes);

  Account* account_ = nullptr;
  std::uint64_t bytes_ = 0;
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
  void check(Recount& recount) const;

 private:
  void release();

  Bytes bytes_;
  Account* account_ = nullptr;
  bool is_shared_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_MEMORY_BUDGET_H_
