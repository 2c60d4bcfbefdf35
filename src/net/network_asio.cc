#include "net/network_asio.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/base/urls.h"

namespace metastore::net {

using boost::asio::ip::address;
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

/// The next address is tried after this time, in parallel. Source: RFC 8305, section 8 (Connection Attempt Delay).
constexpr std::chrono::milliseconds next_address_delay{250};
/// An IPv4 address waits this long for an IPv6 address. Source: the same section (Resolution Delay).
constexpr std::chrono::milliseconds ipv6_delay{50};

/// One connection attempt. The addresses race, as RFC 8305 describes: each starts a little after the last one, or as
/// soon as that one has failed, and the first connection is taken. `connector_` is null once the attempt has ended.
class Connecting : public std::enable_shared_from_this<Connecting> {
 public:
  Connecting(LoopAsio& loop, std::shared_ptr<NameLookup> lookup, int port, std::string local_address,
             port::Connector& connector)
      : loop_(loop),
        lookup_(std::move(lookup)),
        port_(static_cast<unsigned short>(port)),
        local_address_(std::move(local_address)),
        pause_(loop.context()),
        connector_(&connector) {}

  void start() {
    follow_lookup();
    go_on_after({});
  }

  void give_up() {
    connector_ = nullptr;
    pause_.cancel();
    for (const auto& [endpoint, socket] : open_) {
      error_code ignored;  // The attempt has ended; no error matters.
      socket->close(ignored);
    }
    open_.clear();
  }

  std::string waits_for() const {
    std::string endpoints;
    for (const auto& [endpoint, socket] : open_) endpoints += (endpoints.empty() ? "" : ", ") + describe(endpoint);
    return endpoints.empty() ? "the name servers for " + lookup_->name() : endpoints;
  }

 private:
  void follow_lookup() {
    if (lookup_->has_ended()) return;
    lookup_->on_change([self = shared_from_this()] {
      if (self->connector_ == nullptr) return;
      self->follow_lookup();
      if (self->tried_.empty() || !self->is_pausing_) self->go_on();
    });
  }

  void go_on_after(std::chrono::milliseconds delay) {
    is_pausing_ = true;
    pause_.expires_after(delay);
    pause_.async_wait([self = shared_from_this()](const error_code& error) {
      if (error || self->connector_ == nullptr) return;
      self->is_pausing_ = false;
      self->go_on();
    });
  }

  void go_on() {
    const address* next = next_address();
    if (next == nullptr) {
      // If one family's query is never answered, the failure of the other family's addresses is still reported soon.
      const bool is_last = lookup_->has_ended() || (!tried_.empty() && !is_pausing_);
      if (is_last && open_.empty()) fail();
      return;
    }
    const bool may_wait = tried_.empty() && next->is_v4() && !lookup_->has_ended();
    if (may_wait && !std::exchange(has_waited_for_ipv6_, true)) return go_on_after(ipv6_delay);
    try_address(*next);
    go_on_after(next_address_delay);
  }

  /// Alternates between the families, since usually a whole family is unreachable.
  const address* next_address() const {
    const address* next = nullptr;
    for (const address& known : lookup_->addresses()) {
      if (std::ranges::contains(tried_, known)) continue;
      if (tried_.empty() || known.is_v6() != tried_.back().is_v6()) return &known;
      if (next == nullptr) next = &known;
    }
    return next;
  }

  void try_address(const address& address) {
    tried_.push_back(address);
    const tcp::endpoint endpoint(address, port_);
    const auto socket = std::make_shared<tcp::socket>(loop_.context());
    open_.emplace(endpoint, socket);
    const auto answer = [self = shared_from_this(), endpoint](const error_code& error) {
      if (self->connector_ != nullptr) self->on_answer(endpoint, error);
    };
    const error_code error = bind_locally(*socket, endpoint);
    if (error) return boost::asio::post(loop_.context(), [answer, error] { answer(error); });
    socket->async_connect(endpoint, answer);
  }

