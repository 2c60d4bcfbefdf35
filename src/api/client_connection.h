// One client connection: its first bytes show whether it uses HTTP/2 or HTTP/1.1, and that protocol reads the rest.
// It reads when the gateway allows it, writes at most once a turn, and closes clients that are silent. It
// knows nothing of requests.
#ifndef METASTORE_API_CLIENT_CONNECTION_H_
#define METASTORE_API_CLIENT_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/calls/memory_budget.h"
#include "api/calls/progress.h"
#include "api/calls/session_options.h"
#include "api/http1_exchanges.h"
#include "api/http2/http2_calls.h"
#include "api/socket_queues.h"
#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/host/port/loop.h"
#include "core/host/port/network.h"

namespace metastore::api {

class Gateway;

/// Processed in one turn of the loop, from connections that send much at once.
inline constexpr std::uint64_t turn_read_bytes = 65'536;

/// Bytes that have arrived and wait for their share of a turn.
class UnreadBytes {
 public:
  void append(BytesView bytes);
  void clear();
  bool empty() const { return bytes_.empty(); }
  std::size_t size() const { return bytes_.size() - at_; }
  /// All that came since it was last empty.
  std::size_t appended_bytes() const { return appended_bytes_; }
  std::size_t held_bytes() const { return bytes_.capacity() - std::string().capacity(); }
  /// Frees all memory but that of the unread bytes, which it copies.
  void shrink();
  /// The first bytes, `size` at most. They are valid until the next call of another function.
  BytesView front(std::uint64_t size) const { return BytesView(bytes_).substr(at_, size); }
  void remove(std::size_t size);

 private:
  std::string bytes_;
  std::size_t at_ = 0;
  std::size_t appended_bytes_ = 0;
};

/// Its fields are the state of the socket, of the protocol and of three timeouts, which end in the same drop().
class ClientConnection final : private port::ConnectionUser, private port::Task {
 public:
  ClientConnection(Gateway& gateway, port::Loop& loop, const SessionOptions& options, std::uint64_t number,
                   Admission admission, std::unique_ptr<port::Connection> connection);
  ~ClientConnection();
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;

  std::uint64_t number() const { return number_; }
  Admission admission() const { return admission_; }
  /// There is something to write.
  void flush_soon();
  Account& account() { return account_; }
  /// Goes on with one thing that waits for room in the pool. Returns whether that has taken room.
  bool use_room(Pool pool);
  /// Whether a large request has no reservation.
  bool waits_for_room() const;
  /// Adds itself, and its streams that have been stalled or slow since `since`.
  void add_holders(Pool pool, Instant since, Instant now, std::vector<Holder>& holders) const;
  /// Ends a stream for lack of memory. False if it no longer waits for its client.
  bool reset(StreamId stream, Limit limit);
  /// Closes the connection at once and cancels its calls.
  void drop();
  /// The same because of a limit, with a log line.
  void evict(Limit limit, std::string_view cause);

  /// Its share of a turn: requests that wait, then up to `bytes_max` of what has arrived. Returns the cost in bytes.
  std::uint64_t read_share(std::uint64_t bytes_max);
  /// Divisor for the bytes that are charged to a turn's read limit. The body of a large request is only copied. Charged
  /// in full, the request would starve beside large responses, of which a turn writes megabytes.
  std::uint64_t read_discount() const { return account_.reserved_bytes() > 0 ? 32 : 1; }
  /// Whether something waits for the next share.
  bool has_unread() const;
  /// Whether its unread bytes must stay until the socket has taken the current write.
  bool waits_for_drain() const { return is_writing_ && is_backed_up(); }
  /// Whether the last flush could send nothing of its answers, because the client's window is used up.
  bool waits_for_window() const { return waits_for_window_; }
  bool must_wait(std::uint64_t bytes) const {
    // The calls of a refused connection never reach the replica.
    return admission_ != Admission::refused && account_.must_wait_to_be_read(bytes, waits_for_window_);
  }
  std::uint64_t unread_bytes() const { return unread_.size(); }

  /// Writes up to `bytes_max`, and returns how much that was. To be called once a turn, if anything happened.
  std::uint64_t flush(std::uint64_t bytes_max);
  /// It has much to write, so connections with little to write go first.
  bool is_bulky() const;
  /// Asks the client to make no more calls here. Those that it has sent are still served.
  void begin_shutdown();
  void end_shutdown();
  /// The member has begun or ceased to send its clients away.
  void on_send_away();
  /// The client may not know of the shutdown yet.
  bool is_announcing_shutdown() const;
  /// Nothing is owed to the client.
  bool is_idle() const;
  /// See Gateway.
  bool has_finite_calls() const;
  /// The connection has ended and all its calls are canceled: it is to be destroyed.
  bool is_gone() const { return is_gone_; }
  void check(Recount& recount) const;

