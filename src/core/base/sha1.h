// SHA-1. etcd derives ids from it, and the WebSocket handshake needs it; nothing here uses it for security.
// OpenSSL computes it. The result depends on the bytes alone, so pure code may use it.
#ifndef METASTORE_CORE_BASE_SHA1_H_
#define METASTORE_CORE_BASE_SHA1_H_

#include <cstdint>
#include <string>

#include "core/base/bytes.h"

namespace metastore {

/// All 20 bytes.
std::string sha1(BytesView text);
/// The first 8 bytes of the SHA-1 of `text`, big-endian.
std::uint64_t sha1_prefix(BytesView text);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_SHA1_H_
