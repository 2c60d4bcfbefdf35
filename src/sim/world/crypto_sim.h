// Cryptography for simulated members. It is fast, gives the same bytes everywhere, and protects nothing.
#ifndef METASTORE_SIM_WORLD_CRYPTO_SIM_H_
#define METASTORE_SIM_WORLD_CRYPTO_SIM_H_

#include <optional>
#include <string>

#include "core/base/base64.h"
#include "core/base/encoder.h"
#include "core/base/sha1.h"
#include "core/host/port/crypto.h"

namespace metastore::sim {

class CryptoSim final : public port::Hashes, public port::TokenSigner {
 public:
  std::string sha256(BytesView bytes) const override { return sha1(bytes); }
  std::string hash_password(const std::string& password, BytesView salt) const override {
    return std::string(salt) + sha256(std::string(salt) + password);
  }
  bool matches(const std::string& password, const std::string& hash) const override {
    return hash == hash_password(password, hash.substr(0, 16));
  }

  std::optional<std::string> sign(const port::Claims& claims) const override {
    std::string bytes;
    Encoder out(bytes);
    out.bytes(claims.user);
    out.u64(claims.auth_revision);
    out.i64(claims.expires);
    return encode_base64_url(bytes);
  }
  std::optional<port::Claims> verify(BytesView token) const override {
    const std::string bytes = decode_base64(token).value_or("");
    Decoder in(bytes);
    port::Claims claims{std::string(in.bytes()), in.u64(), in.i64()};
    if (!in.ok() || !in.at_end()) return std::nullopt;
    return claims;
  }
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WORLD_CRYPTO_SIM_H_
