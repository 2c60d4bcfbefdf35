// TCP connections with the queues of the member's kernel, and a link with a rate and a delay. As on Linux with
// TCP_NOTSENT_LOWAT, the kernel takes a write in parts, and its queue shrinks without notice. No packet is lost.
// Source: net/connection_asio.cc, tcp(7).
#ifndef METASTORE_SIM_CROWD_SOCKETS_H_
#define METASTORE_SIM_CROWD_SOCKETS_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "core/host/port/network.h"
#include "sim/crowd/plan.h"
#include "sim/world/world.h"

namespace metastore::sim::crowd {

/// When the member decided to send some bytes. A slow client reads them many seconds later.
struct Stamp {
  Instant earliest;  ///< The previous write, if the socket was busy since.
  Instant written;
};

/// Both ends of one connection. It outlives the member.
class Socket final : private port::Task {
 public:
  Socket(World& world, const ClientPlan& plan, port::ConnectionUser& client);
  std::unique_ptr<port::Connection> member_end();

  /// The client's side. It gets on_drained whenever bytes have left.
  void send(BytesView bytes) { add(up_, bytes, {}); }
  bool has_room() const { return !is_closed_ && up_.written - up_.sent < segment_bytes_; }
  bool has_member_read_all() const { return read_ == up_.written; }
  /// Whether the client has stopped reading, and its buffer is full.
  bool is_blocked() const { return down_.sent >= down_.window_end && !down_.waiting.empty(); }
  /// Of the bytes or the close that the client is being told.
  const Stamp& stamp() const { return stamp_; }
  /// Shows the client the bytes that are still on their way, so that it learns of resets. It gets no more after that.
  void reveal();

  std::uint64_t kernel_bytes() const { return taken_ - down_.arrived + up_.arrived - read_; }
  /// What the kernel has yet to send, although the member no longer has the socket.
  std::uint64_t orphaned_bytes() const { return is_closed_ ? taken_ - down_.sent : 0; }

 private:
  class MemberEnd;
  struct Segment {
    std::string bytes;
    Stamp stamp;
    Instant arrives = Instant::never();
  };
  /// One direction. The numbers are positions in its stream of bytes.
  struct Pipe {
    std::deque<Segment> waiting, flying;
    std::uint64_t written = 0, sent = 0, arrived = 0;
    std::uint64_t window_end = UINT64_MAX;
    Instant busy_until;
  };

  void add(Pipe& pipe, BytesView bytes, Stamp stamp);
  void wake_at(Instant at);
  void run() override;
  void transmit(Pipe& pipe);
  void serve_member();
  void close();

  World& world_;
  const ClientPlan& plan_;
  const std::string address_;
  const std::uint64_t segment_bytes_;
  port::ConnectionUser* client_;
  port::ConnectionUser* member_ = nullptr;
  Pipe down_, up_;
  std::uint64_t taken_ = 0;  ///< By the kernel, of `down_`.
  std::uint64_t read_ = 0;   ///< By the member, of `up_`.
  std::deque<std::string> unread_;
  Stamp stamp_;
  Instant written_at_;
  Instant wakes_at_ = Instant::never();
  Timer timer_;
  bool is_writing_ = false, is_paused_ = false, is_ending_ = false, discards_ = false, is_closed_ = false;
};

/// Has one listener, and dials nothing.
class CrowdNetwork final : public port::Network {
 public:
  Result<std::unique_ptr<port::Listener>, port::NetworkError> listen(std::string_view host, int port,
                                                                     port::Acceptor& acceptor) override;
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view host, int port, port::Connector& connector) override;
  bool is_accepting() const { return is_accepting_; }
  /// Requires: is_accepting().
  void accept(Socket& socket) { acceptor_->on_accepted(socket.member_end()); }

 private:
  class Listening;
  port::Acceptor* acceptor_ = nullptr;
  bool is_accepting_ = false;
};

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_SOCKETS_H_
