#include "api/http2/header_encoder.h"

#include <vector>

#include "api/http2/frame.h"
#include "core/base/assert.h"

namespace metastore::api::http2 {

HeaderEncoder::HeaderEncoder() { nghttp2_must(nghttp2_hd_deflate_new(&deflater_, header_table_bytes)); }

HeaderEncoder::~HeaderEncoder() { nghttp2_hd_deflate_del(deflater_); }

BytesView HeaderEncoder::encode(const Headers& headers, Part part) {
  if (!headers.empty()) {
    deflate(headers);
    usual_ = {};
    return block_;
  }
  std::string& known = usual_[static_cast<std::size_t>(part)];
  if (!known.empty()) return known;
  const Headers usual = part == Part::head ? Headers{{":status", "200"}, {"content-type", "application/grpc"}}
                                           : Headers{{"grpc-status", "0"}};
  deflate(usual);
  // A header of one byte is an index. Any other may have changed the table, and so the indexes of the known blocks.
  if (block_.size() == usual.size()) return known = block_;
  usual_ = {};
  return block_;
}

void HeaderEncoder::deflate(const Headers& headers) {
  std::vector<nghttp2_nv> fields;
  fields.reserve(headers.size());
  for (const auto& [name, value] : headers) fields.push_back(header(name, value, NGHTTP2_NV_FLAG_NONE));
  std::string block(nghttp2_hd_deflate_bound(deflater_, fields.data(), fields.size()), '\0');
  const ssize_t size = nghttp2_hd_deflate_hd(deflater_, reinterpret_cast<std::uint8_t*>(block.data()), block.size(),
                                             fields.data(), fields.size());
  ASSERT(size >= 0);
  block.resize(static_cast<std::size_t>(size));
  block_.swap(block);
}

void HeaderEncoder::limit_table(std::size_t bytes) {
  nghttp2_must(nghttp2_hd_deflate_change_table_size(deflater_, bytes));
  usual_ = {};
}

}  // namespace metastore::api::http2
