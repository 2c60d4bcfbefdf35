#include "api/http1_exchanges.h"

#include <algorithm>
#include <utility>

namespace metastore::api {

void Http1Exchanges::receive(BytesView bytes, Instant now) {
  if (http1_.expected_bytes() > 0) unfinished_since_.reset();
  http1_.receive(bytes);
  update_sending(bytes.size(), now);
  begin_turn(now);
}

void Http1Exchanges::begin_turn(Instant now) {
  while (http1_.buffered_bytes() <= context_.options.limits.connection_write_bytes) {
    auto request = http1_.next();
    if (!request) break;
    unfinished_since_.reset();
    reservation_ = {};
    sending_ = {};
    has_asked_ = true;
    exchange_.emplace(context_, static_cast<port::Task&>(*this)).begin(std::move(*request), now);
    pass_response(0);
  }
  if (exchange_ && exchange_->wants_requests()) exchange_->add_requests(http1_.take_messages());
  if (exchange_) exchange_->send_requests();
  if (!http1_.request_unfinished()) reservation_ = {};
  if (waits_for_room() && !context_.account.waits_for(Pool::requests) && !use_room(now))
    context_.account.wait_for_reservation();
  if (!http1_.request_unfinished() || waits_for_room()) {
    unfinished_since_.reset();
  } else if (!unfinished_since_) {
    unfinished_since_ = now;
  }
  update_sending(0, now);
}

void Http1Exchanges::update_sending(std::uint64_t received_bytes, Instant now) {
  // Input behind an open request waits for the client too, such as a part of a WebSocket's frame.
  const bool is_awaited = http1_.request_open() ? context_.account.budget().is_large_request(http1_.held_bytes())
                                                : http1_.request_unfinished() && !waits_for_room();
  sending_.update(received_bytes, is_awaited ? std::max(reservation_.bytes(), http1_.held_bytes()) : 0, now);
}

bool Http1Exchanges::waits_for_room() const {
  return reservation_.bytes() == 0 && context_.account.budget().is_large_request(http1_.expected_bytes());
}

bool Http1Exchanges::use_room(Instant now) {
  if (!waits_for_room() || !context_.account.may_reserve()) return false;
  reservation_ = {context_.account, http1_.expected_bytes()};
  unfinished_since_ = now;
  return true;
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
