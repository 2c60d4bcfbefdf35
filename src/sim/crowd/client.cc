#include "sim/crowd/client.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace metastore::sim::crowd {
namespace {

namespace http2 = api::http2;

/// Just above --grpc-keepalive-min-time.
constexpr Duration ping_interval = Duration::milliseconds(5'100);
/// The window of a stream that only its link limits.
constexpr std::uint64_t open_window_bytes = 4 << 20;
/// More than the response that creates a watcher.
constexpr std::uint64_t created_bytes_max = 1'024;

std::uint64_t number_at_start(BytesView text, int base) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

}  // namespace

Client::Client(Scene& scene, const ClientPlan& plan, Instant origin)
    : scene_(scene), plan_(plan), origin_(origin), socket_(scene.world, plan, *this) {
  Instant first = Instant::never();
  for (const Caller& caller : plan.callers) {
    streams_.push_back({caller, scene.events[caller.key], origin_ + caller.starts});
    first = std::min(first, streams_.back().next_at);
  }
  timer_ = scene_.world.at(first, *this);
  if (plan.is_old) open();
}

bool Client::has_prompt_work() const {
  return std::ranges::any_of(streams_, [](const Stream& stream) {
    return stream.caller.pace == Pace::prompt &&
           (stream.call != nullptr ? stream.call->began : stream.next_at) != Instant::never();
  });
}

void Client::run() {
  const Instant now = scene_.world.now();
  timer_ = scene_.world.after(tick, *this);
  if (!is_open_) open();
  for (Stream& stream : streams_) {
    if (stream.call == nullptr && stream.next_at <= now) begin_call(stream);
    if (stream.call != nullptr) look_at(stream);
  }
  if (now >= pings_at_) {
    pings_at_ = now + ping_interval;
    send_frame(Type::ping, 0, 0, "crowding");
  }
  on_drained();
}

void Client::open() {
  is_open_ = true;
  scene_.network.accept(socket_);
  if (plan_.route == Route::json) return;
  if (plan_.pings) pings_at_ = scene_.world.now() + Duration::seconds(2);
  socket_.send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  send_frame(Type::settings, 0, 0, "");
  // No run moves as much over one connection.
  send_frame(Type::window_update, 0, 0, http2::number_bytes(http2::window_bytes_max - http2::first_window_bytes));
}

void Client::begin_call(Stream& stream) {
  const Caller& caller = stream.caller;
  stream.call = &scene_.calls.emplace_back(Call{&plan_, &caller});
  if (caller.work != Work::watch) stream.call->began = stream.call->behind_since = scene_.world.now();
  stream.request =
      plan_.route == Route::json ? json_request(caller, plan_.asks_to_close) : grpc_request(caller, scene_.revision);
  stream.sent_bytes = stream.received_bytes = stream.granted_bytes = stream.allowed_bytes = 0;
  ++stream.calls;
  if (plan_.route == Route::json || (caller.work == Work::keep_alive && stream.id != 0)) return;
  stream.id = std::exchange(next_id_, next_id_ + 2);
  stream.credit_bytes = 0;
  send_frame(Type::headers, http2::flag::end_headers, stream.id, grpc_headers(caller.work));
}

void Client::look_at(Stream& stream) {
  const Caller& caller = stream.caller;
  Call& call = *stream.call;
  const Instant now = scene_.world.now();
  if (caller.work == Work::watch && call.began == Instant::never() && stream.events < stream.puts.size()) {
    call.began = std::max(stream.puts[stream.events], stream.next_at);
    call.behind_since = std::min(call.behind_since, call.began);
  }
  // A slow stream saves up no more than one frame while it waits for the member.
  const std::uint64_t moved = caller.work == Work::put ? stream.sent_bytes : stream.received_bytes;
  if (stream.allowed_bytes < moved + http2::frame_bytes_max)
    stream.allowed_bytes += caller.bytes_a_second * static_cast<std::uint64_t>(tick.milliseconds()) / 1'000;
  grant(stream);
  if (caller.pace != Pace::paused || call.paused_since != Instant::never()) return;
  const bool is_paused = caller.work == Work::put
                             ? stream.sent_bytes == stream.request.size() / 2 && socket_.has_member_read_all()
                         : plan_.stops_reading ? socket_.is_blocked()
                                               : stream.received_bytes == http2::first_window_bytes;
  if (is_paused) call.paused_since = now;
}

void Client::grant(Stream& stream) {
  const Caller& caller = stream.caller;
  if (plan_.route == Route::json || caller.work == Work::put || caller.work == Work::keep_alive) return;
  if (caller.pace == Pace::paused && !plan_.stops_reading) return;
  const bool is_paced = caller.bytes_a_second > 0;
  const std::uint64_t wanted = is_paced ? stream.allowed_bytes : stream.received_bytes + open_window_bytes;
  if (wanted <= stream.granted_bytes + (is_paced ? 0 : open_window_bytes / 4)) return;
  send_frame(Type::window_update, 0, stream.id, http2::number_bytes(wanted - stream.granted_bytes));
  stream.granted_bytes = wanted;
}

void Client::on_drained() {
  for (bool has_sent = true; has_sent && socket_.has_room();) {
    has_sent = false;
    for (Stream& stream : streams_) has_sent = (stream.call != nullptr && send_part(stream)) || has_sent;
  }
}

bool Client::send_part(Stream& stream) {
  const Caller& caller = stream.caller;
  std::uint64_t end = stream.request.size();
  if (caller.work == Work::put && caller.pace == Pace::paused) end /= 2;
  if (caller.work == Work::put && caller.bytes_a_second > 0) end = std::min(end, stream.allowed_bytes);
  auto bytes = static_cast<std::int64_t>(std::min<std::uint64_t>(end - stream.sent_bytes, http2::frame_bytes_max));
  if (plan_.route != Route::json)
    bytes = std::min({bytes, stream_window_bytes_ + stream.credit_bytes, connection_credit_bytes_});
  if (bytes <= 0) return false;
  const std::string part = stream.request.part(stream.sent_bytes, static_cast<std::uint64_t>(bytes));
  stream.sent_bytes += part.size();
  stream.credit_bytes -= bytes;
  connection_credit_bytes_ -= bytes;
  const bool is_last =
      stream.sent_bytes == stream.request.size() && caller.work != Work::watch && caller.work != Work::keep_alive;
  plan_.route == Route::json ? socket_.send(part)
                             : send_frame(Type::data, is_last ? http2::flag::end_stream : 0, stream.id, part);
  return true;
}

void Client::send_frame(Type type, std::uint8_t flags, std::int32_t stream, BytesView payload) {
  std::string out;
  http2::append_frame(out, type, flags, stream, payload);
  socket_.send(out);
}

std::uint64_t Client::expected_bytes(const Stream& stream) const {
  if (stream.caller.work == Work::put) return 0;
  return plan_.route == Route::json ? stream.caller.bytes / 3 * 4 : stream.caller.bytes;
}

Client::Stream* Client::find(std::int32_t id) {
  const auto found = std::ranges::find(streams_, id, &Stream::id);
  return id == 0 || found == streams_.end() ? nullptr : &*found;
}

void Client::on_bytes(BytesView bytes) { plan_.route == Route::json ? read_http1(bytes) : read_frames(bytes); }

void Client::read_frames(BytesView bytes) {
  while (!bytes.empty()) {
    const bool has_head = in_.size() >= http2::frame_head_bytes;
    const BytesView part = bytes.substr(0, has_head ? data_left_ : http2::frame_head_bytes - in_.size());
    bytes.remove_prefix(part.size());
    if (!has_head || frame_.type != Type::data) in_ += part;
    if (has_head) {
      data_left_ -= part.size();
    } else if (in_.size() == http2::frame_head_bytes) {
      const BytesView head = in_;
      data_left_ = http2::read_number(head.substr(0, 3));
      frame_ = {static_cast<Type>(head[3]), static_cast<std::uint8_t>(head[4]), http2::read_31_bits(head.substr(5))};
    } else {
      return;
    }
    Stream* const stream = find(frame_.stream);
    if (has_head && frame_.type == Type::data && stream != nullptr) on_data(*stream, part.size());
    if (data_left_ > 0) continue;
    on_frame(stream);
    in_.clear();
  }
}

void Client::on_frame(Stream* stream) {
  const BytesView payload = BytesView(in_).substr(http2::frame_head_bytes);
  if (frame_.type == Type::headers) {
    error_.clear();
    const bool is_valid = decoder_.decode(payload, true, [this](BytesView name, BytesView value) {
      if (name == "grpc-status" && value != "0") error_.insert(0, "gRPC status " + std::string(value));
      if (name == "grpc-message" && !value.empty()) error_ += ", " + std::string(value);
    });
    if (!is_valid) error_ = "invalid headers";
    if (stream != nullptr && frame_.has(http2::flag::end_stream)) on_response_end(*stream);
  } else if (frame_.type == Type::reset && stream != nullptr) {
    const std::uint32_t code = http2::read_number(payload);
    const bool is_refusal = code == static_cast<std::uint32_t>(http2::Code::refused_stream);
    finish(*stream, is_refusal ? CallEnd::refused : CallEnd::reset, "RST_STREAM " + std::to_string(code));
  } else if (frame_.type == Type::window_update && (stream != nullptr || frame_.stream == 0)) {
    (stream != nullptr ? stream->credit_bytes : connection_credit_bytes_) += http2::read_31_bits(payload);
  } else if (frame_.type == Type::settings && !frame_.has(http2::flag::ack)) {
    for (BytesView rest = payload; !rest.empty(); rest.remove_prefix(http2::setting_bytes)) {
      if (http2::read_number(rest.substr(0, 2)) == static_cast<std::uint32_t>(http2::Setting::initial_window_size))
        stream_window_bytes_ = http2::read_31_bits(rest.substr(2));
    }
    send_frame(Type::settings, http2::flag::ack, 0, "");
  } else if (frame_.type == Type::ping && !frame_.has(http2::flag::ack)) {
    send_frame(Type::ping, http2::flag::ack, 0, payload);
  } else if (frame_.type == Type::goaway) {
    on_closed();
  }
}

void Client::read_http1(BytesView bytes) {
  while (!bytes.empty()) {
    const BytesView part = bytes.substr(0, data_left_ > 0 ? data_left_ : std::min(bytes.find('\n'), bytes.size()) + 1);
    bytes.remove_prefix(part.size());
    if (data_left_ > 0) {
      data_left_ -= part.size();
      if (error_.empty()) on_data(streams_.front(), part.size());
      if (data_left_ == 0 && part_ == Part::body) on_response_end(streams_.front());
    } else if (in_.append(part).ends_with("\r\n")) {
      on_line(BytesView(in_).substr(0, in_.size() - 2));
      in_.clear();
    }
  }
}

void Client::on_line(BytesView line) {
  constexpr BytesView length = "Content-Length: ";
  if (part_ == Part::trailers) {
    on_response_end(streams_.front());
  } else if (part_ == Part::chunks) {
    data_left_ = number_at_start(line, 16);
    if (data_left_ == 0 && !line.empty()) part_ = Part::trailers;
  } else if (line.starts_with("HTTP/")) {
    error_ = line.starts_with("HTTP/1.1 200") ? "" : line;
    content_bytes_ = UINT64_MAX;
  } else if (line.starts_with(length)) {
    content_bytes_ = number_at_start(line.substr(length.size()), 10);
  } else if (line.empty()) {
    part_ = content_bytes_ == UINT64_MAX ? Part::chunks : Part::body;
    if (part_ == Part::body) data_left_ = content_bytes_;
    if (content_bytes_ == 0) on_response_end(streams_.front());
  }
}

void Client::on_data(Stream& stream, std::uint64_t bytes) {
  if (stream.call == nullptr) return;
  const Caller& caller = stream.caller;
  stream.received_bytes += bytes;
  stream.call->received_bytes += bytes;
  stream.call->answered = std::min(stream.call->answered, socket_.stamp().written);
  grant(stream);
  if (caller.work == Work::keep_alive) return finish(stream, CallEnd::done);
  if (caller.work != Work::watch || caller.pace == Pace::paused) return;
  // The headers of all events together are far smaller than one value.
  if (stream.received_bytes / expected_bytes(stream) == stream.events) return;
  ++stream.events;
  const Instant behind_since = stream.events < stream.puts.size() ? stream.call->behind_since : Instant::never();
  const Instant opened_at = stream.next_at;
  finish(stream, CallEnd::done);
  stream.next_at = opened_at;
  stream.call = &scene_.calls.emplace_back(Call{.client = &plan_, .caller = &caller, .behind_since = behind_since});
  look_at(stream);
}

void Client::on_response_end(Stream& stream) {
  part_ = Part::head;
  const Work work = stream.caller.work;
  if (!error_.empty())
    return finish(stream, stream.received_bytes > created_bytes_max ? CallEnd::reset : CallEnd::refused, error_);
  if (work == Work::watch || work == Work::keep_alive || stream.received_bytes < expected_bytes(stream))
    return finish(stream, CallEnd::reset, "the response ends early");
  if (work == Work::put) {
    stream.puts.push_back(scene_.world.now());
    ++scene_.revision;
  }
  finish(stream, CallEnd::done);
}

void Client::finish(Stream& stream, CallEnd end, std::string error) {
  const Instant now = scene_.world.now();
  // A client that keeps up also notices a failure between two calls.
  const bool keeps_up = stream.caller.pace == Pace::prompt || stream.caller.pace == Pace::fast;
  const bool is_awaited = stream.next_at != Instant::never() && keeps_up &&
                          (end == CallEnd::closed || stream.caller.work == Work::keep_alive);
  if (stream.call == nullptr && !is_awaited) return;
  Call& call = stream.call != nullptr ? *stream.call : scene_.calls.emplace_back(Call{&plan_, &stream.caller});
  call.began = std::min(call.began, now);
  call.finished = now;
  call.ended = socket_.stamp();
  call.end = end;
  call.error = std::move(error);
  stream.call = nullptr;
  const Instant next_at = now + stream.caller.pause;
  const bool goes_on = end == CallEnd::done && stream.calls < stream.caller.calls && next_at < origin_ + calling_time;
  stream.next_at = goes_on ? next_at : Instant::never();
}

void Client::on_closed() {
  timer_.cancel();
  // One stream that is behind is a reason to close the connection of all.
  Instant behind_since = Instant::never();
  for (const Stream& stream : streams_) {
    if (stream.call != nullptr) behind_since = std::min(behind_since, stream.call->behind_since);
  }
  for (Stream& stream : streams_) {
    if (stream.call != nullptr) stream.call->behind_since = behind_since;
    finish(stream, CallEnd::closed, "the connection is closed");
    stream.next_at = Instant::never();
  }
}

}  // namespace metastore::sim::crowd
