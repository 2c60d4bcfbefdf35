// Lets OpenSSL read received bytes where they lie. Its own memory BIO would clear a buffer and copy them into it, and
// would keep that buffer while the connection lives. BIO_write() works too, and copies.
#ifndef METASTORE_NET_TLS_TLS_INPUT_OPENSSL_H_
#define METASTORE_NET_TLS_TLS_INPUT_OPENSSL_H_

#include <openssl/ssl.h>

#include <string>

#include "core/base/bytes.h"

namespace metastore::net {

class TlsInput {
 public:
  static BIO* new_bio();
  /// Requires: `bio` is a new_bio().
  static TlsInput& of(BIO* bio) { return *static_cast<TlsInput*>(BIO_get_data(bio)); }

  bool empty() const { return unread_.empty(); }
  /// `bytes` must stay valid until keep().
  void add(BytesView bytes);
  /// Copies the bytes that OpenSSL has not read.
  void keep();

 private:
  static const BIO_METHOD* new_method();

  BytesView unread_;
  std::string kept_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_INPUT_OPENSSL_H_
