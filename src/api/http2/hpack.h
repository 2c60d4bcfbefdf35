// The compression of one connection's headers, by nghttp2. The two blocks of a successful gRPC call are encoded only
// until they stop changing.
// Source: RFC 7541; nghttp2's documentation of nghttp2_hd_inflate_hd2.
#ifndef METASTORE_API_HTTP2_HPACK_H_
#define METASTORE_API_HTTP2_HPACK_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/http/http2_header.h"
#include "api/http2/stream.h"
#include "core/base/bytes.h"

namespace metastore::api::http2 {

class Hpack {
 public:
  Hpack();
  ~Hpack();
  Hpack(const Hpack&) = delete;
  Hpack& operator=(const Hpack&) = delete;

  /// Calls `visit(name, value)` for each header that this part of a block completes. False if the block is invalid.
  template <typename Visit>
  [[nodiscard]] bool decode(BytesView part, bool is_last, const Visit& visit) {
    for (;;) {
      nghttp2_nv field;
      int flags = 0;
      const ssize_t taken = nghttp2_hd_inflate_hd2(
          inflater_, &field, &flags, reinterpret_cast<const std::uint8_t*>(part.data()), part.size(), is_last);
      if (taken < 0) return false;
      part.remove_prefix(static_cast<std::size_t>(taken));
      const bool has_field = (flags & NGHTTP2_HD_INFLATE_EMIT) != 0;
      if (has_field) visit(text_of(field.name, field.namelen), text_of(field.value, field.valuelen));
      if ((flags & NGHTTP2_HD_INFLATE_FINAL) != 0) return nghttp2_hd_inflate_end_headers(inflater_) == 0;
      if (!has_field && part.empty()) return true;
    }
  }

  enum class Part : std::uint8_t { head, trailers };
  /// An empty list stands for that part of a successful gRPC call. The block is valid until the next call, and must be
  /// sent before the next one.
  BytesView encode(const Headers& headers, Part part);
  /// The client's SETTINGS_HEADER_TABLE_SIZE.
  void limit_table(std::size_t bytes);

 private:
  void deflate(const Headers& headers);

  nghttp2_hd_deflater* deflater_ = nullptr;
  nghttp2_hd_inflater* inflater_ = nullptr;
  std::string block_;
  std::array<std::string, 2> usual_;  ///< By Part. Empty until the table has its headers.
};

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_HPACK_H_
