#include "api/http/http2_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <limits>

#include "api/http/http2_header.h"
#include "api/http/http2_stream.h"
#include "core/base/assert.h"

namespace metastore::api {
namespace {

/// The client has read the announcement of a shutdown once it answers this ping.
constexpr std::array<std::uint8_t, 8> shutdown_ping = {'s', 'h', 'u', 't', 'd', 'o', 'w', 'n'};

/// The memory of an open stream without its messages: ours, nghttp2's, and the strings of its headers.
constexpr std::uint64_t stream_bytes = 2'048;
/// A connection keeps so many closed streams for its next calls.
constexpr std::size_t unused_streams_max = 256;

}  // namespace

void Http2Session::Deleter::operator()(nghttp2_session* session) const { nghttp2_session_del(session); }

/// The functions that nghttp2 calls. After terminate() they ignore what still arrives.
struct Http2Session::Callbacks {
  static Http2Session& self(void* user) { return *static_cast<Http2Session*>(user); }

  static int on_begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    Http2Session& session = self(user);
    if (session.is_terminated_ || frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    session.open_stream(frame->hd.stream_id);
    return 0;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name, std::size_t name_size,
                       const std::uint8_t* value, std::size_t value_size, std::uint8_t, void* user) {
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    if (Stream* stream = self(user).find_stream(frame->hd.stream_id)) {
      stream->headers.add(text_of(name, name_size), text_of(value, value_size));
    }
    return 0;
  }

  static int on_frame_received(nghttp2_session*, const nghttp2_frame* frame, void* user) {
    Http2Session& session = self(user);
    if (session.is_terminated_) return 0;
    session.has_settings_ = true;
    switch (frame->hd.type) {
      case NGHTTP2_PING:
        if ((frame->hd.flags & NGHTTP2_FLAG_ACK) != 0) {
          const bool is_shutdowns = std::equal(shutdown_ping.begin(), shutdown_ping.end(), frame->ping.opaque_data);
          if (is_shutdowns && session.is_announcing_shutdown()) session.end_shutdown();
          return 0;
        }
        if (!session.flood_guard_.on_ping(session.now_, session.streams_.size() > session.unused_.size())) {
          session.terminate(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
        }
        return 0;
      case NGHTTP2_RST_STREAM:
        // A client may end any number of its watches at once.
        if (const Stream* stream = session.find_stream(frame->hd.stream_id); stream != nullptr && stream->was_served)
          return 0;
        if (!session.flood_guard_.on_reset(session.now_)) {
          session.account_.report(&Limits::resets_burst_max, "closed: it resets too many calls");
          session.terminate(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_resets");
        }
        return 0;
      case NGHTTP2_HEADERS:
      case NGHTTP2_DATA: {
        Stream* stream = session.find_stream(frame->hd.stream_id);
        if (stream == nullptr) return 0;
        stream->has_request_ended = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
        if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
          stream->headers.is_http() ? session.on_http_headers(*stream) : session.on_grpc_headers(*stream);
        }
        if (!stream->has_request_ended || stream->is_request_ignored) return 0;
        session.unfinished_.remove(stream->unfinished);
        session.release(*stream);
        stream->is_http ? session.on_http_request_end(*stream) : session.on_grpc_request_end(*stream);
        return 0;
      }
      default:
        return 0;
    }
  }

  static int on_data(nghttp2_session* handle, std::uint8_t, std::int32_t id, const std::uint8_t* data, std::size_t size,
                     void* user) {
    Http2Session& session = self(user);
    // The connection's window never closes. Requests that wait would fill it, and block those that have room.
    nghttp2_must(nghttp2_session_consume_connection(handle, size));
    Stream* stream = session.is_terminated_ ? nullptr : session.find_stream(id);
    if (stream == nullptr) return 0;
    const BytesView bytes = text_of(data, size);
    if (!stream->is_request_ignored) {
      stream->is_http ? session.on_http_body(*stream, bytes) : session.on_grpc_body(*stream, bytes);
    }
    session.pace(*stream, size);
    return 0;
  }

  static int on_stream_closed(nghttp2_session*, std::int32_t id, std::uint32_t, void* user) {
    if (Stream* stream = self(user).find_stream(id)) self(user).on_stream_close(*stream);
    return 0;
  }

  static int on_frame_sent(nghttp2_session* handle, const nghttp2_frame* frame, void* user) {
    Http2Session& session = self(user);
    // nghttp2 would send the ping first if both were submitted together.
    if (frame->hd.type == NGHTTP2_GOAWAY && session.is_announcing_shutdown()) {
      nghttp2_must(nghttp2_submit_ping(handle, NGHTTP2_FLAG_NONE, shutdown_ping.data()));
    }
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    session.flood_guard_.on_sent();
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    const Stream* stream = session.find_stream(frame->hd.stream_id);
    // The answer is complete before the request: the client need not send the rest (RFC 9113, 8.1).
    if (stream != nullptr && !stream->has_request_ended) {
      nghttp2_must(nghttp2_submit_rst_stream(handle, NGHTTP2_FLAG_NONE, stream->number, NGHTTP2_NO_ERROR));
    }
    return 0;
  }

  /// Returns how much of the answer goes into the next frame. send_data() writes it.
  static ssize_t read_body(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t size, std::uint32_t* flags,
                           nghttp2_data_source* source, void* user) {
    const Stream& stream = *static_cast<const Stream*>(source->ptr);
    const std::uint64_t unsent = stream.body.unsent_bytes();
    if (unsent == 0 && !stream.is_answer_complete) return NGHTTP2_ERR_DEFERRED;
    if (unsent == 0 && stream.is_answer_broken) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;  // Resets the stream.
    const bool is_last = unsent <= size && stream.is_answer_complete && !stream.is_answer_broken;
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY | (is_last ? NGHTTP2_DATA_FLAG_EOF : 0);
    if (is_last && !stream.is_http) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      self(user).submit_trailers(stream);
    }
    return static_cast<ssize_t>(std::min<std::uint64_t>(unsent, size));
  }

