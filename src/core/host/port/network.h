// Byte streams: listen, connect, read and write. Two implementations: Asio (net/network_asio) and the simulated network
// (sim/network_sim). All calls and callbacks happen on the loop thread, except Borrower::encode. No callback runs
// within a call.
#ifndef METASTORE_CORE_HOST_PORT_NETWORK_H_
#define METASTORE_CORE_HOST_PORT_NETWORK_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/base/rope.h"
#include "core/base/time.h"

namespace metastore::port {

/// Receives the events of a Connection. on_closed is the last one.
class ConnectionUser {
 public:
  /// `bytes` is valid during the call only.
  virtual void on_bytes(BytesView bytes) = 0;
  /// Asked after on_bytes(). If more bytes are probably there already, they may be read in the same turn.
  virtual bool expects_more() const { return false; }
  /// All written bytes were handed to the operating system.
  virtual void on_drained() = 0;
  /// The other side closed the connection, or it failed.
  virtual void on_closed() = 0;

 protected:
  ~ConnectionUser() = default;
};

/// Transforms the bytes of one write away from the loop. See Connection::lend.
class Borrower {
 public:
  /// Returns what to send. It may run on another thread, so it must not copy or drop a Bytes.
  virtual std::string encode(const Rope& bytes) = 0;
  /// Called exactly once for each loan, even if the connection was destroyed. It must not use the connection.
  virtual void on_returned() = 0;

 protected:
  ~Borrower() = default;
};

/// Destroying a Connection closes it and stops its callbacks.
class Connection {
 public:
  virtual ~Connection() = default;
  virtual void set_user(ConnectionUser& user) = 0;
  /// Takes the bytes over and sends them in order. Only one write may be under way; the next is allowed after
  /// on_drained.
  virtual void write(Rope bytes) = 0;
  /// Like write(), but a worker encodes and sends the bytes. Until on_returned, the borrower must stay alive, and the
  /// user gets neither on_bytes nor on_drained. Returns false, and leaves `bytes` alone, if no worker takes them.
  virtual bool lend(Borrower& /*borrower*/, Rope& /*bytes*/) { return false; }
  /// Nothing is read while paused, so that the peer feels back-pressure.
  virtual void pause_reading(bool paused) = 0;
  /// Closes our side after all written bytes have left (TCP FIN). on_closed follows when the peer has closed its side
  /// too.
  virtual void shut_down() = 0;
  /// Written bytes that the system still holds, also after on_closed, and received ones that were not read. Each is a
  /// system call.
  virtual std::uint64_t unsent_bytes() const { return 0; }
  virtual std::uint64_t unread_bytes() const { return 0; }
  /// The part of the write under way that the system has not taken yet.
  virtual std::uint64_t unwritten_bytes() const { return 0; }
  /// Makes the destruction drop the unsent bytes (TCP RST). Otherwise the system keeps them for minutes.
  virtual void discard_on_close() {}
  /// For log lines: "127.0.0.1:52812".
  virtual std::string_view remote_address() const = 0;
  virtual bool is_encrypted() const { return false; }
  /// Of the other side's verified TLS certificate. Empty without one.
  virtual std::string_view common_name() const { return {}; }
  /// Whether this side's TLS files have changed since the handshake.
  virtual bool has_old_certificates() const { return false; }
};

class Acceptor {
 public:
  virtual void on_accepted(std::unique_ptr<Connection> connection) = 0;

 protected:
  ~Acceptor() = default;
};

/// Destroying a Listener stops it.
class Listener {
 public:
  virtual ~Listener() = default;
  /// Accepts connections from the next turn on. Until then they wait in the system's queue. Must be called only once.
  virtual void accept() = 0;
};

/// Why an address cannot be used, in the system's words.
struct NetworkError {
  std::string message;
};

/// Why a connection attempt failed, with the system's error text.
struct ConnectError {
  enum class Kind : std::uint8_t {
    refused,      ///< The machine answers, but nothing listens on the port: the process is gone.
    unreachable,  ///< No answer, no route or no such name: the process may be running.
  };
  Kind kind = Kind::refused;
  std::string message;
};

/// Each attempt reports exactly one of the two. A connection that breaks later reports that to its ConnectionUser.
class Connector {
 public:
  virtual void on_connected(std::unique_ptr<Connection> connection) = 0;
  virtual void on_connect_failed(const ConnectError& error) = 0;

 protected:
  ~Connector() = default;
};

/// Destroying an attempt cancels it. It then reports nothing.
class ConnectAttempt {
 public:
  virtual ~ConnectAttempt() = default;
  /// What the attempt still waits for, for log lines: "127.0.0.1:2380", or the name servers.
  virtual std::string waits_for() const = 0;
};

/// When the first certificate of a TLS file expires.
struct CertificateExpiry {
  std::string_view kind;  ///< "server", "client" or "ca".
  WallTime at;
};

class Network {
 public:
  virtual ~Network() = default;
  /// `host` is an IP address or "localhost". Port 0 chooses a free port.
  virtual Result<std::unique_ptr<Listener>, NetworkError> listen(std::string_view host, int port,
                                                                 Acceptor& acceptor) = 0;
  /// `host` is an IP address or a name. The addresses of a name race each other, and no attempt waits for the lookup of
  /// another one. There is no timeout; the caller cancels the attempt.
  virtual std::unique_ptr<ConnectAttempt> connect(std::string_view host, int port, Connector& connector) = 0;
  /// The IP addresses of a host, each in one spelling. It never waits: the result is that of the last lookup, and a
  /// call may begin the next one. None until the first one has ended. Without name servers, a host stands for itself.
  virtual std::optional<std::vector<std::string>> addresses_of(const std::string& host) { return std::vector{host}; }
  /// For metrics. Empty without TLS.
  virtual std::vector<CertificateExpiry> expiries() const { return {}; }
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_NETWORK_H_
