#include "login/hashes_openssl.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/sha.h>

#include <memory>

#include "core/base/assert.h"

namespace metastore::login {
namespace {

/// Empty if `setting` is not valid.
std::string crypt_with(const std::string& password, const char* setting) {
  const auto scratch = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(password.c_str(), setting, scratch.get(), sizeof(crypt_data));
  return hash == nullptr ? "" : hash;
}

}  // namespace

std::string HashesOpenssl::sha256(BytesView bytes) const {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  ASSERT(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest) != nullptr);
  return std::string(digest, digest + sizeof digest);
}

std::string HashesOpenssl::hash_password(const std::string& password, BytesView salt) const {
  char setting[CRYPT_GENSALT_OUTPUT_SIZE];
  ASSERT(crypt_gensalt_rn("$2a$", bcrypt_cost_, salt.data(), static_cast<int>(salt.size()), setting, sizeof setting) !=
         nullptr);
  std::string hash = crypt_with(password, setting);
  ASSERT(!hash.empty());
  return hash;
}

bool HashesOpenssl::matches(const std::string& password, const std::string& hash) const {
  // libcrypt also knows weaker methods, and would end the password at a zero byte.
  if (password.contains('\0')) return false;
  const std::string computed = hash.starts_with("$2") ? crypt_with(password, hash.c_str()) : "";
  if (computed.empty()) {
    // A client may have stored any text as a hash. A quick refusal would reveal that its user exists.
    hash_password("", "any sixteen byte");
    return false;
  }
  return computed.size() == hash.size() && CRYPTO_memcmp(computed.data(), hash.data(), hash.size()) == 0;
}

}  // namespace metastore::login