  static int send_data(nghttp2_session*, nghttp2_frame*, const std::uint8_t* frame_head, std::size_t size,
                       nghttp2_data_source* source, void* user) {
    Http2Session& session = self(user);
    if (session.out_->size() >= session.out_bytes_max_) return NGHTTP2_ERR_WOULDBLOCK;
    session.out_->append(text_of(frame_head, http2_frame_head_bytes));
    Stream& stream = *static_cast<Stream*>(source->ptr);
    const std::uint64_t payload = stream.body.send(size, *session.out_);
    session.waiting_bytes_ -= size;
    stream.taking.on_moved(size);
    stream.was_served = stream.is_counted;
    if (!stream.has_ended && payload > 0) {
      if (stream.drained_bytes == 0) session.draining_.push_back(&stream);
      stream.drained_bytes += payload;
    }
    return 0;
  }
};

Http2Session::Http2Session(const SessionOptions& options, RequestIds& ids, Account& account)
    : options_(options), ids_(ids), account_(account), flood_guard_(options) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_must(nghttp2_session_callbacks_new(&callbacks));
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::on_begin_headers);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame_received);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_stream_closed);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::on_frame_sent);
  nghttp2_session_callbacks_set_send_data_callback(callbacks, Callbacks::send_data);

  nghttp2_option* option = nullptr;
  nghttp2_must(nghttp2_option_new(&option));
  // nghttp2 would limit resets by its own clock (decisions: nghttp2 for clients). FloodGuard uses the given time
  // instead.
  nghttp2_option_set_stream_reset_rate_limit(option, std::numeric_limits<std::uint64_t>::max(),
                                             std::numeric_limits<std::uint64_t>::max());
  // nghttp2 would keep closed streams for their priorities, as many as may be open: without limit.
  nghttp2_option_set_no_closed_streams(option, 1);
  // nghttp2 would refuse an :authority that is a URL, which etcd's clients send. RequestHead checks headers instead.
  nghttp2_option_set_no_http_messaging(option, 1);
  // A stream's window opens only when its request has room (http2_session_room.cc).
  nghttp2_option_set_no_auto_window_update(option, 1);

  nghttp2_session* session = nullptr;
  nghttp2_must(nghttp2_session_server_new2(&session, callbacks, this, option));
  session_.reset(session);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);

  const auto setting = [](std::uint64_t value, std::uint64_t max) {
    return static_cast<std::uint32_t>(std::min(value, max));
  };
  constexpr std::uint64_t window_max = std::numeric_limits<std::int32_t>::max();
  constexpr std::uint64_t any = std::numeric_limits<std::uint32_t>::max();
  const Limits& limits = options_.limits;
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, setting(limits.connection_streams_max, any)},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, setting(limits.stream_window_bytes, window_max)},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, setting(limits.header_bytes_max, any)},
  };
  nghttp2_must(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings, std::size(settings)));
  nghttp2_must(nghttp2_session_set_local_window_size(
      session, NGHTTP2_FLAG_NONE, 0, static_cast<std::int32_t>(setting(limits.connection_window_bytes, window_max))));
}

