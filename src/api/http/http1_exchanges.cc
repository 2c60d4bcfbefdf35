#include "api/http/http1_exchanges.h"

#include <utility>

#include "api/client_connection.h"

namespace metastore::api {

void Http1Exchanges::receive(BytesView bytes, Instant now) {
  http1_.receive(bytes);
  begin_turn(now);
}

void Http1Exchanges::begin_turn(Instant now) {
  while (auto request = http1_.next()) {
    unfinished_since_.reset();
    has_asked_ = true;
    exchange_.emplace(context_, static_cast<port::Task&>(*this)).begin(std::move(*request), now);
    pass_response(0);
  }
  if (exchange_) exchange_->send_requests(http1_.is_web_socket() ? &http1_ : nullptr);
  if (!http1_.request_unfinished()) {
    unfinished_since_.reset();
  } else if (!unfinished_since_) {
    unfinished_since_ = now;
  }
}

void Http1Exchanges::run() { context_.connection.flush_soon(); }

void Http1Exchanges::pass_response(std::uint64_t bytes_max) {
  const ResponseParts parts = exchange_->take_response(bytes_max);
  if (parts.end != ResponseParts::End::none) exchange_.reset();
  if (parts.end == ResponseParts::End::whole) return http1_.respond(*parts.head);
  if (parts.head) http1_.begin_response(*parts.head);
  for (const std::string& chunk : parts.chunks) http1_.send(chunk);
  if (!exchange_) http1_.end_response(parts.end == ResponseParts::End::complete);
}

bool Http1Exchanges::write_to(std::string& out, std::uint64_t bytes_max) {
  if (exchange_) pass_response(bytes_max);
  http1_.write_to(out);
  return true;
}

bool Http1Exchanges::is_backed_up(bool) const {
  // A frame of a WebSocket is read only once all of it has arrived.
  const std::uint64_t frame_bytes = http1_.is_web_socket() ? context_.options.body_bytes_max() : 0;
  return http1_.waiting_bytes() > context_.options.limits.connection_send_bytes_max + frame_bytes;
}

void Http1Exchanges::close() {
  if (exchange_) exchange_->cancel();
}

}  // namespace metastore::api
