// An HTTP/2 client that costs a fraction of a full one, so that it does not limit a server's rate. It sends the bytes
// that nghttp2 would send. Of a unary answer it checks the status and counts the bytes, which it never copies. It
// expects a server that neither pads nor continues frames.
// Source: RFC 9113.
#ifndef METASTORE_TOOLS_BENCH_LEAN_CLIENT_OPENSSL_H_
#define METASTORE_TOOLS_BENCH_LEAN_CLIENT_OPENSSL_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/grpc/grpc.h"
#include "api/http2/http2_header.h"
#include "tools/bench/link_openssl.h"
#include "tools/bench/wire.h"

namespace metastore::bench {

class LeanClient {
 public:
  struct Result {
    std::size_t call = 0;  ///< Calls are numbered from 0 on.
    bool is_ok = false;
    std::string text;
    std::size_t body_bytes = 0;
  };

  LeanClient() {
    api::nghttp2_must(nghttp2_hd_deflate_new(&deflater_, 4'096));
    api::nghttp2_must(nghttp2_hd_inflate_new(&inflater_));
    frame(NGHTTP2_SETTINGS, 0, 0, big_endian(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 2) + big_endian(own_window));
    frame(NGHTTP2_WINDOW_UPDATE, 0, 0, big_endian(own_window));
  }
  ~LeanClient() {
    nghttp2_hd_deflate_del(deflater_);
    nghttp2_hd_inflate_del(inflater_);
  }
  LeanClient(const LeanClient&) = delete;
  LeanClient& operator=(const LeanClient&) = delete;

  std::size_t call(std::string_view path, std::string_view message) {
    const std::size_t number = open(path, nullptr);
    append_message(calls_.back(), message);
    if (!send_body(calls_.back())) blocked_.push_back(number);
    return number;
  }
  /// Begins a streaming call. A message is valid only during `on_message`.
  std::size_t open(std::string_view path, std::function<void(BytesView)> on_message) {
    const std::size_t number = first_ + calls_.size();
    calls_.emplace_back(Call{.result = {number}, .on_message = std::move(on_message)});
    frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream_of(number), headers_for(path));
    return number;
  }
  void send(std::size_t number, std::string_view message) {
    Call& call = calls_.at(number - first_);
    if (call.body.empty()) blocked_.push_back(number);
    append_message(call, message);
  }

  void write_to(std::string& out, std::size_t, std::vector<Result>&) {
    std::erase_if(blocked_, [this](std::size_t number) {
      Call* const call = find(stream_of(number));
      return call == nullptr || send_body(*call);
    });
    out.swap(out_);
  }

  void receive(BytesView bytes, std::vector<Result>& results) {
    const auto take = [&bytes](std::size_t size) {
      const BytesView taken = bytes.substr(0, size);
      bytes.remove_prefix(taken.size());
      return taken;
    };
    while (!bytes.empty()) {
      head_.append(take(api::http2_frame_head_bytes - head_.size()));
      if (head_.size() < api::http2_frame_head_bytes) return;
      const std::size_t size = number_of(BytesView(head_).substr(0, 3));
      const BytesView part = take(size - payload_bytes_);
      const std::size_t stream = number_of(BytesView(head_).substr(5));
      if (head_[3] != NGHTTP2_DATA) {
        payload_.append(part);
      } else if (Call* const call = find(stream); call != nullptr && call->on_message) {
        each_message(call->unfinished, part, call->on_message);
      }
      if ((payload_bytes_ += part.size()) < size) return;
      on_frame(head_[3], head_[4], stream, results);
      head_.clear();
      payload_.clear();
      payload_bytes_ = 0;
    }
  }

  bool has_settings() const { return has_settings_; }
  std::string_view goaway_reason() const { return goaway_reason_; }

 private:
  static constexpr std::size_t own_window = 1 << 30;
  static constexpr std::int64_t frame_bytes_max = 16'384;

  struct Call {
    Result result;
    std::function<void(BytesView)> on_message;  ///< Null for a unary call.
    std::string unfinished;
    std::string body;
    std::int64_t sent_bytes = 0;  ///< Of `body`.
    std::int64_t credit = 0;      ///< The stream's window, less the first one.
    bool has_ended = false;
  };

  static std::size_t stream_of(std::size_t call) { return 2 * call + 1; }
  static std::string big_endian(std::size_t number, std::size_t size = 4) {
    std::string bytes(size, '\0');
    for (; size > 0; number >>= 8) bytes[--size] = static_cast<char>(number);
    return bytes;
  }

  static void append_message(Call& call, BytesView message) {
    call.body.append(big_endian(message.size(), api::message_prefix_bytes));
    append_bytes(call.body, message);
  }

  Call* find(std::size_t stream) {
    return stream == 0 || stream / 2 < first_ || calls_.at(stream / 2 - first_).has_ended
               ? nullptr
               : &calls_[stream / 2 - first_];
  }
  void frame(int type, int flags, std::size_t stream, BytesView payload) {
    out_.append(big_endian(payload.size() << 16 | static_cast<std::size_t>(type << 8 | flags), 5));
    append_bytes(out_.append(big_endian(stream)), payload);
  }

  /// nghttp2 never adds a path to its table, so only the first block changes the table. Later ones can be repeated.
  BytesView headers_for(std::string_view path) {
    if (const auto found = blocks_.find(path); found != blocks_.end()) return found->second;
    const nghttp2_nv headers[] = {api::header(":method", "POST", 0),
                                  api::header(":scheme", "http", 0),
                                  api::header(":path", path, 0),
                                  api::header(":authority", "localhost", 0),
                                  api::header("content-type", "application/grpc", 0),
                                  api::header("te", "trailers", 0)};
    const ssize_t size = nghttp2_hd_deflate_hd(deflater_, block_.data(), block_.size(), headers, std::size(headers));
    ASSERT(size > 0);
    const BytesView block = api::text_of(block_.data(), static_cast<std::size_t>(size));
    if (first_ + calls_.size() > 1) blocks_.emplace(path, block);
    return block;
  }

  /// As far as the windows allow. Returns whether all is sent.
  bool send_body(Call& call) {
    while (call.sent_bytes < std::ssize(call.body)) {
      const std::int64_t left = std::ssize(call.body) - call.sent_bytes;
      const std::int64_t size = std::min({left, frame_bytes_max, window_, stream_window_ + call.credit});
      if (size <= 0) return false;
      frame(NGHTTP2_DATA, size == left && !call.on_message ? NGHTTP2_FLAG_END_STREAM : 0, stream_of(call.result.call),
            BytesView(call.body).substr(call.sent_bytes, size));
      call.sent_bytes += size;
      call.credit -= size;
      window_ -= size;
    }
    call.body.clear();
    call.sent_bytes = 0;
    return true;
  }

  void on_frame(int type, int flags, std::size_t stream, std::vector<Result>& results) {
    Call* const call = find(stream);
    const bool is_asking = (flags & NGHTTP2_FLAG_ACK) == 0;
    if (type == NGHTTP2_SETTINGS && is_asking) return on_settings();
    if (type == NGHTTP2_PING && is_asking) return frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, payload_);
    if (type == NGHTTP2_GOAWAY) goaway_reason_ = payload_.substr(8);
    if (type == NGHTTP2_WINDOW_UPDATE && (stream == 0 || call != nullptr)) {
      (stream == 0 ? window_ : call->credit) += static_cast<std::int64_t>(number_of(payload_));
    }
    if (type == NGHTTP2_DATA && (received_bytes_ += payload_bytes_) > own_window / 2) {
      frame(NGHTTP2_WINDOW_UPDATE, 0, 0, big_endian(std::exchange(received_bytes_, 0)));
    }
    if (type == NGHTTP2_HEADERS && (flags & ~NGHTTP2_FLAG_END_STREAM) != NGHTTP2_FLAG_END_HEADERS) die("odd headers");
    if (call == nullptr) return;
    if (type == NGHTTP2_DATA) call->result.body_bytes += payload_bytes_;
    if (call->on_message && call->result.body_bytes > own_window / 2) {
      frame(NGHTTP2_WINDOW_UPDATE, 0, stream, big_endian(std::exchange(call->result.body_bytes, 0)));
    }
    if (type == NGHTTP2_HEADERS) on_headers(call->result);
    if (type == NGHTTP2_RST_STREAM) call->result.text = "the stream was reset";
    if (type != NGHTTP2_RST_STREAM && (type > NGHTTP2_HEADERS || (flags & NGHTTP2_FLAG_END_STREAM) == 0)) return;
    call->has_ended = true;
    results.push_back(std::move(call->result));
    for (; !calls_.empty() && calls_.front().has_ended; ++first_) calls_.pop_front();
  }

