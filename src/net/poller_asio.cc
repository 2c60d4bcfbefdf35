#include "net/poller_asio.h"

#include <algorithm>
#include <cerrno>

#include "core/base/assert.h"
#include "net/loop_asio.h"

namespace metastore::net {

Poller::Poller(LoopAsio& loop) : loop_(loop), set_(loop.context(), ::epoll_create1(EPOLL_CLOEXEC)) { wait(); }

bool Poller::await(int socket, User& user, std::uint32_t events) {
  if (events == user.awaited_) return true;
  // A socket without events leaves the set, because epoll would still report its hang-up.
  const int change = events == 0 ? EPOLL_CTL_DEL : user.awaited_ == 0 ? EPOLL_CTL_ADD : EPOLL_CTL_MOD;
  epoll_event wanted{events, {.ptr = &user}};
  const bool is_changed = ::epoll_ctl(set_.native_handle(), change, socket, &wanted) == 0;
  if (is_changed) user.awaited_ = events;
  for (epoll_event& event : unreported_) {
    if (events == 0 && event.data.ptr == &user) event.data.ptr = nullptr;
  }
  return is_changed;
}

void Poller::wait() {
  set_.async_wait(boost::asio::posix::stream_descriptor::wait_read, [this](const boost::system::error_code& error) {
    ASSERT(!error);
    loop_.run_turn([this] { report(); });
    wait();
  });
}

void Poller::report() {
  const int count = ::epoll_wait(set_.native_handle(), events_.data(), static_cast<int>(events_.size()), 0);
  ASSERT(count >= 0 || errno == EINTR);
  for (unreported_ = std::span(events_).first(std::max(count, 0)); !unreported_.empty();) {
    const epoll_event event = unreported_.front();
    unreported_ = unreported_.subspan(1);
    if (auto* const user = static_cast<User*>(event.data.ptr))
      user->on_ready((event.events & (EPOLLERR | EPOLLHUP)) != 0 ? user->awaited_ : user->awaited_ & event.events);
  }
}

}  // namespace metastore::net
