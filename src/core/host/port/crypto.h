// The cryptography of logins. Two implementations of each: OpenSSL with libcrypt (src/login), and the simulator's,
// which is fast and protects nothing. All functions may be called on any thread.
#ifndef METASTORE_CORE_HOST_PORT_CRYPTO_H_
#define METASTORE_CORE_HOST_PORT_CRYPTO_H_

#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "core/base/bytes.h"

namespace metastore::port {

class Hashes {
 public:
  virtual ~Hashes() = default;
  virtual std::string sha256(BytesView bytes) const = 0;
  /// Slow on purpose, as is matches(). Requires: at most 72 bytes, none of them zero, and 16 bytes of salt.
  virtual std::string hash_password(const std::string& password, BytesView salt) const = 0;
  virtual bool matches(const std::string& password, const std::string& hash) const = 0;
};

/// What a signed token says. Times are seconds since 1970.
struct Claims {
  std::string user;
  std::uint64_t auth_revision = 0;
  std::int64_t expires = std::numeric_limits<std::int64_t>::max();
  std::int64_t not_before = 0;
  bool operator==(const Claims&) const = default;
};

class TokenSigner {
 public:
  virtual ~TokenSigner() = default;
  /// None without a private key.
  virtual std::optional<std::string> sign(const Claims& claims) const = 0;
  /// Checks the signature, not the times.
  virtual std::optional<Claims> verify(BytesView token) const = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_CRYPTO_H_
