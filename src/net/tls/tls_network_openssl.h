// TLS over another Network: what it accepts and connects is encrypted, and the other side's certificate was judged.
// When certificates, authorities or revocations change, trust_review_openssl.h judges open connections again. Callers
// that do not complete their handshake cost bounded memory and no time of the loop.
#ifndef METASTORE_NET_TLS_TLS_NETWORK_OPENSSL_H_
#define METASTORE_NET_TLS_TLS_NETWORK_OPENSSL_H_

#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/log_line.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "net/socket_budget.h"
#include "net/tls/tls_connection_openssl.h"
#include "net/tls/tls_context_openssl.h"
#include "net/tls/tls_handshake_openssl.h"
#include "net/tls/trust_review_openssl.h"

namespace metastore::net {

/// All of them outlive the network.
struct TlsPorts {
  port::Loop& loop;
  port::Network& network;
  port::Logger& logger;
};

/// Outlives its connections, listeners and attempts.
class TlsNetwork final : public port::Network, private SocketBudget::Handshakes {
 public:
  using Listening = Result<std::unique_ptr<port::Listener>, port::NetworkError>;

  /// `workers`, at least one, compute handshakes. `refusal`: the log line about a caller that is refused.
  TlsNetwork(std::unique_ptr<TlsContexts> contexts, const TlsPorts& ports,
             std::vector<std::unique_ptr<port::Worker>> workers, std::string_view refusal);
  ~TlsNetwork() override;
  TlsNetwork(const TlsNetwork&) = delete;
  TlsNetwork& operator=(const TlsNetwork&) = delete;

  Listening listen(std::string_view host, int port, port::Acceptor& acceptor) override {
    return listen_for(host, port, acceptor, false);
  }
  std::unique_ptr<port::ConnectAttempt> connect(std::string_view host, int port, port::Connector& connector) override;
  std::vector<port::CertificateExpiry> expiries() const override { return review_.newest().expiries(); }
  /// The same network, but it also accepts connections without TLS.
  port::Network& mixed() { return mixed_; }
  /// Allows fewer unfinished handshakes if they would take more than an eighth of this memory limit.
  void fit_into(std::uint64_t memory_bytes);
  /// Lets `sockets`, which outlives this network, close unfinished handshakes.
  void yield_to(SocketBudget& sockets);

 private:
  class Pending;
  class Listener;
  class Attempt;
  using Stage = std::list<std::unique_ptr<Pending>>;

  struct Mixed final : port::Network {
    explicit Mixed(TlsNetwork& network) : owner(network) {}
    Listening listen(std::string_view host, int port, port::Acceptor& acceptor) override {
      return owner.listen_for(host, port, acceptor, true);
    }
    std::unique_ptr<port::ConnectAttempt> connect(std::string_view host, int port,
                                                  port::Connector& connector) override {
      return owner.connect(host, port, connector);
    }
    TlsNetwork& owner;
  };

  /// The stage with the most handshakes that can be closed at once. In a flood, real clients pass it quickly.
  const Stage& fullest_stage() const;
  std::size_t closable() const override { return fullest_stage().size(); }
  void close_oldest() override;

  Listening listen_for(std::string_view host, int port, port::Acceptor& acceptor, bool accepts_plain);
  Pending& begin(std::unique_ptr<port::Connection> raw, TlsHandshake::Options options);
  std::unique_ptr<port::Connection> open(std::unique_ptr<port::Connection> raw, SslPointer ssl, bool is_sending);
  void on_refused(const std::string& address, const std::string& why);
  /// Gives work to free workers. The newest caller comes first: in a flood, the others may have given up already.
  void dispatch();

  const std::unique_ptr<TlsContexts> contexts_;
  const TlsPorts ports_;
  std::vector<std::unique_ptr<port::Worker>> workers_;
  std::vector<port::Worker*> free_workers_;
  const std::string_view refusal_;
  Mixed mixed_{*this};
  SocketBudget* sockets_ = nullptr;

  std::uint64_t half_open_max_;
  // Handshakes. The oldest is at the front.
  Stage silent_;     ///< Nothing has arrived yet.
  Stage ready_;      ///< They wait for a worker.
  Stage computing_;  ///< A worker has them.
  Stage half_open_;  ///< The other side is to answer.

  TrustReview review_{*contexts_, ports_.loop, *workers_.front(), ports_.logger,
                      [this](const std::string& address, const std::string& why) { on_refused(address, why); }};

  Instant next_line_ = Instant::from_nanoseconds(0);  ///< When refusals are logged again.
  std::uint64_t lines_left_ = 0;
  std::uint64_t suppressed_ = 0;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_NETWORK_OPENSSL_H_
