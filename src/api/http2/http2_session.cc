#include "api/http2/http2_session.h"

#include <algorithm>

#include "api/calls/recount.h"
#include "api/grpc/rpc.h"
#include "api/http2/http2_stream.h"
#include "api/json/json_gateway.h"
#include "core/base/assert.h"
#include "core/base/text.h"

namespace metastore::api {
namespace {

/// A connection keeps so many closed streams for its next calls.
constexpr std::size_t unused_streams_max = 256;

/// A status as a header. An error text can quote what the client sent, and clients refuse long headers.
std::string status_text(const GrpcStatus& status) {
  constexpr std::size_t text_bytes_max = 2'048;
  return percent_encode(std::string_view(status.message).substr(0, text_bytes_max));
}

http2::Headers headers_of(const HttpResponse& response, bool is_whole) {
  http2::Headers headers = {{":status", std::to_string(response.status)}};
  const std::string lines = header_lines(response, is_whole);
  for (std::string_view rest = lines; !rest.empty(); rest.remove_prefix(rest.find('\n') + 1)) {
    const std::string_view line = rest.substr(0, rest.find('\r'));
    const std::size_t colon = line.find(':');
    headers.emplace_back(lower_case(line.substr(0, colon)), line.substr(colon + 2));
  }
  return headers;
}

bool streams_json(const HttpRequest& request) {
  if (request.method != "POST" || !is_json_path(request.target) || request.header("content-length")) return false;
  const auto method = find_json_method(request);
  return method && rpc_type(method.value()).streams_requests;
}

}  // namespace

Http2Session::Http2Session(const SessionOptions& options, RequestIds& ids, Account& account)
    : options_(options), ids_(ids), account_(account), transport_(options_.limits, *this), flood_guard_(options) {}

Http2Session::~Http2Session() = default;

void Http2Session::receive(BytesView bytes, Instant now, std::vector<CallEvent>& events) {
  if (is_closed_) return;
  now_ = now;
  if (!begun_at_) begun_at_ = now;
  events_ = &events;
  transport_.receive(bytes);
  events_ = nullptr;
}

http2::Stream& Http2Session::on_opened() {
  if (unused_.empty()) {
    streams_.push_back(std::make_unique<Stream>(options_, account_, streams_.size()));
    unused_.push_back(streams_.back().get());
  }
  Stream& stream = *unused_.back();
  unused_.pop_back();
  unfinished_.on_part(stream.unfinished, now_);
  stream.sending.update(0, 1, now_);
  return stream;
}

void Http2Session::on_header(http2::Stream& stream, std::string_view name, std::string_view value) {
  static_cast<Stream&>(stream).headers.add(name, value);
}

void Http2Session::on_head_complete(http2::Stream& opened) {
  auto& stream = static_cast<Stream&>(opened);
  stream.headers.is_http() ? on_http_headers(stream) : on_grpc_headers(stream);
}

void Http2Session::on_body(http2::Stream& opened, BytesView bytes) {
  auto& stream = static_cast<Stream&>(opened);
  if (!stream.is_request_ignored) stream.is_http ? on_http_body(stream, bytes) : on_grpc_body(stream, bytes);
  if (!reservations_.pace(stream)) refuse_at(account_.budget().limit(Pool::requests), stream);
  count_received(stream);
  const std::uint64_t awaited_bytes = std::max(stream.reservation.bytes(), stream.reader.expected_bytes()) + 1;
  stream.sending.update(bytes.size(), stream.is_arriving() ? awaited_bytes : 0, now_);
}

void Http2Session::on_request_end(http2::Stream& opened) {
  auto& stream = static_cast<Stream&>(opened);
  if (stream.is_request_ignored) return;
  unfinished_.remove(stream.unfinished);
  reservations_.release(stream);
  stream.is_http ? on_http_request_end(stream) : on_grpc_request_end(stream);
}

void Http2Session::on_reset(const http2::Stream* stream) {
  // A client may end any number of its watches at once.
  if (stream != nullptr && static_cast<const Stream*>(stream)->was_served) return;
  if (flood_guard_.on_reset(now_)) return;
  account_.report(&Limits::resets_burst_max, "closed: it resets too many calls");
  refuse_all("too_many_resets");
}

void Http2Session::on_ping() {
  if (!allows_all_pings_ && !flood_guard_.on_ping(now_, streams_.size() > unused_.size())) refuse_all("too_many_pings");
}

void Http2Session::on_sent(http2::Stream& opened, std::uint64_t bytes, std::uint64_t message_bytes) {
  auto& stream = static_cast<Stream&>(opened);
  replace_part(waiting_bytes_, bytes, 0);
  stream.taking.update(bytes, stream.body.unsent_bytes(), account_.budget().now);
  stream.was_served = stream.is_counted;
  if (stream.has_ended || message_bytes == 0) return;
  if (stream.drained_bytes == 0) draining_.push_back(&stream);
  stream.drained_bytes += message_bytes;
}

void Http2Session::on_failed() {
  if (events_ != nullptr) cancel_all(*events_);
}

Http2Session::Stream& Http2Session::find_call(StreamId id) {
  auto* const stream = static_cast<Stream*>(transport_.find(id.value()));
  ASSERT(stream != nullptr);
  ASSERT(stream->has_begun);
  ASSERT(!stream->has_ended);
  return *stream;
}

void Http2Session::on_closed(http2::Stream& closed) {
  auto& stream = static_cast<Stream&>(closed);
  unfinished_.remove(stream.unfinished);
  replace_part(waiting_bytes_, stream.body.unsent_bytes(), 0);
  cancel_call(stream, *events_);
  if (stream.drained_bytes > 0) std::erase(draining_, &stream);
  reservations_.release(stream);
  if (stream.is_counted) {
    --streaming_calls_;
    account_.close_stream();
  }
  static_cast<CallState&>(stream) = CallState();
  stream.head.context.credentials.token.shrink_to_fit();
  stream.headers.clear();
  stream.reader.clear();
  stream.body.clear();
  count_received(stream);
  if (unused_.size() < unused_streams_max && account_.budget().allows_spare_buffers())
    return unused_.push_back(&stream);
  streams_.back()->place = stream.place;
  std::swap(streams_[stream.place], streams_.back());
  streams_.pop_back();
}

bool Http2Session::use_room(Instant now) {
  Stream* const reserved = is_closed_ ? nullptr : reservations_.use_room(now);
  if (reserved != nullptr) count_received(*reserved);
  return reserved != nullptr;
}

void Http2Session::count_received(Stream& stream) {
  const std::uint64_t bytes = stream.unreserved_bytes();
  replace_part(received_bytes_, std::exchange(stream.received_bytes, bytes), bytes);
}

void Http2Session::check(Recount& recount) const {
  std::uint64_t received = 0;
  std::uint64_t unsent = 0;
  for (const auto& stream : streams_) {
    received += stream->unreserved_bytes();
    unsent += stream->body.unsent_bytes();
    stream->body.check(recount);
    stream->reservation.check(recount);
  }
  recount.compare("a session's sum of requests", received_bytes_, received);
  recount.compare("a session's sum of responses", waiting_bytes_, unsent);
}

void Http2Session::count_unsent(Stream& stream, std::uint64_t former_bytes) {
  replace_part(waiting_bytes_, former_bytes, stream.body.unsent_bytes());
  stream.taking.update(0, stream.body.unsent_bytes(), account_.budget().now);
}

void Http2Session::begin_call(Stream& stream) {
  if (!stream.is_http) stream.id = ids_.take();
  stream.has_begun = true;
  ++calls_open_;
}

void Http2Session::end_call(Stream& stream) {
  stream.has_ended = true;
  --calls_open_;
}

void Http2Session::cancel_call(Stream& stream, std::vector<CallEvent>& events) {
  if (!stream.has_begun || stream.has_ended) return;
  end_call(stream);
  events.push_back(stream.is_http ? CallEvent(HttpCanceled{StreamId(stream.number())}) : CallCanceled{stream.id});
}

void Http2Session::cancel_all(std::vector<CallEvent>& events) {
  for (const auto& stream : streams_) cancel_call(*stream, events);
}

void Http2Session::drop_request(Stream& stream) {
  unfinished_.remove(stream.unfinished);
  stream.is_request_ignored = true;
  reservations_.release(stream);
  stream.reader.clear();
  stream.message.reset();
  stream.request.reset();
  count_received(stream);
  cancel_call(stream, *events_);
}

void Http2Session::refuse(Stream& stream, const GrpcStatus& status) {
  drop_request(stream);
  if (stream.is_http) {
    if (stream.has_answer_ended()) return;
    if (stream.has_answer_begun()) return transport_.reset(stream, http2::Code::internal_error);
    // A response would keep the stream open until the client reads it, and earlier responses still wait.
    if (waiting_bytes_ > 0 && !account_.has_room_for_small_call())
      return transport_.reset(stream, http2::Code::refused_stream);
    return send_response(stream, {.head = HttpResponse{status.http_status, plain_text, status.message + '\n'},
                                  .end = ResponseParts::End::whole});
  }
  // A complete answer stays as it is.
  if (!stream.has_answer_ended()) end_answer(stream, status);
}

void Http2Session::close(std::vector<CallEvent>& events) {
  cancel_all(events);
  is_closed_ = true;
}

void Http2Session::write_to(Rope& out, std::size_t bytes, std::vector<CallEvent>& events) {
  events_ = &events;
  if (transport_.write_to(out, bytes)) flood_guard_.on_sent();
  for (Stream* stream : std::exchange(draining_, {})) {
    const std::uint64_t drained = std::exchange(stream->drained_bytes, 0);
    if (stream->has_ended) continue;
    if (!stream->is_http) {
      events.push_back(StreamDrained{stream->id, drained});
    } else if (stream->body.unsent_bytes() == 0) {
      events.push_back(HttpDrained{StreamId(stream->number())});
    }
  }
  events_ = nullptr;
}

std::uint64_t Http2Session::held_bytes() const {
  return received_bytes_ + (streams_.size() - streaming_calls_) * open_call_bytes;
}

bool Http2Session::has_finite_calls() const {
  const auto is_backup = [](const auto& stream) { return stream->head.method == kv::Method::snapshot; };
  return streams_.size() - unused_.size() > streaming_calls_ || std::ranges::any_of(streams_, is_backup);
}

std::optional<Instant> Http2Session::unfinished_since() const {
  return transport_.has_preface() ? unfinished_.silent_since() : begun_at_;
}

void Http2Session::refuse_at(Limit limit, Stream& stream) {
  account_.report(limit, "a call is refused");
  // Clients repeat a watch or a read after Unavailable, and give up after other codes.
  refuse(stream, {StatusCode::unavailable, "metastore: too many open calls (" + flag_of(limit) + ")",
                  stream.is_http ? 503 : 200});
}

bool Http2Session::admit(Stream& stream) {
  if (!call_refusal_.empty()) {
    refuse(stream, {StatusCode::unavailable, "metastore: " + std::string(call_refusal_), stream.is_http ? 503 : 200});
    return false;
  }
  Limit limit = nullptr;
  if (!stream.is_http && stream.is_stream()) {
    limit = account_.open_stream();
    stream.is_counted = limit == nullptr;
    streaming_calls_ += stream.is_counted;
  } else if (unused_.empty() && !account_.has_room_for_small_call()) {
    limit = account_.budget().limit(Pool::requests);
    account_.on_refused(Pool::requests);
  }
  if (limit != nullptr) refuse_at(limit, stream);
  return limit == nullptr;
}

void Http2Session::add_holders(Pool pool, Instant since, Instant now, std::vector<Holder>& holders) const {
  // grpc-go opens a window only after its reader has taken a quarter of it, and windows grow to 16 MiB. So a steady
  // reader is silent for longer, which it may be unless its connection is full.
  // Source: inFlow.onRead in its flowcontrol.go, and bdpLimit.
  constexpr std::int64_t usual_window_bytes = 1 << 20;
  const std::int64_t stall_times = std::clamp<std::int64_t>(transport_.first_send_window() / usual_window_bytes, 1, 16);
  const Instant window_due_since = now - (now - since) * stall_times;
  for (const auto& stream : streams_) {
    const bool is_arriving = pool == Pool::requests && stream->is_arriving();
    const Progress& progress = is_arriving ? stream->sending : stream->taking;
    // With an open window, an answer waits for the link.
    const bool is_paused = progress.is_stalled(since) && (is_arriving || transport_.send_window(*stream) <= 0);
    const bool is_stalled =
        is_paused && (pool == Pool::requests || account_.waits_for(pool) || progress.is_stalled(window_due_since));
    // An open call counts among the requests until its answer has left. That is little, unless it stays for ever.
    const bool holds = pool == Pool::answers || is_arriving || (is_stalled && !stream->is_counted);
    if (!holds || !progress.is_behind(since)) continue;
    const std::uint64_t bytes = pool == Pool::answers
                                    ? stream->body.unsent_bytes()
                                    : open_call_bytes + stream->received_bytes + stream->reservation.bytes();
    holders.push_back({account_.connection(), stream->number(), bytes, is_stalled ? 0 : progress.bytes_a_second(now),
                       progress.pause(now)});
  }
}

bool Http2Session::reset(StreamId id, Limit limit, Instant now, std::vector<CallEvent>& events) {
  auto* const stream = static_cast<Stream*>(transport_.find(id.value()));
  if (stream == nullptr || (stream->body.unsent_bytes() == 0 && !stream->is_arriving())) return false;
  const bool takes_status = !stream->has_answer_begun() && (stream->request || stream->reader.expected_bytes() > 0);
  now_ = now;
  events_ = &events;
  if (takes_status) {
    refuse(*stream, {StatusCode::unavailable,
                     "metastore: the request arrives too slowly, and memory is short (" + flag_of(limit) + ")",
                     stream->is_http ? 503 : 200});
  } else {
    drop_request(*stream);
    replace_part(waiting_bytes_, stream->body.unsent_bytes(), 0);
    stream->body.clear();
    stream->taking = {};
    // gRPC reports this code as Internal, after which etcd's client opens its watches again.
    transport_.reset(*stream, http2::Code::internal_error);
  }
  events_ = nullptr;
  return true;
}

void Http2Session::on_grpc_headers(Stream& stream) {
  const std::optional<GrpcStatus> error = stream.headers.parse(now_, stream.head);
  stream.headers.clear();
  if (!grpc_refusal_.empty()) {
    // A refused stream tells the client that it may repeat the call at another address.
    stream.is_request_ignored = true;
    transport_.reset(stream, http2::Code::refused_stream);
    return refuse_all(grpc_refusal_);
  }
  if (error) return refuse(stream, *error);
  if (!admit(stream)) return;
  stream.reader.accept_gzip(stream.head.is_gzip);
  // A unary call still lacks its message. The client of a stream may be silent from here on.
  if (!stream.is_stream()) return count_received(stream);
  unfinished_.remove(stream.unfinished);
  // Its events go before the rest of large replies.
  stream.make_urgent();
  begin_call(stream);
  events_->push_back(
      CallOpened{stream.id, StreamId(stream.number()), stream.head.method, std::move(stream.head.context)});
}

void Http2Session::on_grpc_body(Stream& stream, BytesView bytes) {
  messages_.clear();
  const auto error = stream.reader.read(bytes, messages_);
  if (!messages_.empty()) reservations_.release(stream);
  for (Bytes& message : messages_) {
    if (stream.is_stream()) {
      // The client may not know yet that the stream has ended.
      if (!stream.has_ended) events_->push_back(StreamRequest{stream.id, std::move(message)});
      continue;
    }
    if (stream.message) {
      return refuse(stream, {StatusCode::internal,
                             "cardinality violation: received multiple request messages for non-client-streaming RPC"});
    }
    stream.message = std::move(message);
  }
  if (stream.is_stream() && stream.reader.at_boundary()) {
    unfinished_.remove(stream.unfinished);
  } else {
    unfinished_.on_part(stream.unfinished, now_);
  }
  if (error) refuse(stream, *error);
}

void Http2Session::on_grpc_request_end(Stream& stream) {
  if (!stream.reader.at_boundary()) {
    refuse(stream, {StatusCode::internal, "unexpected EOF"});
  } else if (stream.is_stream()) {
    if (!stream.has_ended) events_->push_back(StreamRequestsEnded{stream.id});
  } else if (!stream.message) {
    refuse(stream,
           {StatusCode::internal, "cardinality violation: received no request message from non-client-streaming RPC"});
  } else if (stream.head.context.deadline <= now_) {
    refuse(stream, {StatusCode::deadline_exceeded, std::string(text(ErrorCode::deadline_exceeded))});
  } else {
    begin_call(stream);
    events_->emplace_back(CallReceived{stream.id, StreamId(stream.number()), stream.head.method,
                                       std::move(*stream.message), std::move(stream.head.context)});
    stream.message.reset();
    count_received(stream);
  }
}

void Http2Session::send(StreamId id, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) {
  Stream& stream = find_call(id);
  const std::uint64_t former_bytes = stream.body.unsent_bytes();
  if (message_bytes.has_value()) stream.body.begin_message(*message_bytes);
  for (Bytes& part : parts) stream.body.add(std::move(part));
  count_unsent(stream, former_bytes);
  stream.has_answer_begun() ? transport_.resume(stream) : transport_.begin_answer(stream);
}

void Http2Session::send_bundle(StreamId id, std::span<Bytes> parts) {
  Stream& stream = find_call(id);
  ASSERT(stream.body.is_complete());
  const std::uint64_t former_bytes = stream.body.unsent_bytes();
  for (Bytes& part : parts) stream.body.add_unframed(std::move(part));
  count_unsent(stream, former_bytes);
  stream.has_answer_begun() ? transport_.resume(stream) : transport_.begin_answer(stream);
}

void Http2Session::finish(StreamId id, const GrpcStatus& status) {
  Stream& stream = find_call(id);
  const bool is_ok = status.code == StatusCode::ok;
  ASSERT(!is_ok || stream.body.is_complete());
  end_call(stream);
  stream.is_request_ignored = !is_ok;
  if (!is_ok) reservations_.release(stream);
  count_received(stream);
  end_answer(stream, status);
}

void Http2Session::finish_unprocessed(StreamId id, const GrpcStatus& status) {
  Stream& stream = find_call(id);
  if (!transport_.is_shutting_down() || stream.is_stream() || stream.has_answer_begun()) return finish(id, status);
  end_call(stream);
  stream.is_request_ignored = true;
  transport_.reset(stream, http2::Code::refused_stream);
}

void Http2Session::end_answer(Stream& stream, const GrpcStatus& status) {
  // Trailers after half a message would reach the client as "unexpected EOF".
  if (!stream.body.is_complete()) {
    if (status.code == StatusCode::deadline_exceeded) transport_.reset(stream, http2::Code::cancel);
    return transport_.end_answer(stream, http2::Ending::reset);
  }
  const bool is_usual = stream.has_answer_begun() && status.code == StatusCode::ok;
  if (is_usual) return transport_.end_answer(stream, http2::Ending::trailers);
  http2::Headers trailers = {{"grpc-status", std::to_string(static_cast<int>(status.code))},
                             {"grpc-message", status_text(status)}};
  if (stream.has_answer_begun()) return transport_.end_answer(stream, http2::Ending::trailers, std::move(trailers));
  // Without a message, the head has the trailers too.
  transport_.begin_answer(stream, {{":status", std::to_string(status.http_status)},
                                   {"content-type", "application/grpc"},
                                   std::move(trailers[0]),
                                   std::move(trailers[1]),
                                   {"grpc-accept-encoding", "identity,gzip"}});
  transport_.end_answer(stream, http2::Ending::head);
}

void Http2Session::on_http_headers(Stream& stream) {
  auto request = stream.headers.http_request();
  stream.headers.clear();
  stream.is_http = true;
  if (!request) return refuse(stream, request.error());
  stream.is_head = request.value().method == "HEAD";
  if (!admit(stream)) return;
  stream.request = std::move(request).value();
  stream.request_head_bytes = stream.request->held_bytes();
  if (streams_json(*stream.request)) {
    stream.splitter.emplace();
    unfinished_.remove(stream.unfinished);
  }
  count_received(stream);
}

void Http2Session::on_http_body(Stream& stream, BytesView bytes) {
  std::string& body = stream.request->body;
  stream.splitter ? on_json_objects(stream, bytes) : void(body.append(bytes));
  if (body.size() > options_.body_bytes_max() && stream.has_begun) {
    stream.is_request_ignored = true;
    reservations_.release(stream);
    std::string().swap(body);
    if (!stream.has_ended) events_->push_back(HttpContinued{StreamId(stream.number()), {}, true, true});
  }
  if (body.size() > options_.body_bytes_max())
    return refuse(stream, {StatusCode::resource_exhausted, body_too_large(options_.body_bytes_max()), 413});
  // The client of a stream may be silent before each of its objects.
  if (stream.splitter && body.empty()) return unfinished_.remove(stream.unfinished);
  unfinished_.on_part(stream.unfinished, now_);
}

void Http2Session::on_json_objects(Stream& stream, BytesView bytes) {
  std::string& object = stream.request->body;
  while (stream.splitter->move(bytes, object) && object.size() <= options_.body_bytes_max()) {
    reservations_.release(stream);
    const StreamId id(stream.number());
    if (!stream.has_begun) {
      begin_call(stream);
      events_->push_back(HttpReceived{id, std::exchange(*stream.request, {}), true});
      stream.request_head_bytes = 0;
    } else if (std::string text = std::exchange(object, {}); !stream.has_ended) {
      events_->push_back(HttpContinued{id, std::move(text)});
    }
  }
}

void Http2Session::on_http_request_end(Stream& stream) {
  if (stream.has_begun) {
    std::string rest = std::exchange(stream.request, std::nullopt)->body;
    if (!stream.has_ended) events_->push_back(HttpContinued{StreamId(stream.number()), std::move(rest), true});
    return count_received(stream);
  }
  // Source: RFC 9113, 8.1.1.
  const auto length = stream.request->header("content-length");
  if (length && *length != std::to_string(stream.request->body.size())) {
    return refuse(stream, {StatusCode::invalid_argument, "invalid HTTP request: Content-Length is wrong", 400});
  }
  begin_call(stream);
  events_->push_back(HttpReceived{StreamId(stream.number()), *std::exchange(stream.request, std::nullopt)});
  count_received(stream);
}

void Http2Session::respond(StreamId id, const ResponseParts& parts) {
  Stream& stream = find_call(id);
  if (parts.end != ResponseParts::End::none) end_call(stream);
  send_response(stream, parts);
}

void Http2Session::send_response(Stream& stream, const ResponseParts& parts) {
  const bool is_whole = parts.end == ResponseParts::End::whole;
  const std::uint64_t former_bytes = stream.body.unsent_bytes();
  if (is_whole && !stream.is_head) stream.body.add_unframed(Bytes::copy_of(parts.head->body));
  for (const std::string& chunk : parts.chunks) stream.body.add_unframed(Bytes::copy_of(chunk));
  count_unsent(stream, former_bytes);
  parts.head ? transport_.begin_answer(stream, headers_of(*parts.head, is_whole)) : transport_.resume(stream);
  if (parts.end == ResponseParts::End::none) return;
  transport_.end_answer(stream, parts.end == ResponseParts::End::broken ? http2::Ending::reset : http2::Ending::body);
}

}  // namespace metastore::api
