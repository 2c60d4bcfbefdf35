#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/urls.h"
#include "net/io_threads_asio.h"
#include "net/network_asio.h"

namespace metastore::net {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

/// How much the system buffers beyond what is on the wire. Buffered bytes go before all that is written later, so the
/// buffer is small.
constexpr int not_sent_bytes = 262'144;

/// An idle connection sends a probe after this time, then one per interval. It is closed after the maximum number of
/// probes without an answer. Source: etcd's listeners and dialers, and Go's defaults for the last two.
constexpr int keepalive_idle_seconds = 30;
constexpr int keepalive_interval_seconds = 15;
constexpr int keepalive_questions_max = 9;
/// While data is unacknowledged the system sends no such probes, and retransmits for about 15 minutes. This limit makes
/// an unreachable machine noticed after the same time in both cases.
constexpr int unacknowledged_ms_max =
    1'000 * (keepalive_idle_seconds + keepalive_questions_max * keepalive_interval_seconds);

/// Errors are ignored: a connection that broke before it was accepted fails at its first read.
void set_options(int socket) {
  const int on = 1;
  setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  setsockopt(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &not_sent_bytes, sizeof not_sent_bytes);
  setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &keepalive_idle_seconds, sizeof keepalive_idle_seconds);
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &keepalive_interval_seconds, sizeof keepalive_interval_seconds);
  setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &keepalive_questions_max, sizeof keepalive_questions_max);
  setsockopt(socket, IPPROTO_TCP, TCP_USER_TIMEOUT, &unacknowledged_ms_max, sizeof unacknowledged_ms_max);
}

/// Returns how many bytes the socket has taken. After an error that is 0, and the caller's next attempt reports the
/// error.
std::size_t write_at_once(int socket, const Rope& bytes) {
  std::array<iovec, 256> parts;
  msghdr message{};
  message.msg_iov = parts.data();
  bytes.each_part([&](BytesView part) {
    if (message.msg_iovlen < parts.size()) parts[message.msg_iovlen++] = {const_cast<char*>(part.data()), part.size()};
  });
  const ssize_t taken = message.msg_iovlen == 1 ? ::send(socket, parts[0].iov_base, parts[0].iov_len, MSG_NOSIGNAL)
                                                : ::sendmsg(socket, &message, MSG_NOSIGNAL);
  return static_cast<std::size_t>(std::max<ssize_t>(taken, 0));
}

/// Whether a TCP connection is over, as after a reset. POLLERR is not enough, because a failed send clears it.
/// False for a unix socket, whose queue empties when its peer goes.
bool is_broken(int socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 && info.tcpi_state == TCP_CLOSE;
}

std::string address_of(const AnyStream::socket& socket) {
  error_code error;
  const AnyStream::endpoint remote = socket.remote_endpoint(error);
  if (error) return "(gone)";
  return remote.protocol().family() == AF_UNIX ? std::string(unix_socket_address) : describe(as_tcp(remote));
}

}  // namespace

tcp::endpoint as_tcp(const AnyStream::endpoint& endpoint) {
  tcp::endpoint converted;
  ASSERT(endpoint.size() <= converted.capacity());
  std::memcpy(converted.data(), endpoint.data(), endpoint.size());
  return converted;
}

std::string describe(const tcp::endpoint& endpoint) {
  boost::asio::ip::address address = endpoint.address();
  // IPv4 clients have such addresses on a socket that serves both families.
  if (address.is_v6() && address.to_v6().is_v4_mapped()) {
    address = boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  }
  return address_text(address.to_string(), endpoint.port());
}

