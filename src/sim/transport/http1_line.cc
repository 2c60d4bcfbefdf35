#include "sim/transport/http1_line.h"

#include <charconv>
#include <utility>

#include "api/grpc/rpc.h"
#include "core/base/assert.h"
#include "core/base/endian.h"
#include "core/base/text.h"

namespace metastore::sim {
namespace {

std::size_t number_in(BytesView digits, int base = 10) {
  std::size_t number = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), number, base);
  return number;
}

std::string masked_frame(BytesView text) {
  ASSERT(text.size() <= 0xffff);
  constexpr BytesView mask = "mask";
  std::string frame =
      text.size() < 126 ? "\x81" + big_endian(0x80 | text.size(), 1) : "\x81\xfe" + big_endian(text.size(), 2);
  frame += mask;
  for (std::size_t i = 0; i < text.size(); ++i) frame += static_cast<char>(text[i] ^ mask[i % mask.size()]);
  return frame;
}

}  // namespace

Http1Line::Http1Line(std::unique_ptr<port::Connection> connection) : connection_(std::move(connection)) {
  connection_->set_user(*this);
}

void Http1Line::begin(Exchange& exchange) {
  exchange_ = &exchange;
  if (!api::rpc_type(exchange.method).streams_requests) return;
  ask({"GET", json_path(exchange.method)},
      "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
      "Sec-WebSocket-Key: c2ltdWxhdGVkIGNsaWVudA==\r\n");
}

void Http1Line::send(Exchange& exchange, BytesView message) {
  if (const std::optional<HttpForm>& page = exchange.terms.page)
    return ask(*page, page->headers + "Content-Length: " + std::to_string(page->body.size()) + "\r\n");
  if (api::rpc_type(exchange.method).streams_requests) {
    frames_ += masked_frame(json_of_request(exchange.method, message));
    return flush();
  }
  std::optional<HttpForm> form = ++requests_ % 2 == 0 ? keys_form(exchange.method, message) : std::nullopt;
  asks_keys_ = form.has_value();
  if (!form) form = {"POST", json_path(exchange.method), json_of_request(exchange.method, message)};
  if (requests_ % 5 != 0 || form->body.empty())
    return ask(*form, "Content-Length: " + std::to_string(form->body.size()) + "\r\n");
  form->body = hexadecimal(form->body.size()) + "\r\n" + form->body + "\r\n0\r\n\r\n";
  ask(*form, "Transfer-Encoding: chunked\r\n");
}

void Http1Line::ask(const HttpForm& form, std::string headers) {
  const CallTerms& terms = exchange_->terms;
  constexpr const char* names[] = {"authorization:Bearer ", "Authorization: ", "GRPC-METADATA-TOKEN: \t"};
  if (!terms.token.empty()) headers += names[requests_ % (terms.page ? 2 : 3)] + terms.token + "\r\n";
  if (terms.requires_leader) headers += "Grpc-Metadata-Hasleader: true\r\n";
  if (terms.patience > Duration())
    headers += "Grpc-Timeout: " + std::to_string(terms.patience.milliseconds()) + "m\r\n";
  out_ += form.verb + " " + form.target + " HTTP/1.1\r\nHost: localhost\r\n" + headers + "\r\n" + form.body;
  flush();
}

void Http1Line::cancel(Exchange&) {
  exchange_ = nullptr;
  connection_.reset();
}

void Http1Line::flush() {
  if (read_ == &Http1Line::read_frame) out_ += std::exchange(frames_, {});
  if (!out_.empty() && std::exchange(can_write_, false)) connection_->write(std::exchange(out_, {}));
}

void Http1Line::on_drained() {
  can_write_ = true;
  flush();
}

void Http1Line::on_closed() {
  connection_.reset();
  if (exchange_ == nullptr) return;
  // No error can follow half a message. The oracle calls/whole-responses checks why it has ended.
  if (read_ != &Http1Line::read_head && !in_.empty()) exchange_->may_break = true;
  std::exchange(exchange_, nullptr)->end("");
}

