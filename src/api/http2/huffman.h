// The Huffman code of HTTP/2's headers.
// Source: RFC 7541, 5.2 and appendix B.
#ifndef METASTORE_API_HTTP2_HUFFMAN_H_
#define METASTORE_API_HTTP2_HUFFMAN_H_

#include <string>

#include "core/base/bytes.h"

namespace metastore::api::http2 {

/// Replaces `text`. False if `coded` is invalid.
[[nodiscard]] bool decode_huffman(BytesView coded, std::string& text);

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_HUFFMAN_H_
