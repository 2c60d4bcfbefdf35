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

Http2Line::Http2Line(std::unique_ptr<port::Connection> connection, std::uint32_t window_bytes)
    : http2_({.stream_window_bytes = window_bytes, .connection_window_bytes = std::max(4 * window_bytes, 65'535U)}),
      connection_(std::move(connection)) {
  connection_->set_user(*this);
}

void Http2Line::begin(Exchange& exchange) {
  const CallTerms& terms = exchange.terms;
  const auto timeout = terms.patience > Duration() ? std::optional(terms.patience) : std::nullopt;
  api::Metadata metadata = {{"client-api-version", "3.6"}};
  if (terms.requires_leader) metadata.emplace_back("hasleader", "true");
  if (!terms.token.empty()) metadata.emplace_back("token", terms.token);
  exchanges_[http2_.open(kv::path(exchange.method), timeout, metadata)] = &exchange;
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
  if (!can_write_) return;
  constexpr std::size_t write_bytes_max = 65'536;
  std::string out;
  http2_.write_to(out, write_bytes_max, results_);
  if (out.empty()) return;
  moves_ += out.size() >= write_bytes_max / 2;
  can_write_ = false;
  connection_->write(std::move(out));
}

void Http2Line::report() {
  for (const api::StreamMessage& received : http2_.take_received()) {
    const auto found = exchanges_.find(received.stream);
    if (found == exchanges_.end()) continue;
    found->second->messages.emplace_back(received.message.view());
    found->second->news.run();
  }
  for (const api::CallResult& result : std::exchange(results_, {})) {
    if (const auto found = exchanges_.extract(result.stream)) found.mapped()->end(error_of(result));
  }
}

void Http2Line::on_bytes(BytesView bytes) {
  ++moves_;
  http2_.receive(bytes, results_);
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
  http2_.close(results_);
  report();
}

}  // namespace metastore::sim
