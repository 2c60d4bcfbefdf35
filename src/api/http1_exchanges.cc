#include "api/http1_exchanges.h"

#include <utility>

namespace metastore::api {

void Http1Exchanges::receive(BytesView bytes, Instant now) {
  if (http1_.expected_bytes() > 0) unfinished_since_.reset();
  http1_.receive(bytes);
  begin_turn(now);
}

void Http1Exchanges::begin_turn(Instant now) {
  while (http1_.buffered_bytes() <= context_.options.limits.connection_write_bytes) {
    auto request = http1_.next();
    if (!request) break;
    unfinished_since_.reset();
    context_.account.set(Pool::reserved, 0);
    has_asked_ = true;
    exchange_.emplace(context_, static_cast<port::Task&>(*this)).begin(std::move(*request), now);
    pass_response(0);
  }
  if (exchange_) exchange_->send_requests(http1_.is_web_socket() ? &http1_ : nullptr);
  if (!http1_.request_unfinished()) context_.account.set(Pool::reserved, 0);
  if (!context_.account.waits_for(Pool::reserved)) use_reserved_room(now);
  if (!http1_.request_unfinished() || waits_for_room()) {
    unfinished_since_.reset();
  } else if (!unfinished_since_) {
    unfinished_since_ = now;
  }
}

bool Http1Exchanges::waits_for_room() const {
  const Account& account = context_.account;
  return account.bytes(Pool::reserved) == 0 && account.budget().is_large_request(http1_.expected_bytes());
}

std::uint64_t Http1Exchanges::use_reserved_room(Instant now) {
  if (!waits_for_room()) return 0;
  Account& account = context_.account;
  if (account.has_room(Pool::reserved)) {
    account.set(Pool::reserved, http1_.expected_bytes());
    unfinished_since_ = now;
  } else {
    account.wait_for(Pool::reserved);
  }
  return account.bytes(Pool::reserved);
}

void Http1Exchanges::run() { context_.flush.run(); }

void Http1Exchanges::pass_response(std::uint64_t bytes_max) {
  const ResponseParts parts = exchange_->take_response(bytes_max);
  if (parts.end != ResponseParts::End::none) exchange_.reset();
  // After a 503, Patroni before 4.0.6 asks the same member again. Every client leaves a member that seems dead.
  if (parts.sends_away) return http1_.end_response(false);
  if (parts.end == ResponseParts::End::whole) return http1_.respond(*parts.head);
  if (parts.head) http1_.begin_response(*parts.head);
  for (const std::string& chunk : parts.chunks)
    http1_.send(chunk, &chunk == &parts.chunks.back() ? parts.following_bytes : 0);
  if (!exchange_) http1_.end_response(parts.end == ResponseParts::End::complete);
}

bool Http1Exchanges::write_to(Rope& out, std::uint64_t bytes_max) {
  const std::uint64_t write_bytes = context_.options.limits.connection_write_bytes;
  if (exchange_ && http1_.buffered_bytes() < write_bytes) pass_response(bytes_max);
  // With room for what surrounds a part of a body, so that both leave in one write.
  http1_.write_to(out.tail(), 2 * write_bytes);
  return true;
}

bool Http1Exchanges::is_backed_up(bool) const {
  // A frame of a WebSocket is read only once all of it has arrived.
  const std::uint64_t frame_bytes = http1_.is_web_socket() ? context_.options.body_bytes_max() : 0;
  const Limits& limits = context_.options.limits;
  return waits_for_room() ||
         http1_.waiting_bytes() > limits.connection_write_bytes + limits.header_bytes_max + frame_bytes;
}

void Http1Exchanges::close() {
  if (exchange_) exchange_->cancel();
}

}  // namespace metastore::api
