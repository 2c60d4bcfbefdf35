// Decompresses the headers of one connection's requests. It allocates nothing for a usual request. A block may arrive
// in any pieces; only a field that is cut is copied.
// Source: RFC 7541.
#ifndef METASTORE_API_HTTP2_HEADER_DECODER_H_
#define METASTORE_API_HTTP2_HEADER_DECODER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "api/http2/frame.h"
#include "core/base/bytes.h"

namespace metastore::api::http2 {

class HeaderDecoder {
 public:
  struct Field {
    BytesView name;
    BytesView value;
  };

  /// Calls `visit(name, value)` for each header that this piece of a block completes. False if the block is invalid;
  /// the decoder is then of no more use.
  template <typename Visit>
  [[nodiscard]] bool decode(BytesView piece, bool is_last, const Visit& visit) {
    rest_ = cut_.empty() ? piece : cut_.append(piece);
    for (Field field; next(field);) visit(field.name, field.value);
    return end_piece(is_last);
  }

 private:
  /// A string as it was sent.
  struct Literal {
    BytesView bytes;
    bool is_huffman = false;
  };
  /// The last string that was expanded. Clients with nghttp2 never index a path, and send it with each call.
  struct Expansion {
    std::string coded;
    std::string text;
  };
  /// A row of the dynamic table.
  struct Row {
    std::size_t offset;  ///< In row_bytes_.
    std::size_t name_bytes;
    std::size_t value_bytes;
  };

  /// These return false if the bytes end too early or are invalid.
  bool next(Field& field);
  bool read_number(BytesView& in, int prefix_bits, std::size_t& number);
  bool read_literal(BytesView& in, Literal& literal);
  bool read_field(BytesView& in, bool is_added, Field& field);
  bool expand(const Literal& literal, Expansion& last, BytesView& text);
  bool look_up(std::size_t index, Field& field);
  /// Returns `holds`.
  bool require(bool holds) {
    is_valid_ = is_valid_ && holds;
    return holds;
  }

  bool end_piece(bool is_last);
  void add_row(const Field& field);
  void evict(std::size_t bytes_max);

  BytesView rest_;
  std::string cut_;  ///< The start of a field whose end is still to come.
  bool is_valid_ = true;
  bool has_field_ = false;  ///< In this block.
  Expansion name_;
  Expansion value_;

  std::vector<Row> rows_;  ///< The newest is last.
  std::size_t evicted_ = 0;
  std::string row_bytes_;
  std::size_t table_bytes_ = 0;  ///< As the RFC counts them.
  std::size_t table_bytes_max_ = header_table_bytes;
};

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_HEADER_DECODER_H_