  error_code bind_locally(tcp::socket& socket, const tcp::endpoint& remote) const {
    error_code error;
    if (local_address_.empty()) return error;
    const tcp::endpoint local(boost::asio::ip::make_address(local_address_, error), 0);
    if (error || local.protocol() != remote.protocol()) return error;
    socket.open(local.protocol(), error);
    if (!error) socket.bind(local, error);
    return error;
  }

  void on_answer(const tcp::endpoint& endpoint, const error_code& error) {
    const std::shared_ptr<tcp::socket> socket = std::move(open_.extract(endpoint).mapped());
    if (!error) {
      port::Connector* connector = connector_;
      give_up();
      return connector->on_connected(std::make_unique<ConnectionAsio>(loop_, std::move(*socket), true));
    }
    // One refusal is enough. The machine may have only one family, so the other one's errors do not count.
    if (error == boost::asio::error::connection_refused) was_refused_ = true;
    errors_ += (errors_.empty() ? "" : ", ") + describe(endpoint) + ": " + error.message();
    go_on();
  }

  void fail() {
    const auto kind = was_refused_ ? port::ConnectError::Kind::refused : port::ConnectError::Kind::unreachable;
    std::exchange(connector_, nullptr)->on_connect_failed({kind, tried_.empty() ? lookup_->error() : errors_});
  }

  LoopAsio& loop_;
  const std::shared_ptr<NameLookup> lookup_;
  const unsigned short port_;
  const std::string local_address_;
  boost::asio::steady_timer pause_;
  bool is_pausing_ = false;
  bool has_waited_for_ipv6_ = false;
  std::vector<address> tried_;
  std::map<tcp::endpoint, std::shared_ptr<tcp::socket>> open_;  ///< Attempts without a result yet.
  port::Connector* connector_;
  bool was_refused_ = false;
  std::string errors_;
};

class ConnectAttemptAsio final : public port::ConnectAttempt {
 public:
  explicit ConnectAttemptAsio(std::shared_ptr<Connecting> connecting) : connecting_(std::move(connecting)) {}
  ~ConnectAttemptAsio() override { connecting_->give_up(); }
  std::string waits_for() const override { return connecting_->waits_for(); }

 private:
  std::shared_ptr<Connecting> connecting_;
};

class UnixAttempt final : public port::ConnectAttempt {
 public:
  UnixAttempt(LoopAsio& loop, std::string path, port::Connector& connector)
      : path_(std::move(path)), socket_(std::make_shared<AnyStream::socket>(loop.context())) {
    const auto answer = [this, &loop, &connector, alive = std::weak_ptr(socket_)](const error_code& error) {
      if (alive.expired()) return;
      if (!error) return connector.on_connected(std::make_unique<ConnectionAsio>(loop, std::move(*socket_), true));
      using Kind = port::ConnectError::Kind;
      const bool is_gone =
          error == boost::asio::error::connection_refused || error == boost::system::errc::no_such_file_or_directory;
      connector.on_connect_failed({is_gone ? Kind::refused : Kind::unreachable, path_ + ": " + error.message()});
    };
    socket_->async_connect(boost::asio::local::stream_protocol::endpoint(path_), answer);
  }
  std::string waits_for() const override { return path_; }

 private:
  const std::string path_;
  const std::shared_ptr<AnyStream::socket> socket_;
};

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
      if (!error && self->loop_.sockets().make_room() && self->acceptor_ != nullptr)
        self->acceptor_->on_accepted(std::make_unique<ConnectionAsio>(self->loop_, std::move(socket)));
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
    addresses = {unmapped(boost::asio::ip::make_address(std::string(host), error))};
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

std::unique_ptr<port::ConnectAttempt> NetworkAsio::connect(std::string_view host, int port,
                                                           port::Connector& connector) {
  if (port == unix_socket_port) return std::make_unique<UnixAttempt>(loop_, std::string(host), connector);
  auto connecting =
      std::make_shared<Connecting>(loop_, names_.look_up(std::string(host)), port, options_.local_address, connector);
  connecting->start();
  return std::make_unique<ConnectAttemptAsio>(std::move(connecting));
}

}  // namespace metastore::net
