// Tells connections when their sockets are ready. They are in one level-triggered epoll set, for which Asio waits.
// Waiting for each socket by Asio would cost one epoll_ctl for each read.
// Source: epoll(7), and start_op() in Asio's epoll_reactor.ipp.
#ifndef METASTORE_NET_POLLER_ASIO_H_
#define METASTORE_NET_POLLER_ASIO_H_

#include <sys/epoll.h>

#include <array>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cstdint>
#include <span>

namespace metastore::net {

class LoopAsio;

class Poller {
 public:
  class User {
   public:
    virtual ~User() = default;
    /// An error or a hang-up counts as all events that the user waits for.
    virtual void on_ready(std::uint32_t events) = 0;

   private:
    friend class Poller;
    std::uint32_t awaited_ = 0;
  };

  explicit Poller(LoopAsio& loop);

  /// `events`: EPOLLIN, EPOLLOUT or both. They must be set to 0 before the socket is closed or the user is destroyed.
  /// Returns false if the kernel has no room for the socket.
  [[nodiscard]] bool await(int socket, User& user, std::uint32_t events);

 private:
  void wait();
  void report();

  LoopAsio& loop_;
  boost::asio::posix::stream_descriptor set_;
  /// If more sockets are ready, the kernel reports them in turn.
  std::array<epoll_event, 128> events_;
  std::span<epoll_event> unreported_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_POLLER_ASIO_H_
