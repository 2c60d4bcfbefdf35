#include "net/network_asio.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <string>
#include <utility>

#include "core/base/urls.h"

namespace metastore::net {

using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

/// The listener pauses this long when the machine has no descriptor or memory left.
constexpr Duration accept_pause = Duration::milliseconds(100);

port::NetworkError cannot_listen(std::string_view host, int port, const error_code& error) {
  return {"cannot listen on " + address_text(host, port) + ": " + error.message()};
}

/// Whether the file is a socket on which no process listens.
bool is_abandoned(const boost::asio::local::stream_protocol::endpoint& endpoint) {
  struct stat status{};
  if (::lstat(endpoint.path().c_str(), &status) != 0 || !S_ISSOCK(status.st_mode)) return false;
  const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (probe < 0) return false;
  const bool is_refused =
      ::connect(probe, endpoint.data(), static_cast<socklen_t>(endpoint.size())) != 0 && errno == ECONNREFUSED;
  ::close(probe);
  return is_refused;
}

}  // namespace

/// One listening socket. `acceptor_` is null once its listener is destroyed.
class ListenerAsio::Socket : public std::enable_shared_from_this<Socket> {
 public:
  Socket(LoopAsio& loop, port::Acceptor& acceptor)
      : loop_(loop), listening_(loop.context()), pause_(loop.context()), acceptor_(&acceptor) {}

  error_code open(const tcp::endpoint& endpoint, bool reuses_port) {
    error_code error;
    listening_.open(endpoint.protocol(), error);
    if (!error) listening_.set_option(tcp::acceptor::reuse_address(true), error);
    const int on = 1;
    if (!error && reuses_port &&
        ::setsockopt(listening_.native_handle(), SOL_SOCKET, SO_REUSEPORT, &on, sizeof on) != 0) {
      error.assign(errno, boost::system::system_category());
    }
    const bool is_for_both = endpoint.address().is_unspecified();
    if (!error && endpoint.address().is_v6()) listening_.set_option(boost::asio::ip::v6_only(!is_for_both), error);
    return error ? error : listen(endpoint);
  }

  error_code open(const std::string& path) {
    const boost::asio::local::stream_protocol::endpoint endpoint(path);
    // If the file stays, listening reports it.
    if (is_abandoned(endpoint)) ::unlink(path.c_str());
    error_code error;
    listening_.open(endpoint.protocol(), error);
    if (!error) error = listen(endpoint);
    if (!error) path_ = path;
    return error;
  }

  int port() const { return as_tcp(listening_.local_endpoint()).port(); }

  void accept() {
    listening_.async_accept([self = shared_from_this()](const error_code& error, AnyStream::socket socket) {
      if (self->acceptor_ == nullptr) return;
      if (!error) self->acceptor_->on_accepted(std::make_unique<ConnectionAsio>(self->loop_, std::move(socket)));
      if (self->acceptor_ == nullptr) return;
      const bool has_failed = error && error != boost::asio::error::connection_aborted;
      self->accept_after(has_failed ? accept_pause : Duration());
    });
  }

  void close() {
    acceptor_ = nullptr;
    if (!path_.empty()) ::unlink(path_.c_str());
    error_code ignored;  // The listener is gone.
    listening_.close(ignored);
    pause_.cancel();
  }

 private:
  error_code listen(const AnyStream::endpoint& endpoint) {
    error_code error;
    listening_.bind(endpoint, error);
    if (!error) listening_.listen(boost::asio::socket_base::max_listen_connections, error);
    return error;
  }

  void accept_after(Duration rest) {
    if (rest == Duration()) return accept();
    pause_.expires_after(std::chrono::nanoseconds(rest.nanoseconds()));
    pause_.async_wait([self = shared_from_this()](const error_code&) {
      if (self->acceptor_ != nullptr) self->accept();
    });
  }

  LoopAsio& loop_;
  boost::asio::basic_socket_acceptor<AnyStream> listening_;
  std::string path_;  ///< Of a unix socket.
  boost::asio::steady_timer pause_;
  port::Acceptor* acceptor_;
};

ListenerAsio::ListenerAsio(std::vector<std::shared_ptr<Socket>> sockets, int port)
    : sockets_(std::move(sockets)), port_(port) {}

void ListenerAsio::accept() {
  for (const auto& socket : sockets_) socket->accept();
}

ListenerAsio::~ListenerAsio() {
  for (const auto& socket : sockets_) socket->close();
}

Result<std::unique_ptr<port::Listener>, port::NetworkError> NetworkAsio::listen(std::string_view host, int port,
                                                                                port::Acceptor& acceptor) {
  if (port == unix_socket_port) {
    const auto socket = std::make_shared<ListenerAsio::Socket>(loop_, acceptor);
    if (const error_code error = socket->open(std::string(host))) return cannot_listen(host, port, error);
    return std::unique_ptr<port::Listener>(std::make_unique<ListenerAsio>(std::vector{socket}, port));
  }
  std::vector<boost::asio::ip::address> addresses;
  if (host == "localhost") {
    addresses = {boost::asio::ip::address_v4::loopback(), boost::asio::ip::address_v6::loopback()};
  } else {
    error_code error;
    addresses = {boost::asio::ip::make_address(std::string(host), error)};
    if (error) return cannot_listen(host, port, error);
  }
  // Either wildcard means all addresses of both families on one socket, unless the machine has only IPv4.
  // Source: Go's net.Listen, which etcd uses.
  const bool is_wildcard = addresses.front().is_unspecified();
  if (is_wildcard) addresses = {boost::asio::ip::address_v6::any(), boost::asio::ip::address_v4::any()};

  std::vector<std::shared_ptr<ListenerAsio::Socket>> sockets;
  for (const boost::asio::ip::address& address : addresses) {
    auto socket = std::make_shared<ListenerAsio::Socket>(loop_, acceptor);
    const error_code error =
        socket->open(tcp::endpoint(address, static_cast<unsigned short>(port)), options_.reuses_port);
    const bool machine_lacks_family = error == boost::asio::error::address_family_not_supported ||
                                      error == boost::system::errc::address_not_available;
    if (machine_lacks_family && (!sockets.empty() || (is_wildcard && address.is_v6()))) continue;
    if (error) return cannot_listen(is_wildcard ? host : address.to_string(), port, error);
    port = socket->port();
    sockets.push_back(std::move(socket));
    if (is_wildcard) break;
  }
  return std::unique_ptr<port::Listener>(std::make_unique<ListenerAsio>(std::move(sockets), port));
}

}  // namespace metastore::net
