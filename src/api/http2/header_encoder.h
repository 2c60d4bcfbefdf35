// Compresses the headers of one connection's answers, by nghttp2. The two blocks of a successful gRPC call are encoded
// only until they stop changing.
// Source: RFC 7541.
#ifndef METASTORE_API_HTTP2_HEADER_ENCODER_H_
#define METASTORE_API_HTTP2_HEADER_ENCODER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "api/http2/http2_header.h"
#include "api/http2/stream.h"
#include "core/base/bytes.h"

namespace metastore::api::http2 {

class HeaderEncoder {
 public:
  HeaderEncoder();
  ~HeaderEncoder();
  HeaderEncoder(const HeaderEncoder&) = delete;
  HeaderEncoder& operator=(const HeaderEncoder&) = delete;

  enum class Part : std::uint8_t { head, trailers };
  /// An empty list stands for that part of a successful gRPC call. The block is valid until the next call, and must be
  /// sent before the next one.
  BytesView encode(const Headers& headers, Part part);
  /// The client's SETTINGS_HEADER_TABLE_SIZE.
  void limit_table(std::size_t bytes);

 private:
  void deflate(const Headers& headers);

  nghttp2_hd_deflater* deflater_ = nullptr;
  std::string block_;
  std::array<std::string, 2> usual_;  ///< By Part. Empty until the table has its headers.
};

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_HEADER_ENCODER_H_
