// Collects what OpenSSL wants to send in a string, which a Connection then takes over. OpenSSL's own memory BIO would
// need another copy, and would keep a buffer as large as the largest write while the connection lives.
#ifndef METASTORE_NET_TLS_TLS_OUTPUT_OPENSSL_H_
#define METASTORE_NET_TLS_TLS_OUTPUT_OPENSSL_H_

#include <openssl/ssl.h>

#include <string>

namespace metastore::net {

BIO* new_output();
/// Requires: `ssl` writes to a new_output().
std::string& output_of(SSL* ssl);

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_OUTPUT_OPENSSL_H_