Http2Session::~Http2Session() = default;

Http2Session::Stream& Http2Session::open_stream(std::int32_t number) {
  if (unused_.empty()) {
    streams_.push_back(std::make_unique<Stream>(options_, account_, streams_.size()));
    unused_.push_back(streams_.back().get());
  }
  Stream& stream = *unused_.back();
  unused_.pop_back();
  stream.number = number;
  unfinished_.on_part(stream.unfinished, now_);
  nghttp2_must(nghttp2_session_set_stream_user_data(session_.get(), number, &stream));
  return stream;
}

Http2Session::Stream* Http2Session::find_stream(std::int32_t number) const {
  return static_cast<Stream*>(nghttp2_session_get_stream_user_data(session_.get(), number));
}

Http2Session::Stream& Http2Session::find_call(StreamId id) {
  Stream* stream = find_stream(id.value());
  ASSERT(stream != nullptr);
  ASSERT(stream->has_begun);
  ASSERT(!stream->has_ended);
  return *stream;
}

void Http2Session::receive(BytesView bytes, Instant now, std::vector<CallEvent>& events) {
  if (is_terminated_) return;
  now_ = now;
  if (!begun_at_) begun_at_ = now;
  events_ = &events;
  const ssize_t taken =
      nghttp2_session_mem_recv(session_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (taken == NGHTTP2_ERR_FLOODED) {
    terminate(NGHTTP2_ENHANCE_YOUR_CALM, "too many frames that need an answer");
  } else if (taken < 0) {
    terminate(NGHTTP2_PROTOCOL_ERROR, nghttp2_strerror(static_cast<int>(taken)));
  }
  events_ = nullptr;
}

void Http2Session::on_stream_close(Stream& stream) {
  unfinished_.remove(stream.unfinished);
  waiting_bytes_ -= stream.body.unsent_bytes();
  cancel_call(stream, *events_);
  if (stream.drained_bytes > 0) std::erase(draining_, &stream);
  release(stream);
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

void Http2Session::count_received(Stream& stream) {
  const std::uint64_t bytes = stream.reader.held_bytes() + (stream.message ? stream.message->size() : 0) +
                              stream.head.context.credentials.token.size() +
                              (stream.request ? stream.request_head_bytes + stream.request->body.size() : 0);
  received_bytes_ += bytes - std::exchange(stream.received_bytes, bytes);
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
  events.push_back(stream.is_http ? CallEvent(HttpCanceled{StreamId(stream.number)}) : CallCanceled{stream.id});
}

void Http2Session::cancel_all(std::vector<CallEvent>& events) {
  for (const auto& stream : streams_) cancel_call(*stream, events);
}

void Http2Session::refuse(Stream& stream, const GrpcStatus& status) {
  unfinished_.remove(stream.unfinished);
  stream.is_request_ignored = true;
  release(stream);
  stream.reader.clear();
  stream.message.reset();
  stream.request.reset();
  count_received(stream);
  cancel_call(stream, *events_);
  if (stream.is_http) {
    // A response would keep the stream open until the client reads it, and earlier responses still wait.
    if (waiting_bytes_ > 0 && !account_.has_room(Pool::requests)) {
      return nghttp2_must(
          nghttp2_submit_rst_stream(session_.get(), NGHTTP2_FLAG_NONE, stream.number, NGHTTP2_REFUSED_STREAM));
    }
    return send_response(stream, {.head = HttpResponse{status.http_status, plain_text, status.message + '\n'},
                                  .end = ResponseParts::End::whole});
  }
  // A complete answer stays as it is.
  if (!stream.is_answer_complete) end_answer(stream, status);
}

void Http2Session::begin_answer(Stream& stream, const HeaderList& headers) {
  stream.has_answer_headers = true;
  nghttp2_data_provider provider{};
  provider.source.ptr = &stream;
  provider.read_callback = Callbacks::read_body;
  nghttp2_must(nghttp2_submit_response(session_.get(), stream.number, headers.data(), headers.size(), &provider));
}

void Http2Session::resume(Stream& stream) {
  // It fails if nghttp2 has not stopped reading the body.
  const int result = nghttp2_session_resume_data(session_.get(), stream.number);
  ASSERT(result == 0 || result == NGHTTP2_ERR_INVALID_ARGUMENT);
}

void Http2Session::close(std::vector<CallEvent>& events) {
  cancel_all(events);
  is_terminated_ = true;
  is_all_written_ = true;
}

void Http2Session::write_to(std::string& out, std::size_t bytes, std::vector<CallEvent>& events) {
  out_ = &out;
  out_bytes_max_ = out.size() + bytes;
  events_ = &events;
  while (out.size() < out_bytes_max_) {
    const std::uint8_t* data = nullptr;
    const std::size_t before = out.size();
    const ssize_t size = nghttp2_session_mem_send(session_.get(), &data);
    ASSERT(size >= 0);
    out.append(text_of(data, static_cast<std::size_t>(size)));
    if (out.size() == before) {
      is_all_written_ = is_terminated_;
      break;
    }
  }
  for (Stream* stream : std::exchange(draining_, {})) {
    const std::uint64_t drained = std::exchange(stream->drained_bytes, 0);
    if (stream->has_ended) continue;
    if (!stream->is_http) {
      events.push_back(StreamDrained{stream->id, drained});
    } else if (stream->body.unsent_bytes() == 0) {
      events.push_back(HttpDrained{StreamId(stream->number)});
    }
  }
  out_ = nullptr;
  events_ = nullptr;
}

std::uint64_t Http2Session::held_bytes() const {
  return received_bytes_ + (streams_.size() - streaming_calls_) * stream_bytes;
}

std::size_t Http2Session::waiting_frames() const { return nghttp2_session_get_outbound_queue_size(session_.get()); }

std::optional<Instant> Http2Session::unfinished_since() const {
  return has_settings_ ? unfinished_.silent_since() : begun_at_;
}

void Http2Session::begin_shutdown() {
  if (is_terminated_ || shutdown_ != Shutdown::none) return;
  shutdown_ = Shutdown::announced;
  nghttp2_must(nghttp2_submit_shutdown_notice(session_.get()));
}

void Http2Session::end_shutdown() {
  if (is_terminated_ || shutdown_ == Shutdown::ended) return;
  shutdown_ = Shutdown::ended;
  nghttp2_must(nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE,
                                     nghttp2_session_get_last_proc_stream_id(session_.get()), NGHTTP2_NO_ERROR, nullptr,
                                     0));
}

void Http2Session::terminate(std::uint32_t http2_error, std::string_view reason) {
  if (is_terminated_) return;
  is_terminated_ = true;
  // Now, and not as the streams close: what nghttp2 still reads depends on how the bytes were split.
  if (events_ != nullptr) cancel_all(*events_);
  nghttp2_must(nghttp2_submit_goaway(session_.get(), NGHTTP2_FLAG_NONE,
                                     nghttp2_session_get_last_proc_stream_id(session_.get()), http2_error,
                                     reinterpret_cast<const std::uint8_t*>(reason.data()), reason.size()));
}

void Http2Session::refuse_all(std::string_view reason) { terminate(NGHTTP2_ENHANCE_YOUR_CALM, reason); }

void Http2Session::send_ping() { nghttp2_must(nghttp2_submit_ping(session_.get(), NGHTTP2_FLAG_NONE, nullptr)); }

bool Http2Session::is_finished() const {
  if (is_terminated_) return is_all_written_;
  return nghttp2_session_want_read(session_.get()) == 0 && nghttp2_session_want_write(session_.get()) == 0;
}

}  // namespace metastore::api
