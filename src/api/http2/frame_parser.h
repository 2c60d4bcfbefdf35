// Splits a client's bytes into frames, and checks the rules that need no state of a stream. It copies only the head and
// the fixed fields of a frame. Data and header blocks pass through as they arrive.
#ifndef METASTORE_API_HTTP2_FRAME_PARSER_H_
#define METASTORE_API_HTTP2_FRAME_PARSER_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "api/http2/frame.h"
#include "core/base/bytes.h"

namespace metastore::api::http2 {

class FrameParser {
 public:
  /// A frame that arrives whole is one piece.
  struct Piece {
    BytesView content;  ///< A part of what follows the fields, without padding. It may be empty.
    bool is_first = false;
    bool is_last = false;
  };

  /// Takes the next piece from the front of `bytes`. None if more bytes are needed, or if there is a failure().
  /// Requires: no failure() yet.
  std::optional<Piece> next(BytesView& bytes);
  const std::optional<Failure>& failure() const { return failure_; }

  /// These three describe the frame of the last piece, until the next call of next().
  const Frame& frame() const { return frame_; }
  BytesView fields() const { return {start_.data() + frame_head_bytes, fields_bytes_}; }
  /// With the byte that gives its length.
  std::size_t padding_bytes() const { return is_padded() ? 1 + read_number(fields().substr(0, 1)) : 0; }

  /// The client's preface ends with its first SETTINGS.
  bool has_preface() const { return has_preface_; }

 private:
  /// HTTP/2 has six settings.
  static constexpr std::size_t settings_max = 32;

  bool is_padded() const { return frame_.type <= FrameType::headers && frame_.has(flag::padded); }
  /// These return false if more bytes are needed, or at a failure.
  bool take_greeting(BytesView& bytes);
  bool take_start(BytesView& bytes);
  bool fill(BytesView& bytes, std::size_t size);
  /// Sets `fields_bytes_`.
  std::optional<Failure> check_head();

  BytesView greeting_left_ = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  bool has_preface_ = false;
  std::array<char, frame_head_bytes + settings_max * setting_bytes> start_{};  ///< The head and the fields.
  std::size_t filled_ = 0;
  Frame frame_;
  std::size_t fields_bytes_ = 0;
  std::size_t content_left_ = 0;
  std::size_t padding_left_ = 0;
  std::int32_t continued_stream_ = 0;  ///< Its header block is not complete.
  std::optional<Failure> failure_;
};

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_FRAME_PARSER_H_
