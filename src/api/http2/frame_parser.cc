#include "api/http2/frame_parser.h"

#include <algorithm>

namespace metastore::api::http2 {
namespace {

/// Takes up to `left` bytes, and subtracts them.
BytesView take(BytesView& bytes, std::size_t& left) {
  const BytesView taken = bytes.substr(0, left);
  bytes.remove_prefix(taken.size());
  left -= taken.size();
  return taken;
}

/// What the RFC prescribes for a type of frame.
struct Form {
  enum class Stream : std::uint8_t { any, none, needed };
  Stream stream = Stream::any;
  std::size_t fields_bytes = 0;
  bool has_content = false;
};

Form form_of(const Frame& frame) {
  using enum Form::Stream;
  const std::size_t pad_length = frame.has(flag::padded) ? 1 : 0;
  constexpr std::size_t priority_bytes = 5;
  switch (frame.type) {
    case FrameType::data:
      return {needed, pad_length, true};
    case FrameType::headers:
      return {needed, pad_length + (frame.has(flag::priority) ? priority_bytes : 0), true};
    case FrameType::priority:
      return {needed, priority_bytes};
    case FrameType::reset:
      return {needed, 4};
    case FrameType::settings:
      return {none, frame.has(flag::ack) ? 0 : frame.size / setting_bytes * setting_bytes};
    case FrameType::ping:
      return {none, 8};
    case FrameType::goaway:
      return {none, 8, true};
    case FrameType::window_update:
      return {any, 4};
    case FrameType::continuation:
      return {needed, 0, true};
    default:
      return {any, 0, true};
  }
}

}  // namespace

std::optional<FrameParser::Piece> FrameParser::next(BytesView& bytes) {
  if (bytes.empty() || !take_greeting(bytes)) return std::nullopt;
  const bool is_first = content_left_ + padding_left_ == 0;
  if (is_first && !take_start(bytes)) return std::nullopt;
  const BytesView content = take(bytes, content_left_);
  take(bytes, padding_left_);
  return Piece{content, is_first, content_left_ + padding_left_ == 0};
}

bool FrameParser::take_greeting(BytesView& bytes) {
  if (greeting_left_.empty()) return true;
  const BytesView part = bytes.substr(0, greeting_left_.size());
  if (!greeting_left_.starts_with(part)) {
    failure_ = {Code::protocol_error, "the preface is wrong"};
    return false;
  }
  bytes.remove_prefix(part.size());
  greeting_left_.remove_prefix(part.size());
  return greeting_left_.empty();
}

bool FrameParser::fill(BytesView& bytes, std::size_t size) {
  if (filled_ >= size) return true;
  const std::size_t copied = bytes.copy(start_.data() + filled_, size - filled_);
  bytes.remove_prefix(copied);
  filled_ += copied;
  return filled_ == size;
}

bool FrameParser::take_start(BytesView& bytes) {
  if (!fill(bytes, frame_head_bytes)) return false;
  const BytesView head(start_.data(), frame_head_bytes);
  frame_ = {static_cast<FrameType>(head[3]), static_cast<std::uint8_t>(head[4]), read_31_bits(head.substr(5)),
            read_number(head.substr(0, 3))};
  failure_ = check_head();
  if (failure_ || !fill(bytes, frame_head_bytes + fields_bytes_)) return false;
  filled_ = 0;
  padding_left_ = is_padded() ? padding_bytes() - 1 : 0;
  if (padding_left_ > frame_.size - fields_bytes_) {
    failure_ = {Code::protocol_error, "the padding is longer than its frame"};
    return false;
  }
  content_left_ = frame_.size - fields_bytes_ - padding_left_;
  has_preface_ = true;
  if (frame_.type == FrameType::headers || frame_.type == FrameType::continuation)
    continued_stream_ = frame_.has(flag::end_headers) ? 0 : frame_.stream;
  return true;
}

std::optional<Failure> FrameParser::check_head() {
  if (!has_preface_ && (frame_.type != FrameType::settings || frame_.has(flag::ack)))
    return Failure{Code::protocol_error, "the first frame is not SETTINGS"};
  const bool continues = frame_.type == FrameType::continuation;
  if (continues != (continued_stream_ != 0) || (continues && frame_.stream != continued_stream_))
    return Failure{Code::protocol_error, "a header block is interrupted, or has not begun"};
  if (frame_.type == FrameType::push_promise) return Failure{Code::protocol_error, "a client cannot push"};
  const Form form = form_of(frame_);
  fields_bytes_ = form.fields_bytes;
  if (form.stream == (frame_.stream == 0 ? Form::Stream::needed : Form::Stream::none))
    return Failure{Code::protocol_error, "a frame has a wrong stream"};
  if (frame_.size < fields_bytes_ || frame_.size > (form.has_content ? frame_bytes_max : fields_bytes_))
    return Failure{Code::frame_size_error, "a frame has a wrong size"};
  if (frame_head_bytes + fields_bytes_ > start_.size()) return Failure{Code::enhance_your_calm, "too many settings"};
  return std::nullopt;
}

}  // namespace metastore::api::http2
