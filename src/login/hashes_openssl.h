// SHA-256 by OpenSSL, and bcrypt by libcrypt. Password hashes have the form that etcd stores, so users can move both
// ways.
#ifndef METASTORE_LOGIN_HASHES_OPENSSL_H_
#define METASTORE_LOGIN_HASHES_OPENSSL_H_

#include <string>

#include "core/host/port/crypto.h"

namespace metastore::login {

class HashesOpenssl final : public port::Hashes {
 public:
  /// Requires: a cost from 4 to 31. It applies to new hashes; each hash names its own.
  explicit HashesOpenssl(std::uint64_t bcrypt_cost) : bcrypt_cost_(bcrypt_cost) {}

  std::string sha256(BytesView bytes) const override;
  std::string hash_password(const std::string& password, BytesView salt) const override;
  bool matches(const std::string& password, const std::string& hash) const override;

 private:
  const std::uint64_t bcrypt_cost_;
};

}  // namespace metastore::login

#endif  // METASTORE_LOGIN_HASHES_OPENSSL_H_
