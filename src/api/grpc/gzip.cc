#include "api/grpc/gzip.h"

#include <zlib.h>

#include <array>

#include "core/base/assert.h"

namespace metastore::api {
namespace {

/// The largest window, and a gzip header instead of zlib's.
constexpr int gzip_window_bits = MAX_WBITS + 16;

}  // namespace

Result<std::string, GrpcStatus> gunzip(BytesView compressed, std::uint64_t bytes_max) {
  z_stream stream{};
  ASSERT(inflateInit2(&stream, gzip_window_bits) == Z_OK);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));
  stream.avail_in = static_cast<uInt>(compressed.size());
  std::string message;
  std::array<char, 16'384> piece;
  int status = Z_OK;
  // A gzip file may consist of several members.
  while (status == Z_OK && message.size() <= bytes_max) {
    stream.next_out = reinterpret_cast<Bytef*>(piece.data());
    stream.avail_out = static_cast<uInt>(piece.size());
    status = inflate(&stream, Z_NO_FLUSH);
    message.append(piece.data(), piece.size() - stream.avail_out);
    if (status == Z_STREAM_END && stream.avail_in > 0) status = inflateReset(&stream);
  }
  inflateEnd(&stream);
  if (message.size() > bytes_max) {
    return GrpcStatus{StatusCode::resource_exhausted,
                      "grpc: received message after decompression larger than max " + std::to_string(bytes_max)};
  }
  if (status == Z_STREAM_END) return message;
  return GrpcStatus{StatusCode::internal, "grpc: failed to decompress the received message: invalid gzip data"};
}

}  // namespace metastore::api
