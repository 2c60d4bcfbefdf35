// Beast asserts that a last chunk arrives with at least five bytes (1.74 and 1.81, parse_chunk_header). But "0", CR, LF
// and CR may arrive first, which is four. Without the assertion it asks for more, as it should.
#define BOOST_DISABLE_ASSERTS

#include "api/http/http1_session.h"

#include <algorithm>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/beast/http/string_body.hpp>
#include <limits>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"

namespace metastore::api {
namespace {

namespace http = boost::beast::http;

/// The line before a chunk, or the trailers after the last one. Beast has no limit for them, and throws past 64 KiB.
constexpr std::size_t chunk_head_bytes_max = 32'768;

std::string_view view_of(boost::beast::string_view text) { return {text.data(), text.size()}; }

/// "/health" for "http://host:2379/health", which a proxy's client may send (RFC 9112, 3.2.2).
std::string origin_form(std::string_view target) {
  const std::size_t authority = target.find("://");
  if (target.starts_with('/') || authority == std::string_view::npos) return std::string(target);
  const std::size_t path = target.find_first_of("/?", authority + 3);
  if (path == std::string_view::npos) return "/";
  return (target[path] == '?' ? "/" : "") + std::string(target.substr(path));
}

}  // namespace

std::string_view http_reason(int status) { return view_of(http::obsolete_reason(static_cast<http::status>(status))); }

struct Http1Session::Parser {
  explicit Parser(const SessionOptions& options) {
    constexpr std::uint64_t any = std::numeric_limits<std::uint32_t>::max();
    request.header_limit(static_cast<std::uint32_t>(std::min(options.limits.header_bytes_max, any)));
    request.body_limit(options.body_bytes_max());
  }

