#include "sim/transport/http2_line.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/grpc/rpc.h"
#include "sim/history/operation.h"

namespace metastore::sim {
namespace {

std::optional<std::string> error_of(const api::CallResult& result) {
  if (result.code == StatusCode::ok) return std::nullopt;
  if (result.outcome == Outcome::refused) return std::string(refused_by_connection);
  // A call that ends within a message is reset. The oracle calls/whole-responses checks why it ended.
  if (result.text == "stream closed: CANCEL") return std::string(text(ErrorCode::deadline_exceeded));
  if (result.text == "stream closed: INTERNAL_ERROR") return std::string(text(ErrorCode::leader_changed));
  return result.text.starts_with("stream closed: ") || result.text == "connection closed" ? "" : result.text;
}

}  // namespace

Http2Line::Http2Line(std::unique_ptr<port::Connection> connection, Http2Variety& variety)
    : variety_(variety), http2_(variety.draw_options()), connection_(std::move(connection)) {
  connection_->set_user(*this);
}

void Http2Line::begin(Exchange& exchange) {
  const CallTerms& terms = exchange.terms;
  const auto timeout = terms.patience > Duration() ? std::optional(terms.patience) : std::nullopt;
  api::Metadata metadata = {{"client-api-version", "3.6"}};
  if (terms.requires_leader) metadata.emplace_back("hasleader", "true");
  if (!terms.token.empty()) metadata.emplace_back("token", terms.token);
  api::Metadata headers = api::call_headers(kv::path(exchange.method), "localhost", timeout, metadata);
  variety_.vary(headers);
  exchanges_[http2_.open(headers)] = &exchange;
}

api::StreamId Http2Line::stream_of(const Exchange& exchange) const {
  const auto found = std::ranges::find_if(exchanges_, [&](const auto& one) { return one.second == &exchange; });
  return found == exchanges_.end() ? api::StreamId() : found->first;
}

void Http2Line::send(Exchange& exchange, BytesView message) {
  const api::StreamId stream = stream_of(exchange);
  if (!http2_.is_open(stream)) return;
  http2_.send(stream, Bytes::copy_of(message));
  api::rpc_type(exchange.method).streams_requests ? flush() : end_requests(exchange);
}

void Http2Line::end_requests(Exchange& exchange) {
  if (const api::StreamId stream = stream_of(exchange); http2_.is_open(stream)) http2_.end(stream);
  flush();
}

void Http2Line::cancel(Exchange& exchange) {
  const api::StreamId stream = stream_of(exchange);
  exchanges_.erase(stream);
  if (http2_.is_open(stream)) http2_.cancel(stream, results_);
  flush();
}

void Http2Line::flush() {
  http2_.write_to(out_, INT32_MAX, results_);
  if (!can_write_ || out_.empty()) return;
  constexpr std::size_t long_write_bytes = 32'768;
  moves_ += out_.size() >= long_write_bytes;
  can_write_ = false;
  connection_->write(reframe(std::exchange(out_, {})));
}

std::string Http2Line::reframe(BytesView frames) {
  using api::http2::Code, api::http2::FrameType, api::http2::frame_head_bytes, api::http2::read_number;
  constexpr std::size_t greeting_bytes = 24;
  std::string out(frames.substr(0, frames.starts_with("PRI") ? greeting_bytes : 0));
  for (frames.remove_prefix(out.size()); !frames.empty();) {
    const api::http2::Frame frame{static_cast<FrameType>(frames[3]), static_cast<std::uint8_t>(frames[4]),
                                  api::http2::read_31_bits(frames.substr(5)), read_number(frames.substr(0, 3))};
    const BytesView payload = frames.substr(frame_head_bytes, frame.size);
    frames.remove_prefix(frame_head_bytes + frame.size);
    variety_.write(frame, payload, out);
    if (frame.type != FrameType::goaway && frame.type != FrameType::reset) continue;
    const std::uint32_t code = read_number(payload.substr(frame.type == FrameType::goaway ? 4 : 0, 4));
    if (static_cast<Code>(code) != Code::cancel)
      fault_ = "the member broke a rule of HTTP/2, with the error code " + std::to_string(code);
  }
  return out;
}

void Http2Line::report() {
  if (!http2_.goaway_reason().empty())
    fault_ = "the member rejected valid HTTP/2: " + std::string(http2_.goaway_reason());
  for (const auto& [stream, exchange] : exchanges_) {
    if (!fault_.empty()) exchange->fault = fault_;
  }
  for (const api::StreamMessage& received : http2_.take_received()) {
    const auto found = exchanges_.find(received.stream);
    if (found == exchanges_.end()) continue;
    found->second->messages.emplace_back(received.message.view());
    found->second->news.run();
  }
  for (const api::CallResult& result : std::exchange(results_, {})) {
    is_refused_ = is_refused_ || result.text.starts_with(too_many_connections);
    if (const auto found = exchanges_.extract(result.stream)) found.mapped()->end(error_of(result));
  }
}

void Http2Line::on_bytes(BytesView bytes) {
  ++moves_;
  // nghttp2 1.52 reports a false error of flow control if a smaller window takes effect while its own WINDOW_UPDATE is
  // queued. So its queue is emptied before each acknowledgement of settings.
  constexpr BytesView acknowledgement{"\0\0\0\4\1\0\0\0\0", api::http2::frame_head_bytes};
  while (!bytes.empty()) {
    const BytesView part = bytes.substr(0, bytes.find(acknowledgement, 1));
    bytes.remove_prefix(part.size());
    http2_.receive(part, results_);
    http2_.write_to(out_, INT32_MAX, results_);
  }
  if (is_usable() || are_windows_shut_) are_windows_shut_ = variety_.change_settings(http2_, are_windows_shut_);
  flush();
  report();
}

void Http2Line::on_drained() {
  can_write_ = true;
  flush();
  report();
}

void Http2Line::on_closed() {
  can_write_ = false;
  for (const auto& [stream, exchange] : exchanges_) exchange->may_break = exchange->may_break || is_refused_;
  http2_.close(results_);
  report();
}

}  // namespace metastore::sim
