// The decoder is compared with nghttp2's, which is written independently.
#include "api/http2/header_decoder.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <vector>

#include "api/http2/header_encoder.h"
#include "api/http2/http2_header.h"
#include "core/base/prng.h"

namespace metastore::api::http2::header_decoder_test {

/// In pieces of random sizes. None if the block is invalid.
std::optional<Headers> decode(HeaderDecoder& decoder, BytesView block, Prng& prng) {
  Headers headers;
  const auto add = [&](BytesView name, BytesView value) { headers.push_back({std::string(name), std::string(value)}); };
  const std::size_t piece_bytes_max = prng.below(2) == 0 ? 3 : 1'000;
  do {
    // A copy, so that the sanitizer sees a view that outlives its piece.
    const std::string piece(block.substr(0, prng.below(piece_bytes_max + 1)));
    block.remove_prefix(piece.size());
    if (!decoder.decode(piece, block.empty(), add)) return std::nullopt;
  } while (!block.empty());
  return headers;
}

class Reference {
 public:
  Reference() { nghttp2_must(nghttp2_hd_inflate_new(&inflater_)); }
  ~Reference() { nghttp2_hd_inflate_del(inflater_); }
  Reference(const Reference&) = delete;
  Reference& operator=(const Reference&) = delete;

  std::optional<Headers> decode(BytesView block) {
    Headers headers;
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field;
      const ssize_t taken = nghttp2_hd_inflate_hd2(
          inflater_, &field, &flags, reinterpret_cast<const std::uint8_t*>(block.data()), block.size(), 1);
      if (taken < 0) return std::nullopt;
      block.remove_prefix(static_cast<std::size_t>(taken));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
      headers.push_back(
          {std::string(text_of(field.name, field.namelen)), std::string(text_of(field.value, field.valuelen))});
    }
    nghttp2_hd_inflate_end_headers(inflater_);
    return headers;
  }

 private:
  nghttp2_hd_inflater* inflater_ = nullptr;
};

/// Names and values repeat. Most values are letters with one other byte, so that Huffman's code makes them shorter.
Headers draw_headers(Prng& prng) {
  const std::vector<std::string> names = {":path", "grpc-timeout", "token", "te", "x", "authorization"};
  Headers headers;
  for (std::uint64_t count = 1 + prng.below(6); count > 0; --count) {
    std::string value(prng.below(20) == 0 ? prng.below(3'000) : 20 * prng.below(3), 'e');
    if (prng.below(2) == 0) value += static_cast<char>(prng.below(256));
    headers.push_back({names[prng.below(names.size())], value});
  }
  return headers;
}

TEST_CASE("headers arrive as they were sent, in any pieces and while the table evicts and changes its size") {
  Prng prng(1, "headers");
  HeaderEncoder encoder;
  HeaderDecoder decoder;
  for (int block = 0; block < 5'000; ++block) {
    if (prng.below(100) == 0) encoder.limit_table(prng.below(2) == 0 ? header_table_bytes : prng.below(500));
    const Headers headers = draw_headers(prng);
    REQUIRE(decode(decoder, encoder.encode(headers, HeaderEncoder::Part::head), prng) == headers);
  }
}

TEST_CASE("each block of one byte is judged as nghttp2 judges it") {
  Prng prng(1, "headers");
  for (int byte = 0; byte < 256; ++byte) {
    const std::string block(1, static_cast<char>(byte));
    HeaderDecoder decoder;
    REQUIRE(decode(decoder, block, prng) == Reference().decode(block));
  }
}

TEST_CASE("damaged header blocks are judged as nghttp2 judges them") {
  Prng prng(1, "headers");
  int refused = 0;
  int accepted = 0;
  for (; refused < 3'000; ++refused) {
    HeaderEncoder encoder;
    HeaderDecoder decoder;
    Reference reference;
    for (;; ++accepted) {
      std::string block(encoder.encode(draw_headers(prng), HeaderEncoder::Part::head));
      if (prng.below(3) == 0) block[prng.below(block.size())] = static_cast<char>(prng.below(256));
      const std::optional<Headers> expected = reference.decode(block);
      REQUIRE(decode(decoder, block, prng) == expected);
      if (!expected) break;
    }
  }
  CHECK(accepted > refused);
}

TEST_CASE("a header of more than 64 KiB is refused before its bytes arrive") {
  const auto ignore = [](BytesView, BytesView) {};
  CHECK(HeaderDecoder().decode("\x04\x7f\x81\xff\x03", false, ignore));
  CHECK(!HeaderDecoder().decode("\x04\x7f\x82\xff\x03", false, ignore));
}

}  // namespace metastore::api::http2::header_decoder_test
