// How the transport takes the client's frames. No frame costs more than its own bytes and one search for its stream.
#include <algorithm>
#include <utility>

#include "api/http2/header_encoder.h"
#include "api/http2/transport.h"

namespace metastore::api::http2 {
namespace {

/// Acknowledgements of pings and settings that the client has not taken (CVE-2019-9512, CVE-2019-9515).
constexpr std::size_t acknowledgements_max = 1'000;
/// A header block may exceed the limit on headers by this much. It is then read to its end, so that its request gets a
/// clear error.
constexpr std::uint64_t block_excess_bytes = 1 << 20;

}  // namespace

void Transport::receive(BytesView bytes) {
  while (!has_failed_) {
    const std::optional<Piece> piece = parser_.next(bytes);
    if (parser_.failure()) fail(*parser_.failure());
    if (!piece) return;
    on_piece(*piece);
  }
}

void Transport::on_piece(const Piece& piece) {
  switch (parser_.frame().type) {
    case FrameType::data:
      if (piece.is_first) begin_data();
      return on_data(piece);
    case FrameType::headers:
      if (piece.is_first) begin_headers();
      [[fallthrough]];
    case FrameType::continuation:
      return on_header_block(piece);
    case FrameType::reset: {
      Stream* const stream = stream_of_frame();
      if (has_failed_) return;
      user_.on_reset(stream);
      if (stream != nullptr) close(*stream);
      return;
    }
    case FrameType::settings:
      return on_settings();
    case FrameType::ping:
      return on_ping();
    case FrameType::goaway:
      is_client_leaving_ = true;
      return;
    case FrameType::window_update:
      return on_window_update();
    default:
      return;
  }
}

Stream* Transport::stream_of_frame() {
  const std::int32_t number = parser_.frame().stream;
  if (number > last_seen_ || number % 2 == 0) fail({Code::protocol_error, "a frame's stream has not begun"});
  Stream* const stream = find(number);
  return stream == nullptr || stream->state_.is_reset ? nullptr : stream;
}

void Transport::refuse(Stream& stream, Code code) {
  reset(stream, code);
  user_.on_reset(&stream);
}

void Transport::begin_headers() {
  const Frame& frame = parser_.frame();
  block_bytes_ = 0;
  receiving_ = nullptr;
  is_head_ = frame.stream > last_seen_ && frame.stream % 2 != 0;
  if (!is_head_) {
    receiving_ = stream_of_frame();
    if (receiving_ == nullptr) return;
    if (receiving_->state_.has_request_ended) return refuse(*receiving_, Code::stream_closed);
    if (!frame.has(flag::end_stream)) return refuse(*receiving_, Code::protocol_error);
    receiving_->state_.has_request_ended = true;
    return;
  }
  last_seen_ = frame.stream;
  if (shutdown_ == Shutdown::ended) return;
  if (streams_.size() >= limits_.connection_streams_max)
    return add_control(FrameType::reset, 0, frame.stream,
                       number_bytes(static_cast<std::uint64_t>(Code::refused_stream)));
  last_opened_ = frame.stream;
  receiving_ = found_ = &user_.on_opened();
  receiving_->state_ = {.number = frame.stream,
                        .window = {stream_window_bytes_, stream_window_bytes_},
                        .has_request_ended = frame.has(flag::end_stream)};
  streams_.emplace_hint(streams_.end(), frame.stream, receiving_);
}

void Transport::on_header_block(const Piece& piece) {
  if (has_failed_) return;
  const Frame& frame = parser_.frame();
  if (piece.is_first) block_bytes_ += frame_head_bytes + frame.size;
  if (block_bytes_ > block_excess_bytes && block_bytes_ - block_excess_bytes > limits_.header_bytes_max)
    return fail({Code::enhance_your_calm, "the headers are too large (--limits=header_bytes_max)"});
  const bool is_last = piece.is_last && frame.has(flag::end_headers);
  // A block that is dropped changes the table of headers too.
  const bool is_valid = decoder_.decode(piece.content, is_last, [this](std::string_view name, std::string_view value) {
    if (receiving_ != nullptr && is_head_) user_.on_header(*receiving_, name, value);
  });
  if (!is_valid) return fail({Code::compression_error, "a header block cannot be decoded"});
  if (!is_last) return;
  if (receiving_ != nullptr && is_head_) user_.on_head_complete(*receiving_);
  if (receiving_ != nullptr && receiving_->state_.has_request_ended) user_.on_request_end(*receiving_);
}

void Transport::begin_data() {
  const Frame& frame = parser_.frame();
  const auto size = static_cast<std::int64_t>(frame.size);
  // The connection's window never closes. Requests that wait would fill it, and block those that have room.
  window_.left -= size;
  refill(window_, 0, window_.size / 2);
  receiving_ = stream_of_frame();
  if (receiving_ == nullptr) return;
  Stream::State& state = receiving_->state_;
  if (state.has_request_ended) return refuse(*receiving_, Code::stream_closed);
  // The client may not know yet that the first window is smaller than HTTP/2's own (RFC 9113, 6.9.3).
  const std::int64_t slack =
      are_settings_acknowledged_ ? 0 : std::max<std::int64_t>(first_window_bytes - stream_window_bytes_, 0);
  if (size > 0 && size > state.window.left + slack) return refuse(*receiving_, Code::flow_control_error);
  state.has_request_ended = frame.has(flag::end_stream);
  if (const std::size_t padding = parser_.padding_bytes(); padding > 0 && !state.has_request_ended)
    add_control(FrameType::window_update, 0, frame.stream, number_bytes(padding));
}

void Transport::on_data(const Piece& piece) {
  if (receiving_ != nullptr && !piece.content.empty()) {
    receiving_->state_.window.left -= std::ssize(piece.content);
    user_.on_body(*receiving_, piece.content);
  }
  if (receiving_ != nullptr && piece.is_last && receiving_->state_.has_request_ended) user_.on_request_end(*receiving_);
}

void Transport::acknowledge(FrameType type, BytesView payload) {
  if (has_failed_) return;
  if (++acknowledgements_ > acknowledgements_max)
    return fail({Code::enhance_your_calm, "too many frames that need an answer"});
  add_control(type, flag::ack, 0, payload);
}

void Transport::on_settings() {
  if (parser_.frame().has(flag::ack)) {
    are_settings_acknowledged_ = true;
    return;
  }
  for (BytesView rest = parser_.fields(); !rest.empty(); rest.remove_prefix(setting_bytes))
    on_setting(static_cast<Setting>(read_number(rest.substr(0, 2))), read_number(rest.substr(2, 4)));
  acknowledge(FrameType::settings, {});
}

void Transport::on_setting(Setting setting, std::uint32_t value) {
  if (setting == Setting::header_table_size) encoder_->limit_table(value);
  if ((setting == Setting::enable_push && value > 1) ||
      (setting == Setting::max_frame_size && (value < frame_bytes_max || value >= 1 << 24))) {
    fail({Code::protocol_error, "a setting has an invalid value"});
  }
  if (setting != Setting::initial_window_size) return;
  if (value > window_bytes_max) return fail({Code::flow_control_error, "a window is too large"});
  first_send_window_ = value;
  has_other_first_window_ = true;
}

void Transport::on_ping() {
  if (parser_.frame().has(flag::ack)) {
    if (parser_.fields() == shutdown_ping && is_announcing_shutdown()) end_shutdown();
    return;
  }
  acknowledge(FrameType::ping, parser_.fields());
  if (!has_failed_) user_.on_ping();
}

void Transport::on_window_update() {
  const std::int64_t increment = read_31_bits(parser_.fields());
  if (parser_.frame().stream == 0) {
    if (increment == 0) return fail({Code::protocol_error, "a window grows by nothing"});
    if (send_window_ + increment > window_bytes_max) return fail({Code::flow_control_error, "a window is too large"});
    send_window_ += increment;
    return;
  }
  Stream* const stream = stream_of_frame();
  if (stream == nullptr) return;
  if (increment == 0) return refuse(*stream, Code::protocol_error);
  if (send_window(*stream) + increment > window_bytes_max) return refuse(*stream, Code::flow_control_error);
  stream->state_.credit += increment;
  if (stream->queue_ == &blocked_) stream->move_to(due_);
}

}  // namespace metastore::api::http2