/// The socket and its unsent bytes. Once `user_` is null, no callback is called.
class ConnectionAsio::Stream final : public std::enable_shared_from_this<Stream>,
                                     private port::Task,
                                     private Poller::User {
 public:
  Stream(LoopAsio& loop, AnyStream::socket socket, bool is_dialed)
      : loop_(loop), remote_address_(address_of(socket)), is_dialed_(is_dialed) {
    error_code ignored;  // A broken connection fails at its first read.
    socket.non_blocking(true, ignored);
    socket_ = socket.release(ignored);
    if (!is_open()) return;
    loop_.sockets().on_opened();
    if (remote_address_ != unix_socket_address) set_options(socket_);
  }

  const std::string& remote_address() const { return remote_address_; }

  /// 0 if the socket is closed or broken. Source: tcp(7), unix(7).
  std::uint64_t queue_bytes(unsigned long queue) const {
    // While nothing reads, nothing else notices a reset. The system then drops the send queue, but keeps its size.
    if (!is_open() || (queue == SIOCOUTQ && (has_ended_ || paused_) && is_broken(socket_))) return 0;
    int bytes = 0;
    return ::ioctl(socket_, queue, &bytes) == 0 ? static_cast<std::uint64_t>(bytes) : 0;
  }

  /// A job's bytes do not count, because its thread may be changing them.
  std::uint64_t unwritten_bytes() const { return unsent_.view().size(); }

  void discard_on_close() const {
    const linger none{.l_onoff = 1, .l_linger = 0};
    if (is_open()) setsockopt(socket_, SOL_SOCKET, SO_LINGER, &none, sizeof none);
  }

  void set_user(port::ConnectionUser& user) {
    user_ = &user;
    await();
  }

  void silence_and_close() {
    silence();
    const int socket = std::exchange(socket_, -1);
    // During a job the descriptor stays open, or the job could write to the next connection with its number.
    if (socket >= 0 && job_.stream == nullptr) close(socket);
  }

  void write(Rope bytes) {
    if (lend(nullptr, bytes)) return;
    writing_ = true;
    if (!is_open() || has_ended_) return;
    unsent_ = send_or_keep(socket_, bytes);
    unsent_.empty() ? loop_.run_soon(*this) : await();
  }

  bool lend(port::Borrower* borrower, Rope& bytes) {
    ASSERT(!writing_ && !ending_);
    IoThreads* const threads = loop_.io_threads();
    if (threads == nullptr || !is_open() || has_ended_ || !threads->wants(bytes.size())) return false;
    writing_ = true;
    job_.stream = shared_from_this();
    job_.socket = socket_;
    job_.borrower = borrower;
    job_.bytes = std::move(bytes);
    threads->submit(job_, job_.bytes.size(), is_dialed_);
    return true;
  }

  void pause_reading(bool paused) {
    paused_ = paused;
    await();
  }

  void shut_down() {
    ending_ = true;
    if (!writing_) end();
  }

 private:
  /// What a socket has not taken yet: `bytes` from `at` on.
  struct Unsent {
    BytesView view() const { return BytesView(bytes).substr(at); }
    bool empty() const { return at == bytes.size(); }
    std::string bytes;
    std::size_t at = 0;
  };

  /// It leaves the rope's shared parts in place, so any thread may call it.
  static Unsent send_or_keep(int socket, Rope& bytes) {
    const std::size_t taken = write_at_once(socket, bytes);
    if (taken == bytes.size()) return {};
    // A slow reader must not keep shared blocks in memory, so the unsent bytes are copied. A plain string is moved.
    const std::size_t dropped = bytes.has_shared_parts() ? taken : 0;
    return {std::move(bytes).join(dropped), taken - dropped};
  }

  /// All that an I/O thread touches. The loop changes none of it before `done`.
  struct WriteJob final : port::Job {
    void run() override {
      Rope encoded = borrower != nullptr ? borrower->encode(bytes) : Rope();
      unsent = send_or_keep(socket, borrower != nullptr ? encoded : bytes);
    }
    void done() override { std::exchange(stream, nullptr)->on_job_done(); }

    std::shared_ptr<Stream> stream;  ///< Null between jobs.
    int socket = -1;
    port::Borrower* borrower = nullptr;
    Rope bytes;
    Unsent unsent;
  };

  void on_job_done() {
    // An assignment would keep the string's buffer.
    std::exchange(job_.bytes, {});
    if (job_.borrower != nullptr) std::exchange(job_.borrower, nullptr)->on_returned();
    if (!is_open()) return close(job_.socket);
    unsent_ = std::exchange(job_.unsent, {});
    const bool has_input = std::exchange(is_input_held_, false);
    await();
    // Reading comes before the next write, or a series of loans would starve it.
    if (has_input && is_reading()) read();
    if (unsent_.empty()) on_written();
  }

  /// Leaves the input in the socket until the borrower returns. Often the job has run already.
  void hold_input() {
    is_input_held_ = true;
    loop_.io_threads()->collect();
    if (is_open()) await();
  }

  void silence() {
    user_ = nullptr;
    loop_.cancel(*this);
    ASSERT(loop_.poller().await(socket_, *this, 0));
  }

  void close(int socket) {
    ::close(socket);
    loop_.sockets().on_closed();
  }

  bool is_open() const { return socket_ >= 0; }
  bool is_reading() const { return !paused_ && !is_input_held_ && user_ != nullptr; }

  void await() {
    const std::uint32_t events = (is_reading() ? EPOLLIN : 0U) | (unsent_.empty() ? 0U : EPOLLOUT);
    if (is_open() ? loop_.poller().await(socket_, *this, events) : events == 0) return;
    has_failed_ = true;
    loop_.run_soon(*this);
  }

  void run() override { has_failed_ ? on_ended() : on_written(); }

  void on_ready(std::uint32_t events) override {
    const auto alive = shared_from_this();
    if (job_.borrower != nullptr) return hold_input();
    if ((events & EPOLLIN) != 0) read();
    if ((events & EPOLLOUT) != 0 && is_open() && !has_ended_) write_rest();
  }

  void read() {
    // Idle connections hold no buffer, and busy ones share a large one.
    const std::span<char> buffer = loop_.read_buffer();
    std::size_t room = buffer.size();
    do {
      const ssize_t size = ::recv(socket_, buffer.data(), room, 0);
      if (size < 0 && errno == EAGAIN) return;
      if (size <= 0) return size == 0 && job_.stream == nullptr ? on_input_ended() : on_ended();
      room -= static_cast<std::size_t>(size);
      user_->on_bytes(BytesView(buffer.data(), size));
    } while (room > 0 && is_reading() && job_.borrower == nullptr && user_->expects_more());
  }

  void write_rest() {
    const ssize_t taken = ::send(socket_, unsent_.view().data(), unsent_.view().size(), MSG_NOSIGNAL);
    if (taken < 0 && errno == EAGAIN) return;
    // What was written is lost if the connection broke. Reading would report that too, unless it is paused.
    if (taken < 0) return on_ended();
    unsent_.at += static_cast<std::size_t>(taken);
    if (!unsent_.empty()) return;
    std::exchange(unsent_, {});
    await();
    on_written();
  }

  void on_written() {
    writing_ = false;
    if (ending_) end();
    if (user_ != nullptr) user_->on_drained();
  }

  /// If this fails, the connection is broken, and ends by its read.
  void end() {
    if (is_open()) ::shutdown(socket_, SHUT_WR);
  }

  /// While the system has bytes to send, the socket stays open, so that its owner can count or discard them.
  void on_input_ended() {
    if (queue_bytes(SIOCOUTQ) == 0) return on_ended();
    port::ConnectionUser* const user = user_;
    has_ended_ = true;
    unsent_ = {};
    silence();
    if (user != nullptr) user->on_closed();
  }

  void on_ended() {
    port::ConnectionUser* const user = user_;
    silence_and_close();
    if (user != nullptr) user->on_closed();
  }

  LoopAsio& loop_;
  std::string remote_address_;
  const bool is_dialed_;
  int socket_;  ///< -1 once it is closed. The owner may still call, but no system call follows.
  port::ConnectionUser* user_ = nullptr;
  Unsent unsent_;
  WriteJob job_;
  bool is_input_held_ = false;
  bool writing_ = false;
  bool paused_ = false;
  bool ending_ = false;
  bool has_failed_ = false;
  bool has_ended_ = false;  ///< The other side is closed, and nothing more is read or written.
};

