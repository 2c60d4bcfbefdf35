#include "net/tls/tls_handshake_openssl.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <map>
#include <utility>

#include "net/tls/certificate_names_openssl.h"
#include "net/tls/tls_output_openssl.h"

namespace metastore::net {
namespace {

/// The first byte of a connection with TLS: the record type "handshake".
constexpr char tls_begins = 22;
/// Source: Go's net/http.
constexpr const char* not_encrypted =
    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n";
/// For the other side to read the alert that says why it was refused. Closing at once could discard it.
constexpr Duration alert_time = Duration::seconds(1);
constexpr Duration address_check_poll = Duration::milliseconds(5);

/// Go's words for the alerts of RFC 8446, section 6, which people search logs for.
std::string describe_alert(int alert) {
  static const std::map<int, std::string_view> texts = {{40, "handshake failure"},
                                                        {42, "bad certificate"},
                                                        {43, "unsupported certificate"},
                                                        {44, "revoked certificate"},
                                                        {45, "expired certificate"},
                                                        {46, "unknown certificate"},
                                                        {48, "unknown certificate authority"},
                                                        {49, "access denied"},
                                                        {70, "protocol version not supported"},
                                                        {71, "insufficient security level"},
                                                        {80, "internal error"},
                                                        {112, "unrecognized name"},
                                                        {116, "certificate required"},
                                                        {120, "no application protocol"}};
  const auto found = texts.find(alert);
  return "remote error: tls: " +
         (found == texts.end() ? "alert(" + std::to_string(alert) + ")" : std::string(found->second));
}

/// Why SSL_do_handshake has failed.
std::string describe_failure(const SSL& ssl) {
  const unsigned long code = ERR_peek_error();
  const int reason = ERR_GET_REASON(code);
  if (reason >= SSL_AD_REASON_OFFSET && ERR_GET_LIB(code) == ERR_LIB_SSL) {
    return describe_alert(reason - SSL_AD_REASON_OFFSET);
  }
  switch (reason) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return "tls: failed to verify certificate: " + certificate_refusal(&ssl);
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "tls: client didn't provide a certificate";
    case SSL_R_HTTP_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER:
      return "tls: first record does not look like a TLS handshake";
    case SSL_R_UNSUPPORTED_PROTOCOL:
      return "tls: client offered only unsupported versions";
    case SSL_R_NO_SHARED_CIPHER:
      return "tls: no cipher suite supported by both client and server";
    default: {
      // The oldest error often names only a library. The newer ones say what has failed.
      std::string text = "tls: the handshake failed";
      while (const unsigned long next = ERR_get_error()) {
        if (const char* words = ERR_reason_error_string(next)) text += std::string(": ") + words;
      }
      const X509* certificate = SSL_get0_peer_certificate(&ssl);
      return certificate == nullptr ? text : text + " (" + describe(*certificate) + ")";
    }
  }
}

}  // namespace

TlsHandshake::TlsHandshake(port::Loop& loop, TlsContexts& contexts, std::unique_ptr<port::Connection> raw,
                           Options options, User& user)
    : loop_(loop),
      contexts_(contexts),
      raw_(std::move(raw)),
      options_(std::move(options)),
      user_(user),
      address_(raw_->remote_address()),
      step_(*this) {}

TlsHandshake::~TlsHandshake() { loop_.cancel(*this); }

void TlsHandshake::start() {
  loop_.run_at(*this, loop_.now() + options_.patience);
  raw_->set_user(*this);
  // A client begins.
  if (!options_.server.empty()) user_.on_ready();
}

void TlsHandshake::compute_on(port::Worker& worker) {
  is_computing_ = true;
  worker.submit(step_);
}

void TlsHandshake::compute() {
  ERR_clear_error();
  if (ssl_ == nullptr) {
    context_ = contexts_.current();
    ssl_ = options_.server.empty() ? context_->accept() : context_->connect(options_.server);
  }
  BIO_write(SSL_get_rbio(ssl_.get()), input_.data(), static_cast<int>(input_.size()));
  input_.clear();
  const int status = SSL_do_handshake(ssl_.get());
  is_complete_ = status == 1;
  if (is_complete_) {
    AddressVerdict verdict = options_.server.empty() ? context_->judge_address(ssl_.get(), address_) : AddressVerdict();
    failure_ = std::move(verdict.refusal);
    address_check_ = std::move(verdict.check);
  } else if (SSL_get_error(ssl_.get(), status) != SSL_ERROR_WANT_READ) {
    is_http_ = ERR_GET_REASON(ERR_peek_error()) == SSL_R_HTTP_REQUEST;
    failure_ = describe_failure(*ssl_);
  }
}

void TlsHandshake::on_computed() {
  is_computing_ = false;
  user_.on_returned();
  if (!reason_.empty()) return fail(reason_);
  if (is_http_) {
    is_sending_ = true;
    raw_->write(not_encrypted);
  }
  send();
  if (address_check_ == nullptr) return proceed();
  // As in etcd, only the resolver's own timeouts limit the check.
  loop_.run_at(*this, loop_.now() + address_check_poll);
  user_.on_waiting();
}

void TlsHandshake::run() {
  if (is_computing_ || address_check_ == nullptr) return fail("i/o timeout");
  const std::optional<bool> is_confirmed = address_check_->result();
  if (!is_confirmed.has_value()) return loop_.run_at(*this, loop_.now() + address_check_poll);
  if (*is_confirmed) failure_.clear();
  address_check_.reset();
  proceed();
}

void TlsHandshake::proceed() {
  reason_ = failure_;
  if (!reason_.empty()) {
    raw_->shut_down();
    loop_.run_at(*this, loop_.now() + alert_time);
  }
  if (!reason_.empty() || !is_complete_) {
    user_.on_waiting();
    return raw_->pause_reading(false);
  }
  loop_.cancel(*this);
  user_.on_encrypted(std::move(raw_), std::move(ssl_), is_sending_);
}

void TlsHandshake::on_bytes(BytesView bytes) {
  if (!reason_.empty()) return;
  if (options_.may_be_plain && ssl_ == nullptr && bytes.front() != tls_begins) {
    loop_.cancel(*this);
    return user_.on_plain(std::move(raw_), std::string(bytes));
  }
  input_.append(bytes);
  raw_->pause_reading(true);
  user_.on_ready();
}

void TlsHandshake::on_drained() {
  is_sending_ = false;
  if (!is_computing_ && reason_.empty()) send();
}

void TlsHandshake::send() {
  if (is_sending_ || ssl_ == nullptr) return;
  std::string output = std::exchange(output_of(ssl_.get()), {});
  if (output.empty()) return;
  is_sending_ = true;
  raw_->write(std::move(output));
}

void TlsHandshake::fail(const std::string& why) {
  if (reason_.empty()) reason_ = why;
  if (is_computing_) return;
  loop_.cancel(*this);
  user_.on_failed(reason_);
}

}  // namespace metastore::net