  void on_settings() {
    has_settings_ = true;
    for (BytesView rest = payload_; !rest.empty(); rest.remove_prefix(6)) {
      if (number_of(rest.substr(0, 2)) == NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE)
        stream_window_ = static_cast<std::int64_t>(number_of(rest.substr(2, 4)));
    }
    frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, {});
  }

  void on_headers(Result& result) {
    BytesView rest = payload_;
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv header;
      const ssize_t size = nghttp2_hd_inflate_hd2(inflater_, &header, &flags,
                                                  reinterpret_cast<const std::uint8_t*>(rest.data()), rest.size(), 1);
      if (size < 0) die("headers that cannot be decoded");
      rest.remove_prefix(static_cast<std::size_t>(size));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
      const std::string_view name = api::text_of(header.name, header.namelen);
      const std::string_view value = api::text_of(header.value, header.valuelen);
      if (name == "grpc-status") result.is_ok = value == "0";
      if (name == "grpc-message") result.text = api::percent_decode(value);
    }
    nghttp2_hd_inflate_end_headers(inflater_);
  }

  std::deque<Call> calls_;
  std::size_t first_ = 0;  ///< The number of the first of them.
  std::vector<std::size_t> blocked_;

  std::string out_ = NGHTTP2_CLIENT_MAGIC;
  bool has_settings_ = false;
  std::int64_t window_ = 65'535;
  std::int64_t stream_window_ = 65'535;
  nghttp2_hd_deflater* deflater_ = nullptr;
  std::array<std::uint8_t, 256> block_;
  std::map<std::string, std::string, std::less<>> blocks_;  ///< By path.

  // The frame that is arriving.
  std::string head_;
  std::string payload_;  ///< Empty for DATA.
  std::size_t payload_bytes_ = 0;
  std::size_t received_bytes_ = 0;  ///< Since the last update of the window.
  nghttp2_hd_inflater* inflater_ = nullptr;
  std::string goaway_reason_;
};

using LeanLink = BasicLink<LeanClient, LeanClient::Result>;
using LeanLinks = std::vector<std::unique_ptr<LeanLink>>;

}  // namespace metastore::bench

#endif  // METASTORE_TOOLS_BENCH_LEAN_CLIENT_OPENSSL_H_
