// An encrypted connection, after its handshake. OpenSSL touches no socket: the bytes come from and go to another
// Connection. The loop decrypts what arrives. A worker may encrypt a write, and the loop must not use the SSL object
// during that loan.
#ifndef METASTORE_NET_TLS_TLS_CONNECTION_OPENSSL_H_
#define METASTORE_NET_TLS_TLS_CONNECTION_OPENSSL_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "core/host/port/loop.h"
#include "core/host/port/network.h"
#include "net/tls/tls_context_openssl.h"

namespace metastore::net {

class TlsConnection final : public port::Connection, private port::ConnectionUser, private port::Task {
 public:
  /// Requires: reading from `raw` is paused. `is_sending`: the last bytes of the handshake are still being written.
  /// `on_end` is called by the destructor.
  TlsConnection(port::Loop& loop, std::unique_ptr<port::Connection> raw, SslPointer ssl, bool is_sending,
                std::function<void(TlsConnection&)> on_end);
  ~TlsConnection() override;
  TlsConnection(const TlsConnection&) = delete;
  TlsConnection& operator=(const TlsConnection&) = delete;

  void set_user(port::ConnectionUser& user) override;
  void write(Rope rope) override;
  void pause_reading(bool paused) override;
  void shut_down() override;
  std::uint64_t unsent_bytes() const override { return raw_->unsent_bytes(); }
  std::uint64_t unwritten_bytes() const override { return raw_->unwritten_bytes(); }
  std::uint64_t unread_bytes() const override { return raw_->unread_bytes(); }
  void discard_on_close() override { raw_->discard_on_close(); }
  std::string_view remote_address() const override { return raw_->remote_address(); }
  bool is_encrypted() const override { return true; }
  std::string_view common_name() const override { return common_name_; }
  bool has_old_certificates() const override { return has_old_certificates_; }

  const std::shared_ptr<const PresentedChain>& chain() const { return chain_; }
  /// Tells it the newest context.
  void compare_with(const TlsContext& context) { has_old_certificates_ = generation_ < context.generation(); }
  /// Its user gets on_closed soon.
  void cut_off();
  /// A client may send each record by itself. The requests of one write should still share one sync.
  bool expects_more() const override { return was_record_full_; }

 private:
  class Session;

  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;
  /// Delivers what had arrived before there was a user, or the end.
  void run() override;

  void read();
  void send();

  port::Loop& loop_;
  const std::unique_ptr<port::Connection> raw_;
  const std::string common_name_;
  const std::uint64_t generation_;
  const std::shared_ptr<const PresentedChain> chain_;
  const std::shared_ptr<Session> session_;
  const std::function<void(TlsConnection&)> on_end_;
  port::ConnectionUser* user_ = nullptr;
  bool is_paused_ = false;
  bool was_record_full_ = false;
  bool is_writing_ = false;  ///< The user waits for on_drained.
  bool is_sending_ = false;  ///< `raw_` has a write under way.
  bool is_shut_down_ = false;
  bool has_ended_ = false;
  bool has_old_certificates_ = false;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_CONNECTION_OPENSSL_H_
