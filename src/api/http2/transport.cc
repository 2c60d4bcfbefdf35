#include "api/http2/transport.h"

#include <algorithm>
#include <utility>

#include "api/http2/header_encoder.h"
#include "core/base/assert.h"

namespace metastore::api::http2 {
namespace {

/// While both kinds of streams wait, the urgent ones get so many frames for each frame of the others.
constexpr std::uint64_t urgent_frames = 16;

std::int64_t as_window(std::uint64_t bytes, std::int64_t bytes_max = window_bytes_max) {
  return static_cast<std::int64_t>(std::min(bytes, static_cast<std::uint64_t>(bytes_max)));
}

std::string setting(Setting name, std::uint64_t value) {
  return number_bytes(static_cast<std::uint64_t>(name), 2) + number_bytes(std::min<std::uint64_t>(value, UINT32_MAX));
}

std::string code_bytes(Code code) { return number_bytes(static_cast<std::uint64_t>(code)); }

void append_block(std::string& out, std::int32_t stream, BytesView block, std::uint8_t flags) {
  for (FrameType type = FrameType::headers; !block.empty(); type = FrameType::continuation, flags = 0) {
    const BytesView part = block.substr(0, frame_bytes_max);
    block.remove_prefix(part.size());
    append_frame(out, type, block.empty() ? flags | flag::end_headers : flags, stream, part);
  }
}

/// Acknowledgements of pings and settings that the client has not taken (CVE-2019-9512, CVE-2019-9515).
constexpr std::size_t acknowledgements_max = 1'000;
/// A header block may exceed the limit on headers by this much. It is then read to its end, so that its request gets a
/// clear error.
constexpr std::uint64_t block_excess_bytes = 1 << 20;

}  // namespace

Transport::Transport(const Limits& limits, TransportUser& user)
    : limits_(limits),
      user_(user),
      encoder_(std::make_unique<HeaderEncoder>()),
      window_{as_window(limits.connection_window_bytes), first_window_bytes},
      stream_window_bytes_(as_window(limits.stream_window_bytes)) {
  // grpc-okhttp reads the number of streams as a signed one. etcd leaves it out too.
  const bool has_limit = limits.connection_streams_max <= INT32_MAX;
  add_control(FrameType::settings, 0, 0,
              (has_limit ? setting(Setting::max_concurrent_streams, limits.connection_streams_max) : "") +
                  setting(Setting::initial_window_size, static_cast<std::uint64_t>(stream_window_bytes_)) +
                  setting(Setting::max_header_list_size, limits.header_bytes_max));
  refill(window_, 0, 1);
}

Transport::~Transport() = default;

Stream* Transport::find(std::int32_t number) {
  if (found_ != nullptr && found_->number() == number) return found_;
  const auto place = streams_.find(number);
  return found_ = place == streams_.end() ? nullptr : place->second;
}

void Transport::add_control(FrameType type, std::uint8_t flags, std::int32_t stream, BytesView payload) {
  append_frame(control_, type, flags, stream, payload);
  ++control_frames_;
}

void Transport::refill(ReceiveWindow& window, std::int32_t stream, std::int64_t bytes_min) {
  const std::int64_t lack = window.size - window.left;
  if (lack <= 0 || lack < bytes_min) return;
  window.left = window.size;
  add_control(FrameType::window_update, 0, stream, number_bytes(static_cast<std::uint64_t>(lack)));
}

void Transport::open_window(Stream& stream, std::uint64_t bytes_min) {
  if (stream.state_.has_request_ended || stream.state_.is_reset) return;
  ReceiveWindow& window = stream.state_.window;
  // Until the client has read our settings, its window is larger than ours. It must not overflow there.
  const std::int64_t size = as_window(bytes_min, window_bytes_max - first_window_bytes);
  const bool grows = size > window.size;
  if (grows) window.size = size;
  refill(window, stream.number(), grows ? 1 : window.size / 2);
}

void Transport::begin_answer(Stream& stream, Headers head) {
  ASSERT(!stream.has_answer_begun());
  stream.state_.has_answer_begun = stream.state_.owes_head = true;
  ++heads_owed_;
  stream.head_ = std::move(head);
  resume(stream);
}

void Transport::resume(Stream& stream) {
  if (stream.queue_ == &stream.idle_) stream.move_to(due_);
}

void Transport::end_answer(Stream& stream, Ending ending, Headers trailers) {
  ASSERT(ending == Ending::head ? stream.state_.owes_head : stream.has_answer_begun());
  stream.state_.ending = ending;
  stream.trailers_ = std::move(trailers);
  resume(stream);
}

void Transport::reset(Stream& stream, Code code) {
  if (std::exchange(stream.state_.is_reset, true)) return;
  if (receiving_ == &stream) receiving_ = nullptr;
  add_control(FrameType::reset, 0, stream.number(), code_bytes(code));
  stream.move_to(due_);
}

void Transport::ping() { add_control(FrameType::ping, 0, 0, number_bytes(0, 8)); }

void Transport::add_goaway(std::int32_t last_stream, const Failure& failure) {
  add_control(FrameType::goaway, 0, 0,
              number_bytes(static_cast<std::uint64_t>(last_stream)) + code_bytes(failure.code).append(failure.reason));
}

void Transport::begin_shutdown() {
  if (has_failed_ || shutdown_ != Shutdown::none) return;
  shutdown_ = Shutdown::announced;
  add_goaway(INT32_MAX, {Code::no_error, {}});
  add_control(FrameType::ping, 0, 0, shutdown_ping);
}

void Transport::end_shutdown() {
  if (has_failed_ || std::exchange(shutdown_, Shutdown::ended) == Shutdown::ended) return;
  add_goaway(last_opened_, {Code::no_error, {}});
}

void Transport::dismiss() {
  is_dismissed_ = true;
  // grpcio 1.86 can miss a GOAWAY that comes with the settings, and then never dials again. So that client gets it
  // when it opens its first stream, which it then repeats elsewhere.
  if (!is_grpc_core_) end_shutdown();
}

void Transport::fail(const Failure& failure) {
  if (std::exchange(has_failed_, true)) return;
  receiving_ = nullptr;
  add_goaway(last_opened_, failure);
  user_.on_failed();
}

bool Transport::has_frames_of_streams() const {
  return !due_.empty() || (send_window_ > 0 && !(urgent_.empty() && ordinary_.empty()));
}

bool Transport::is_finished() const {
  if (!control_.empty()) return false;
  if (has_failed_) return !has_frames_of_streams();
  return streams_.empty() && (shutdown_ == Shutdown::ended || is_client_leaving_);
}

bool Transport::write_to(Rope& out, std::size_t bytes) {
  const std::size_t end = out.size() + bytes;
  if (!control_.empty()) out.tail().append(std::exchange(control_, {}));
  has_written_ = true;
  control_frames_ = acknowledgements_ = 0;
  if (std::exchange(has_other_first_window_, false)) {
    while (!blocked_.empty()) blocked_.front()->move_to(due_);
  }
  const std::size_t before = out.size();
  while (out.size() < end && has_frames_of_streams()) {
    if (!due_.empty()) {
      advance(*due_.front(), false, out);
      continue;
    }
    const bool is_urgent = ordinary_.empty() || (!urgent_.empty() && ++turns_ % (urgent_frames + 1) != 0);
    advance(*(is_urgent ? urgent_ : ordinary_).front(), true, out);
  }
  return out.size() > before;
}

void Transport::advance(Stream& stream, bool has_turn, Rope& out) {
  Stream::State& state = stream.state_;
  if (state.is_reset) return close(stream);
  if (std::exchange(state.owes_head, false)) {
    --heads_owed_;
    append_block(out.tail(), state.number, encoder_->encode(std::exchange(stream.head_, {}), HeaderEncoder::Part::head),
                 state.ending == Ending::head ? flag::end_stream : 0);
  }
  const bool has_ended = has_turn && write_data(stream, out);
  if (stream.body.unsent_bytes() > 0)
    return stream.move_to(send_window(stream) <= 0 ? blocked_ : state.is_urgent ? urgent_ : ordinary_);
  if (state.ending == Ending::none) return stream.move_to(stream.idle_);
  if (state.ending == Ending::body && !has_ended)
    append_frame(out.tail(), FrameType::data, flag::end_stream, state.number, {});
  if (state.ending == Ending::trailers)
    append_block(out.tail(), state.number, encoder_->encode(stream.trailers_, HeaderEncoder::Part::trailers),
                 flag::end_stream);
  // After a complete answer, the client need not send the rest of its request (RFC 9113, 8.1).
  if (state.ending == Ending::reset || !state.has_request_ended) {
    append_frame(out.tail(), FrameType::reset, 0, state.number,
                 code_bytes(state.ending == Ending::reset ? Code::internal_error : Code::no_error));
  }
  close(stream);
}

bool Transport::write_data(Stream& stream, Rope& out) {
  const std::int64_t unsent = as_window(stream.body.unsent_bytes());
  const std::int64_t size = std::min({unsent, std::int64_t{frame_bytes_max}, send_window_, send_window(stream)});
  if (size <= 0) return false;
  const bool is_last = size == unsent && stream.state_.ending == Ending::body;
  send_window_ -= size;
  stream.state_.credit -= size;
  const auto bytes = static_cast<std::size_t>(size);
  append_head(out.tail(), {FrameType::data, is_last ? flag::end_stream : std::uint8_t{0}, stream.number(), bytes});
  user_.on_sent(stream, bytes, stream.body.send(bytes, out));
  return is_last;
}

void Transport::close(Stream& stream) {
  streams_.erase(stream.number());
  found_ = nullptr;
  if (receiving_ == &stream) receiving_ = nullptr;
  heads_owed_ -= stream.state_.owes_head;
  stream.head_ = Headers();
  stream.trailers_ = Headers();
  stream.move_to(stream.idle_);
  user_.on_closed(stream);
}

// No frame of the client costs more than its own bytes and one search for its stream.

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
  if (is_dismissed_) end_shutdown();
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
  if (setting == Setting::grpc_true_binary_metadata) is_grpc_core_ = true;
  if (setting == Setting::max_concurrent_streams) refuses_streams_ = value == 0;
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