  http::request_parser<http::string_body> request;
  std::uint64_t taken_bytes = 0;
  bool continue_sent = false;
};

Http1Session::Http1Session(const SessionOptions& options) : options_(options) {}

Http1Session::~Http1Session() = default;

void Http1Session::receive(BytesView bytes) {
  if (!ending_) in_.append(bytes);
}

std::optional<HttpRequest> Http1Session::next() {
  if (request_open_ || ending_ || in_.empty()) return std::nullopt;
  if (parser_ == nullptr) parser_ = std::make_unique<Parser>(options_);
  auto& request = parser_->request;
  boost::system::error_code error;
  std::size_t used = 0;
  while (used < in_.size() && !request.is_done() && !error) {
    const bool is_chunked = request.is_header_done() && request.chunked();
    const std::size_t size = std::min(in_.size() - used, is_chunked ? chunk_head_bytes_max : in_.size());
    used += request.put(boost::asio::const_buffer(in_.data() + used, size), error);
    if (is_chunked && size == chunk_head_bytes_max && error == http::error::need_more) error = http::error::bad_chunk;
  }
  in_.erase(0, used);
  if (in_.empty()) in_.shrink_to_fit();
  parser_->taken_bytes += used;
  if (error && error != http::error::need_more) {
    if (error == http::error::header_limit) {
      reject(431, headers_too_large(options_.limits.header_bytes_max));
    } else if (error == http::error::body_limit) {
      reject(413, body_too_large(options_.body_bytes_max()));
    } else if (error == http::error::bad_version) {
      reject(505, "this server supports HTTP/1.0, HTTP/1.1, and HTTP/2 with prior knowledge");
    } else {
      reject(400, "invalid HTTP request: " + error.message());
    }
    return std::nullopt;
  }
  if (!request.is_done()) {
    if (request.is_header_done() && !std::exchange(parser_->continue_sent, true) &&
        boost::beast::iequals(request.get()[http::field::expect], "100-continue")) {
      out_.append("HTTP/1.1 100 Continue\r\n\r\n");
    }
    return std::nullopt;
  }
  auto message = request.release();
  parser_.reset();
  // Source: RFC 9112, 3.2.
  if (message.version() == 11 && message.count(http::field::host) != 1) {
    reject(400, "invalid HTTP request: it needs exactly one Host header");
    return std::nullopt;
  }
  request_open_ = true;
  knows_chunks_ = message.version() == 11;
  keep_alive_ = message.keep_alive() && knows_chunks_ && !is_shutting_down_;
  HttpRequest complete{std::string(view_of(message.method_string())), origin_form(view_of(message.target())),
                       std::move(message.body())};
  for (const auto& field : message) {
    complete.headers.emplace_back(lower_case(view_of(field.name_string())), view_of(field.value()));
  }
  head_only_ = complete.method == "HEAD";
  return complete;
}

void Http1Session::reject(int status, std::string_view reason) {
  ASSERT(!request_open_);
  keep_alive_ = false;
  head_only_ = false;
  append_response({status, plain_text, std::string(reason) + '\n'});
}

void Http1Session::respond(const HttpResponse& response) {
  ASSERT(request_open_);
  append_response(response);
}

void Http1Session::append_head(const HttpResponse& response) {
  out_.append("HTTP/1.1 ").append(std::to_string(response.status)).append(" ");
  out_.append(http_reason(response.status)).append("\r\n");
  out_ += header_lines(response, framing_ == Framing::length);
  if (framing_ == Framing::chunks) out_ += "Transfer-Encoding: chunked\r\n";
  if (!keep_alive_ && !is_web_socket()) out_ += "Connection: close\r\n";
  out_ += "\r\n";
}

void Http1Session::append_response(const HttpResponse& response) {
  ASSERT(framing_ == Framing::length);
  append_head(response);
  if (!head_only_) out_.append(response.body);
  end_response(true);
}

void Http1Session::begin_response(const HttpResponse& head) {
  ASSERT(request_open_);
  ASSERT(!head_only_);
  framing_ = head.status == 101 ? Framing::web_socket : knows_chunks_ ? Framing::chunks : Framing::end_of_connection;
  if (framing_ != Framing::chunks) keep_alive_ = false;
  append_head(head);
}

void Http1Session::send(std::string_view part, std::uint64_t following_bytes) {
  if (part.empty()) return;
  // During a backlog, each turn may end within a frame.
  if (is_web_socket()) read_frames();
  const bool begins = !std::exchange(is_within_chunk_, following_bytes > 0);
  const std::uint64_t size = part.size() + following_bytes;
  // Otherwise the end of a long chunk would double the buffer.
  if (out_.empty()) out_.reserve(part.size() + 32);
  if (is_web_socket()) {
    if (web_socket_.is_closed()) return;
    if (begins) WebSocket::begin_frame(size - 1, out_);
    out_.append(part.substr(0, part.size() - (following_bytes == 0)));
  } else if (framing_ == Framing::chunks) {
    if (begins) out_.append(hexadecimal(size)).append("\r\n");
    out_.append(part).append(following_bytes == 0 ? "\r\n" : "");
  } else {
    out_.append(part);
  }
}

void Http1Session::end_response(bool is_complete) {
  if (framing_ == Framing::chunks && is_complete) out_ += "0\r\n\r\n";
  if (is_web_socket() && !is_within_chunk_) web_socket_.close(out_);
  framing_ = Framing::length;
  request_open_ = false;
  if (keep_alive_ && is_complete) return;
  ending_ = true;
  in_.clear();
  parser_.reset();
}

void Http1Session::read_frames() {
  // The answer to a ping must not interrupt a frame.
  if (is_within_chunk_) return;
  BytesView unread = in_;
  web_socket_.read(unread, messages_, out_);
  in_.erase(0, in_.size() - unread.size());
}

std::optional<std::string> Http1Session::take_messages() {
  read_frames();
  if (web_socket_.is_closed()) return std::nullopt;
  return std::exchange(messages_, {});
}

std::uint64_t Http1Session::held_bytes() const {
  return in_.size() + messages_.size() + web_socket_.held_bytes() + (parser_ == nullptr ? 0 : parser_->taken_bytes);
}

std::uint64_t Http1Session::expected_bytes() const {
  if (parser_ == nullptr || !parser_->request.is_header_done()) return 0;
  if (const auto length = parser_->request.content_length()) return *length;
  const std::uint64_t received = parser_->taken_bytes;
  return received < options_.limits.stream_window_bytes ? received : options_.body_bytes_max();
}

void Http1Session::write_to(std::string& out, std::size_t bytes_max) {
  if (out.empty() && out_at_ == 0 && out_.size() <= bytes_max) return out.swap(out_);
  const std::string_view part = std::string_view(out_).substr(out_at_, bytes_max);
  out.append(part);
  out_at_ += part.size();
  if (out_at_ < out_.size()) return;
  std::string().swap(out_);
  out_at_ = 0;
}

void Http1Session::begin_shutdown() {
  is_shutting_down_ = true;
  keep_alive_ = false;
  if (!request_open_ && !request_unfinished()) ending_ = true;
}

}  // namespace metastore::api
