// OpenSSL's newer functions would read its configuration file, and load a provider of 2 MiB. These only compute.
#define OPENSSL_SUPPRESS_DEPRECATED

#include "core/base/sha1.h"

#include <openssl/sha.h>

#include "core/base/assert.h"
#include "core/base/endian.h"

namespace metastore {

std::string sha1(BytesView text) {
  std::string digest(SHA_DIGEST_LENGTH, '\0');
  SHA_CTX context;
  ASSERT(::SHA1_Init(&context) == 1 && ::SHA1_Update(&context, text.data(), text.size()) == 1 &&
         ::SHA1_Final(reinterpret_cast<unsigned char*>(digest.data()), &context) == 1);
  return digest;
}

std::uint64_t sha1_prefix(BytesView text) { return load_big(sha1(text).substr(0, 8)); }

}  // namespace metastore
