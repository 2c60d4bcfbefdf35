#include <algorithm>
#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/base/urls.h"
#include "net/network_asio.h"

namespace metastore::net {

using boost::asio::ip::address;
using boost::asio::ip::tcp;
using boost::system::error_code;

namespace {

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
      if (std::find(tried_.begin(), tried_.end(), known) != tried_.end()) continue;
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
      return connector->on_connected(std::make_unique<ConnectionAsio>(loop_, std::move(*socket)));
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
      if (!error) return connector.on_connected(std::make_unique<ConnectionAsio>(loop, std::move(*socket_)));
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

std::unique_ptr<port::ConnectAttempt> NetworkAsio::connect(std::string_view host, int port,
                                                           port::Connector& connector) {
  if (port == unix_socket_port) return std::make_unique<UnixAttempt>(loop_, std::string(host), connector);
  auto connecting =
      std::make_shared<Connecting>(loop_, names_.look_up(std::string(host)), port, options_.local_address, connector);
  connecting->start();
  return std::make_unique<ConnectAttemptAsio>(std::move(connecting));
}

}  // namespace metastore::net
