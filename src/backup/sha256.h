// SHA-256, the hash behind the pages of a snapshot. OpenSSL computes it, with the processor's instructions where there
// are any. The result depends on the bytes alone, so pure code and the simulator use it too.
#ifndef METASTORE_BACKUP_SHA256_H_
#define METASTORE_BACKUP_SHA256_H_

#include <cstddef>
#include <string>

#include "core/base/bytes.h"

struct evp_md_ctx_st;

namespace metastore::backup {

class Sha256 {
 public:
  static constexpr std::size_t digest_bytes = 32;

  Sha256();
  ~Sha256();
  Sha256(const Sha256&) = delete;
  Sha256& operator=(const Sha256&) = delete;

  void add(BytesView bytes);
  /// Then it begins anew.
  std::string finish();

 private:
  evp_md_ctx_st* const context_;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_SHA256_H_