void Http1Line::on_bytes(BytesView bytes) {
  ++moves_;
  in_ += bytes;
  while (exchange_ != nullptr && (this->*read_)()) {
  }
}

BytesView Http1Line::header(const std::string& name) const {
  const std::size_t at = head_.find("\r\n" + name + ": ");
  const BytesView rest = at == std::string::npos ? "" : BytesView(head_).substr(at + name.size() + 4);
  return rest.substr(0, rest.find('\r'));
}

bool Http1Line::read_head() {
  const std::size_t end = in_.find("\r\n\r\n");
  if (end == std::string::npos) return false;
  head_ = in_.substr(0, end);
  in_.erase(0, end + 4);
  status_ = head_.substr(head_.find(' ') + 1, 3);
  if (exchange_->terms.page) exchange_->messages.push_back(status_ + " ");
  if (!api::streams_responses(exchange_->method)) exchange_->may_break = true;
  read_ = status_ == "101"                           ? &Http1Line::read_frame
          : header("Transfer-Encoding") == "chunked" ? &Http1Line::read_chunk
                                                     : &Http1Line::read_whole;
  flush();
  return true;
}

bool Http1Line::read_whole() {
  if (in_.size() < number_in(header("Content-Length"))) return false;
  if (status_ == "503" && in_.contains("too many connections")) {
    connection_.reset();
    std::exchange(exchange_, nullptr)->end(std::string(too_many_connections));
    return false;
  }
  add_to_body(std::exchange(in_, {}));
  finish();
  return true;
}

bool Http1Line::read_chunk() {
  const std::size_t end = in_.find("\r\n");
  const std::size_t size = number_in(in_, 16);
  if (end == std::string::npos || in_.size() < end + size + 4) return false;
  add_to_body(BytesView(in_).substr(end + 2, size));
  in_.erase(0, end + size + 4);
  if (size == 0) finish();
  return true;
}

bool Http1Line::read_frame() {
  constexpr unsigned closes = 0x88;
  constexpr unsigned is_final = 0x80;
  if (in_.size() < 2) return false;
  const auto byte = [&](std::size_t at) -> unsigned { return static_cast<unsigned char>(in_[at]); };
  const std::size_t head = byte(1) == 127 ? 10 : byte(1) == 126 ? 4 : 2;
  std::size_t size = head == 2 ? byte(1) : 0;
  for (std::size_t at = 2; at < head && at < in_.size(); ++at) size = size << 8 | byte(at);
  if (in_.size() < head + size) return false;
  byte(0) == closes ? finish() : add_to_body(in_.substr(head, size) + ((byte(0) & is_final) != 0 ? "\n" : ""));
  in_.erase(0, head + size);
  return true;
}

void Http1Line::add_to_body(BytesView bytes) {
  if (exchange_->terms.page) {
    exchange_->messages.emplace_back(bytes);
    return exchange_->news.run();
  }
  body_ += bytes;
  if (!api::streams_responses(exchange_->method)) return;
  for (std::size_t end = 0; (end = body_.find('\n')) != std::string::npos; body_.erase(0, end + 1)) {
    if (end > 0) read_json_line(BytesView(body_).substr(0, end), *exchange_);
  }
  exchange_->news.run();
}

void Http1Line::finish() {
  Exchange& exchange = *std::exchange(exchange_, nullptr);
  const std::string body = std::exchange(body_, {});
  if (std::exchange(asks_keys_, false)) {
    read_keys_response(static_cast<std::int64_t>(number_in(header("Metastore-Revision"))), body, exchange);
  } else if (!exchange.terms.page && !api::streams_responses(exchange.method)) {
    read_json_line(body, exchange);
    if (exchange.error.has_value() == (status_ == "200"))
      exchange.fault = "status " + status_ + " contradicts the body";
  }
  if (header("Connection") == "close" || status_ == "101") connection_.reset();
  read_ = &Http1Line::read_head;
  exchange.end(exchange.error);
}

}  // namespace metastore::sim
