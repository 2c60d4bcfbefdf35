// Reads keys and certificates in PEM format, for TLS and for signed tokens. It never asks for a password.
#ifndef METASTORE_NET_TLS_PEM_OPENSSL_H_
#define METASTORE_NET_TLS_PEM_OPENSSL_H_

#include <openssl/evp.h>
#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace metastore::net {

template <auto Free>
struct Deleter {
  template <typename T>
  void operator()(T* value) const {
    Free(value);
  }
};
template <typename T, auto Free>
using Owned = std::unique_ptr<T, Deleter<Free>>;

using Bio = Owned<BIO, BIO_free_all>;
using Certificate = Owned<X509, X509_free>;
using Key = Owned<EVP_PKEY, EVP_PKEY_free>;

inline Bio reader(const std::string& text) { return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size()))); }
inline const unsigned char* bytes_of(const std::string& text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
/// OpenSSL would ask the terminal for the password of an encrypted key.
inline int give_no_password(char*, int, int, void*) { return 0; }

/// An empty path reads nothing. Errors: a sentence that names the file.
Status<std::string> read_key_file(const std::string& path, std::string& content);
/// The same for a text, which may have a byte-order mark.
Status<std::string> read_pem_file(const std::string& path, std::string& pem);

/// After OpenSSL has read `count` blocks of this type and then has stopped: whether no block was damaged.
bool has_read_all(const std::string& pem, const std::string& type, std::size_t count);
/// One at least. Errors: a sentence that names `path`.
Result<std::vector<Certificate>, std::string> certificates_in(const std::string& pem, const std::string& path);
/// Null if there is none, as below.
Key private_key_in(const std::string& pem);
/// A public key, or that of a certificate.
Key public_key_in(const std::string& pem);

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_PEM_OPENSSL_H_
