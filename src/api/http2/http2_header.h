// Helpers for nghttp2's C interface that the server's HPACK and the client's session share. Only http2 files include
// them.
#ifndef METASTORE_API_HTTP2_HTTP2_HEADER_H_
#define METASTORE_API_HTTP2_HTTP2_HEADER_H_

#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/base/assert.h"

namespace metastore::api {

constexpr std::size_t http2_frame_head_bytes = 9;

/// For headers whose name and value are literals: nghttp2 need not copy them.
constexpr std::uint8_t uncopied = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;

inline nghttp2_nv header(std::string_view name, std::string_view value, std::uint8_t flags) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return nghttp2_nv{bytes(name), bytes(value), name.size(), value.size(), flags};
}

inline std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

/// For calls that fail only without memory or by our own bug.
inline void nghttp2_must(int result) { ASSERT(result == 0); }

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_HTTP2_HEADER_H_