  /// Kept by the gateway: where this connection is queued.
  bool waits_for_flush = false;
  bool waits_for_share = false;
  bool is_parked = false;

 private:
  /// Stands for the protocol until the first bytes show which one it is. It has the functions that both have.
  struct Opening {
    std::string bytes;

    void begin_turn(Instant) {}
    void submit_waiting() {}
    std::uint64_t requests_taken() const { return 0; }
    bool has_waiting() const { return false; }
    bool has_asked() const { return false; }
    bool write_to(Rope&, std::uint64_t) { return false; }
    std::uint64_t unsent_reply_bytes() const { return 0; }
    std::uint64_t held_bytes() const { return 0; }
    std::uint64_t buffered_bytes() const { return 0; }
    bool is_link_busy() const { return false; }
    bool use_room(Instant) { return false; }
    bool waits_for_room() const { return false; }
    bool is_backed_up(bool) const { return false; }
    std::optional<Instant> unfinished_since() const { return std::nullopt; }
    bool send_ping() { return false; }
    void end_shutdown() {}
    bool is_announcing_shutdown() const { return false; }
    bool is_finished() const { return false; }
    bool is_idle() const { return true; }
    bool has_finite_calls() const { return false; }
    void close() {}
    void check(Recount&) const {}
  };

  struct Flush final : port::Task {
    explicit Flush(ClientConnection& of) : connection(of) {}
    void run() override { connection.flush_soon(); }
    ClientConnection& connection;
  };

  struct Measure final : port::Task {
    explicit Measure(ClientConnection& of) : connection(of) {}
    void run() override { connection.measure_queues(); }
    ClientConnection& connection;
  };

  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;
  /// The earliest timeout: of closing, of a slow client or of a silent one.
  void run() override;

  void receive(BytesView bytes, Instant now);
  void begin_protocol(std::string bytes);
  void begin_closing();
  std::uint64_t write_bytes_max() const { return account_.budget().write_bytes_max(queues_.pace_bytes()); }
  void measure_queues();
  void end_write_if_room();
  bool is_backed_up() const;
  void update_reading();
  /// Tells the budget what this connection holds, and notes whether the client makes progress.
  void update_account(Instant now);
  /// The client has taken `bytes` of its responses.
  void update_taking(std::uint64_t bytes, Instant now);
  void update_fullness();
  /// When a request has been unfinished for too long, as far as is known now.
  Instant too_slow_at() const;
  /// When a silent client is pinged, or has not answered the ping in time.
  Instant silent_at() const;
  /// When a client that waits for withheld settings gets them.
  Instant dismissed_at() const;
  void set_timer();

  Gateway& gateway_;
  port::Loop& loop_;
  const SessionOptions& options_;
  const std::uint64_t number_;
  const Admission admission_;
  std::unique_ptr<port::Connection> connection_;
  const std::uint64_t fixed_bytes_;  ///< The memory of the connection itself.
  Flush flush_{*this};
  Measure measure_{*this};
  Account account_;
  SocketQueues queues_;
  Variant<Opening, Http2Calls, Http1Exchanges> protocol_;
  UnreadBytes unread_;
  std::uint64_t written_bytes_ = 0;   ///< Those that the socket has not taken.
  std::uint64_t copied_bytes_ = 0;    ///< Those and the buffered ones, as the account has them.
  std::uint64_t received_bytes_ = 0;  ///< Of requests without their reservations, as the account has them.
  bool is_full_ = false;              ///< As the replica was told.
  Instant heard_at_;
  const Instant opened_at_ = heard_at_;
  std::optional<Instant> pinged_at_;
  Instant parked_until_;   ///< The last time at which the connection was found parked.
  Instant delayed_until_;  ///< The last time at which this member read more slowly than the client sent.
  Progress taking_;        ///< Of the responses that wait for the link.
  bool has_replies_in_socket_ = false;
  bool waits_for_window_ = false;
  bool is_writing_ = false;  ///< Until the socket has taken the write, and its queue is short enough for the next.
  bool is_reading_paused_ = false;
  bool is_closing_ = false;       ///< Our side is shut down. The connection stays while its socket has bytes to send.
  bool has_client_left_ = false;  ///< Its side is shut down too.
  bool is_gone_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CLIENT_CONNECTION_H_
