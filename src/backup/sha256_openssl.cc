#include <openssl/evp.h>

#include "backup/sha256.h"
#include "core/base/assert.h"

namespace metastore::backup {

Sha256::Sha256() : context_(::EVP_MD_CTX_new()) {
  ASSERT(context_ != nullptr);
  ASSERT(::EVP_DigestInit_ex(context_, ::EVP_sha256(), nullptr) == 1);
}

Sha256::~Sha256() { ::EVP_MD_CTX_free(context_); }

void Sha256::add(BytesView bytes) { ASSERT(::EVP_DigestUpdate(context_, bytes.data(), bytes.size()) == 1); }

std::string Sha256::finish() {
  std::string digest(digest_bytes, '\0');
  ASSERT(::EVP_DigestFinal_ex(context_, reinterpret_cast<unsigned char*>(digest.data()), nullptr) == 1);
  // Without a type, OpenSSL does not look the algorithm up again.
  ASSERT(::EVP_DigestInit_ex(context_, nullptr, nullptr) == 1);
  return digest;
}

}  // namespace metastore::backup