ConnectionAsio::ConnectionAsio(LoopAsio& loop, AnyStream::socket socket, bool is_dialed)
    : stream_(std::make_shared<Stream>(loop, std::move(socket), is_dialed)) {}
ConnectionAsio::~ConnectionAsio() { stream_->silence_and_close(); }
void ConnectionAsio::set_user(port::ConnectionUser& user) { stream_->set_user(user); }
void ConnectionAsio::write(Rope bytes) { stream_->write(std::move(bytes)); }
bool ConnectionAsio::lend(port::Borrower& borrower, Rope& bytes) { return stream_->lend(&borrower, bytes); }
void ConnectionAsio::pause_reading(bool paused) { stream_->pause_reading(paused); }
void ConnectionAsio::shut_down() { stream_->shut_down(); }
std::uint64_t ConnectionAsio::unsent_bytes() const { return stream_->queue_bytes(SIOCOUTQ); }
std::uint64_t ConnectionAsio::unwritten_bytes() const { return stream_->unwritten_bytes(); }
std::uint64_t ConnectionAsio::unread_bytes() const { return stream_->queue_bytes(SIOCINQ); }
void ConnectionAsio::discard_on_close() { stream_->discard_on_close(); }
std::string_view ConnectionAsio::remote_address() const { return stream_->remote_address(); }

}  // namespace metastore::net
