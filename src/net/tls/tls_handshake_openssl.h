// The handshake of one connection. The computing runs on a worker thread, a step for each arrival of bytes, and nothing
// is read meanwhile. OpenSSL's state is made only once the first bytes are there, so a silent caller costs little.
#ifndef METASTORE_NET_TLS_TLS_HANDSHAKE_OPENSSL_H_
#define METASTORE_NET_TLS_TLS_HANDSHAKE_OPENSSL_H_

#include <memory>
#include <string>

#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "net/tls/tls_context_openssl.h"

namespace metastore::net {

class TlsHandshake final : private port::ConnectionUser, private port::Task {
 public:
  /// Provides workers and gets the result. Each of the last three functions is the last call, and may destroy the
  /// handshake.
  class User {
   public:
    /// Bytes have arrived: compute_on() is to be called soon.
    virtual void on_ready() = 0;
    /// The worker of the last compute_on() is free again.
    virtual void on_returned() = 0;
    /// The other side is to answer.
    virtual void on_waiting() = 0;
    /// `is_sending`: a write to `raw` is under way.
    virtual void on_encrypted(std::unique_ptr<port::Connection> raw, SslPointer ssl, bool is_sending) = 0;
    /// The other side speaks no TLS, and `may_be_plain` is set. `first` is what it has sent.
    virtual void on_plain(std::unique_ptr<port::Connection> raw, std::string first) = 0;
    virtual void on_failed(const std::string& why) = 0;

   protected:
    ~User() = default;
  };
  struct Options {
    Duration patience;          ///< The handshake fails after this time.
    bool may_be_plain = false;  ///< Connections without TLS are accepted, too.
    std::string server = {};    ///< The host that this member has connected to. Empty: the connection was accepted.
  };

  TlsHandshake(port::Loop& loop, TlsContexts& contexts, std::unique_ptr<port::Connection> raw, Options options,
               User& user);
  /// Requires: the worker has no job of this handshake, or is gone.
  ~TlsHandshake();
  TlsHandshake(const TlsHandshake&) = delete;
  TlsHandshake& operator=(const TlsHandshake&) = delete;

  void start();
  void compute_on(port::Worker& worker);
  /// Ends with on_failed: now, or once the worker has returned the job.
  void fail(const std::string& why);
  const std::string& remote_address() const { return address_; }

 private:
  /// One step on the worker's thread. Meanwhile the loop leaves alone what it uses.
  struct Step final : port::Job {
    explicit Step(TlsHandshake& handshake) : owner(handshake) {}
    void run() override { owner.compute(); }
    void done() override { owner.on_computed(); }
    TlsHandshake& owner;
  };

  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override { fail("EOF"); }
  /// The time has passed, or the check of the address may have ended.
  void run() override;

  void compute();
  void on_computed();
  void proceed();
  void send();

  port::Loop& loop_;
  TlsContexts& contexts_;
  std::unique_ptr<port::Connection> raw_;
  const Options options_;
  User& user_;
  const std::string address_;  ///< The other side's.
  bool is_computing_ = false;
  bool is_sending_ = false;
  std::string reason_;  ///< Why it has failed. The other side still reads the alert, or the worker has the job.

  // These belong to the worker while it has the job.
  Step step_;
  std::string input_;  ///< Not yet given to OpenSSL.
  std::shared_ptr<const TlsContext> context_;
  SslPointer ssl_;
  bool is_complete_ = false;
  bool is_http_ = false;  ///< The caller sent a request without TLS.
  std::string failure_;
  std::shared_ptr<const AddressCheck> address_check_;  ///< Its success clears `failure_`.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_HANDSHAKE_OPENSSL_H_
