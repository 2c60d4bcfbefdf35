// The client's side of a TLS connection in memory, for the guards.
#ifndef METASTORE_TESTS_GUARDS_TLS_CLIENT_H_
#define METASTORE_TESTS_GUARDS_TLS_CLIENT_H_

#include <doctest/doctest.h>

#include <array>
#include <string>

#include "net/tls/self_signed_openssl.h"
#include "net/tls/tls_context_openssl.h"
#include "net/tls/tls_output_openssl.h"

namespace metastore::guards {

class TlsClient {
 public:
  /// Returns the server's side.
  net::SslPointer shake_hands() {
    const net::TlsSettings settings{.generated = net::make_self_signed({"localhost"}, 1), .trusts_any_server = true};
    context_ = net::TlsContext::make(settings, net::TlsContext::read(settings).value()).value();
    ssl_ = context_->connect("localhost");
    net::SslPointer server = context_->accept();
    for (SSL *from = ssl_.get(), *to = server.get(); SSL_is_init_finished(server.get()) != 1; std::swap(from, to)) {
      const int error = SSL_get_error(from, SSL_do_handshake(from));
      REQUIRE((error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ));
      feed(to, std::exchange(net::output_of(from), {}));
    }
    return server;
  }

  std::string encrypt(BytesView bytes) {
    if (!bytes.empty()) REQUIRE(SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size())) > 0);
    return std::exchange(net::output_of(ssl_.get()), {});
  }

  std::string decrypt(BytesView bytes) {
    feed(ssl_.get(), bytes);
    std::string plain;
    std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record{};
    for (std::size_t size = 0; SSL_read_ex(ssl_.get(), record.data(), record.size(), &size) == 1;)
      plain.append(record.data(), size);
    return plain;
  }

 private:
  static void feed(SSL* ssl, BytesView bytes) {
    BIO_write(SSL_get_rbio(ssl), bytes.data(), static_cast<int>(bytes.size()));
  }

  std::shared_ptr<const net::TlsContext> context_;
  net::SslPointer ssl_;
};

}  // namespace metastore::guards

#endif  // METASTORE_TESTS_GUARDS_TLS_CLIENT_H_
