#include "net/tls/tls_connection_openssl.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/assert.h"
#include "net/tls/tls_input_openssl.h"
#include "net/tls/tls_output_openssl.h"

namespace metastore::net {
namespace {

/// Room for what one turn reads from a socket, and the rest of a record from the turn before.
constexpr std::size_t read_bytes_max = 96 * 1024;

/// SSL_shutdown(3) must not follow a fatal error. So the connection counts as shut down already.
void forbid_shutdown(SSL* ssl) { SSL_set_shutdown(ssl, SSL_get_shutdown(ssl) | SSL_SENT_SHUTDOWN); }

/// SSL_get_error() needs an empty queue. Clearing it costs more than looking at it.
void forget_errors() {
  if (ERR_peek_error() != 0) ERR_clear_error();
}

/// Appends full records to the output of `ssl`. It may run on any thread, because it only reads the rope.
bool encrypt(SSL* ssl, const Rope& rope) {
  forget_errors();
  // Each record of 16 KiB adds at most 85 bytes.
  output_of(ssl).reserve(rope.size() + rope.size() / 128 + 128);
  bool is_intact = true;
  std::size_t left = rope.size();
  const auto write = [&](BytesView bytes) {
    std::size_t written = 0;
    is_intact = is_intact && SSL_write_ex(ssl, bytes.data(), bytes.size(), &written) == 1;
    if (!is_intact) forbid_shutdown(ssl);
    left -= bytes.size();
  };
  // Parts are gathered, or each would begin a record of its own.
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
  std::size_t gathered = 0;
  rope.each_part([&](BytesView part) {
    while (!part.empty()) {
      const std::size_t record_size = std::min(left, record.size());
      const BytesView piece = part.substr(0, record_size - gathered);
      part.remove_prefix(piece.size());
      if (piece.size() == record_size) {
        write(piece);
        continue;
      }
      copy_bytes(record.data() + gathered, piece);
      gathered += piece.size();
      if (gathered == record_size) write({record.data(), std::exchange(gathered, 0)});
    }
  });
  return is_intact;
}

}  // namespace

/// The SSL object. During a loan it keeps itself alive, because the connection may be destroyed.
class TlsConnection::Session final : public std::enable_shared_from_this<Session>, private port::Borrower {
 public:
  explicit Session(SslPointer ssl) : ssl_(std::move(ssl)) {}

  bool is_lent() const { return lent_ != nullptr; }
  /// Requires: !is_lent().
  bool has_failed() const { return has_failed_; }
  SSL* ssl() const {
    ASSERT(!is_lent());
    return ssl_.get();
  }
  TlsInput& input() const { return TlsInput::of(SSL_get_rbio(ssl())); }

  bool lend(port::Connection& raw, Rope& rope) {
    // Input that has left the socket is decrypted first. So nothing waits here for the end of a loan.
    if (SSL_pending(ssl()) > 0 || !input().empty() || !raw.lend(*this, rope)) return false;
    lent_ = shared_from_this();
    return true;
  }

 private:
  std::string encode(const Rope& rope) override {
    has_failed_ = !encrypt(ssl_.get(), rope);
    return std::exchange(output_of(ssl_.get()), {});
  }
  void on_returned() override { lent_.reset(); }

  const SslPointer ssl_;
  std::shared_ptr<Session> lent_;
  bool has_failed_ = false;
};

TlsConnection::TlsConnection(port::Loop& loop, std::unique_ptr<port::Connection> raw, SslPointer ssl, bool is_sending,
                             std::function<void(TlsConnection&)> on_end)
    : loop_(loop),
      raw_(std::move(raw)),
      common_name_(verified_common_name(ssl.get())),
      generation_(generation_of(ssl.get())),
      chain_(std::make_shared<PresentedChain>(presented_chain(ssl.get()))),
      session_(std::make_shared<Session>(std::move(ssl))),
      on_end_(std::move(on_end)),
      is_sending_(is_sending) {
  raw_->set_user(*this);
}

TlsConnection::~TlsConnection() {
  loop_.cancel(*this);
  on_end_(*this);
}

void TlsConnection::set_user(port::ConnectionUser& user) {
  user_ = &user;
  raw_->pause_reading(is_paused_);
  loop_.run_soon(*this);
}

void TlsConnection::write(Rope rope) {
  ASSERT(!is_writing_ && !is_shut_down_);
  is_writing_ = true;
  if (!is_sending_ && session_->lend(*raw_, rope)) {
    is_sending_ = true;
    return;
  }
  if (!encrypt(session_->ssl(), rope)) return cut_off();
  send();
}

void TlsConnection::pause_reading(bool paused) {
  is_paused_ = paused;
  raw_->pause_reading(paused);
  if (!paused) loop_.run_soon(*this);
}

void TlsConnection::shut_down() {
  if (!std::exchange(is_shut_down_, true)) send();
}

void TlsConnection::cut_off() {
  has_ended_ = true;
  loop_.run_soon(*this);
}

void TlsConnection::on_bytes(BytesView bytes) {
  if (has_ended_ || user_ == nullptr) return;
  session_->input().add(bytes);
  read();
}

void TlsConnection::on_drained() {
  is_sending_ = false;
  if (session_->has_failed()) return cut_off();
  send();
}

void TlsConnection::on_closed() {
  if (port::ConnectionUser* user = std::exchange(user_, nullptr)) user->on_closed();
}

void TlsConnection::run() {
  if (has_ended_) return on_closed();
  if (!is_paused_ && !session_->is_lent()) read();
}

void TlsConnection::read() {
  // One for all connections: its content is only used during the call of on_bytes.
  static thread_local std::array<char, read_bytes_max> buffer;
  SSL* const ssl = session_->ssl();
  std::size_t size = 0;
  forget_errors();
  int status = 1;
  TlsInput& input = session_->input();
  while (status == 1 && size < buffer.size() && (!input.empty() || SSL_has_pending(ssl))) {
    std::size_t count = 0;
    status = SSL_read_ex(ssl, buffer.data() + size, buffer.size() - size, &count);
    size += count;
    was_record_full_ = count == SSL3_RT_MAX_PLAIN_LENGTH;
  }
  input.keep();
  if (size == buffer.size()) {
    loop_.run_soon(*this);  // There may be more.
  } else if (const int error = SSL_get_error(ssl, status); status != 1 && error != SSL_ERROR_WANT_READ) {
    if (error != SSL_ERROR_ZERO_RETURN) forbid_shutdown(ssl);
    cut_off();
  }
  // An answer to a change of keys, or an alert.
  send();
  // The user may destroy this connection.
  if (size > 0 && user_ != nullptr) user_->on_bytes(BytesView(buffer.data(), size));
}

void TlsConnection::send() {
  if (is_sending_) return;
  SSL* const ssl = session_->ssl();
  if (is_shut_down_ && (SSL_get_shutdown(ssl) & SSL_SENT_SHUTDOWN) == 0) {
    forget_errors();
    SSL_shutdown(ssl);
  }
  std::string output = std::exchange(output_of(ssl), {});
  if (!output.empty()) {
    is_sending_ = true;
    return raw_->write(std::move(output));
  }
  if (is_shut_down_) raw_->shut_down();
  if (std::exchange(is_writing_, false) && user_ != nullptr) user_->on_drained();
}

}  // namespace metastore::net
