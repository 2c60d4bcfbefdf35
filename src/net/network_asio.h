// TCP and unix sockets for a real member. A connection reads only while its user allows it, into the loop's shared
// buffer. It has at most one write under way. When accepting fails because the machine is out of descriptors or memory,
// the listener pauses and tries again. Waiting connections are then accepted once there is room.
#ifndef METASTORE_NET_NETWORK_ASIO_H_
#define METASTORE_NET_NETWORK_ASIO_H_

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/host/port/network.h"
#include "net/loop_asio.h"
#include "net/names_asio.h"

namespace metastore::net {

/// "127.0.0.1:2380" or "[::1]:2380".
std::string describe(const boost::asio::ip::tcp::endpoint& endpoint);

using AnyStream = boost::asio::generic::stream_protocol;
/// Requires: it is not of a unix socket.
boost::asio::ip::tcp::endpoint as_tcp(const AnyStream::endpoint& endpoint);

struct SocketOptions {
  bool reuses_port = false;   ///< SO_REUSEPORT: other processes may listen on the same port.
  std::string local_address;  ///< Connections to addresses of its family start there. Empty: the system chooses.
};

class NetworkAsio final : public port::Network {
 public:
  /// `name_servers`: "127.0.0.1:5300" instead of those of /etc/resolv.conf, for tests.
  explicit NetworkAsio(LoopAsio& loop, std::string name_servers = {}, SocketOptions options = {})
      : loop_(loop), names_(loop, std::move(name_servers)), options_(std::move(options)) {}
  /// "localhost" listens on 127.0.0.1 and, if the machine has IPv6, on ::1, on the same port. "0.0.0.0" and "::" both
  /// listen on all addresses of both families. A unix socket replaces one that a killed process has left, but no other
  /// file.
  Result<std::unique_ptr<port::Listener>, port::NetworkError> listen(std::string_view host, int port,
                                                                     port::Acceptor& acceptor) override;
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view host, int port, port::Connector& connector) override;
  std::optional<std::vector<std::string>> addresses_of(const std::string& host) override {
    return names_.addresses_of(host);
  }

 private:
  LoopAsio& loop_;
  NamesAsio names_;
  const SocketOptions options_;
};

class ListenerAsio final : public port::Listener {
 public:
  class Socket;

  ListenerAsio(std::vector<std::shared_ptr<Socket>> sockets, int port);
  ~ListenerAsio() override;
  void accept() override;
  /// The port it listens on, also if the system chose it.
  int port() const { return port_; }

 private:
  std::vector<std::shared_ptr<Socket>> sockets_;
  int port_;
};

class ConnectionAsio final : public port::Connection {
 public:
  /// A member dials only its peers, so the I/O threads serve dialed connections first.
  ConnectionAsio(LoopAsio& loop, AnyStream::socket socket, bool is_dialed = false);
  ~ConnectionAsio() override;
  void set_user(port::ConnectionUser& user) override;
  void write(Rope bytes) override;
  bool lend(port::Borrower& borrower, Rope& bytes) override;
  void pause_reading(bool paused) override;
  void shut_down() override;
  std::uint64_t unsent_bytes() const override;
  std::uint64_t unwritten_bytes() const override;
  std::uint64_t unread_bytes() const override;
  void discard_on_close() override;
  std::string_view remote_address() const override;

 private:
  class Stream;
  std::shared_ptr<Stream> stream_;  ///< It outlives a callback or a job during which the user destroys the connection.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_NETWORK_ASIO_H_
