#include "api/http2/http2_exchanges.h"

#include <algorithm>
#include <utility>

#include "api/calls/recount.h"

namespace metastore::api {
namespace {

/// The memory of an exchange without its request and its response.
constexpr std::uint64_t exchange_bytes = 2'048;

}  // namespace

void Http2Exchanges::on_received(HttpReceived received) {
  Stream& stream = streams_.try_emplace(received.stream, *this, received.stream).first->second;
  stream.request = std::move(received.request);
  stream.was_open = received.is_open;
  wake(stream);
}

void Http2Exchanges::on_continued(const HttpContinued& continued) {
  Stream& stream = streams_.at(continued.stream);
  stream.has_last_message = continued.is_last;
  // Flow control does not hold back a client that sends requests and reads no responses.
  const bool has_room =
      stream.messages.size() < context_.options.body_bytes_max() && context_.account.has_room_for_small_call();
  stream.is_flooded =
      stream.is_flooded || continued.is_too_large || (stream.messages.size() > light_bytes && !has_room);
  stream.is_flooded ? std::string().swap(stream.messages) : void(stream.messages += continued.text);
  wake(stream);
}

void Http2Exchanges::on_drained(StreamId id) {
  Stream& stream = streams_.at(id);
  stream.is_sending = false;
  wake(stream);
}

void Http2Exchanges::on_canceled(StreamId id) {
  Stream& stream = streams_.at(id);
  stream.exchange.cancel();
  remove(stream);
}

void Http2Exchanges::wake(Stream& stream) {
  count(stream);
  if (!stream.is_sending && !std::exchange(stream.is_ready, true)) ready_.push_back(stream.id);
  context_.flush.run();
}

void Http2Exchanges::advance(Instant now, std::uint64_t bytes_max) {
  const Limits& limits = context_.options.limits;
  // The client is slow. When it reads again, the connection is flushed, and that calls this function.
  if (http2_.waiting_bytes() > limits.connection_write_bytes && !context_.account.has_room_for_answers()) return;
  const std::uint64_t waiting_max = http2_.waiting_bytes() + bytes_max;
  std::uint64_t share = std::min<std::uint64_t>(ready_.size(), limits.turn_requests);
  for (; share > 0 && http2_.waiting_bytes() < waiting_max; --share) {
    const auto found = streams_.find(ready_.front());
    ready_.pop_front();
    if (found != streams_.end()) advance(found->second, now, bytes_max);
  }
  if (!ready_.empty()) context_.flush.run();
}

void Http2Exchanges::advance(Stream& stream, Instant now, std::uint64_t bytes_max) {
  stream.is_ready = false;
  if (stream.is_sending) return;
  if (stream.request) stream.exchange.begin(*std::exchange(stream.request, std::nullopt), now, stream.was_open);
  if (stream.exchange.wants_requests()) {
    stream.exchange.add_requests(stream.is_flooded ? std::nullopt : std::optional(std::exchange(stream.messages, {})),
                                 stream.has_last_message);
  }
  stream.exchange.send_requests();
  const ResponseParts parts = stream.exchange.take_response(bytes_max);
  http2_.respond(stream.id, parts);
  stream.is_sending = !parts.chunks.empty();
  parts.end == ResponseParts::End::none ? count(stream) : remove(stream);
}

void Http2Exchanges::count(Stream& stream) {
  const std::uint64_t bytes = exchange_bytes + stream.messages.size() + stream.exchange.held_bytes() +
                              (stream.request ? stream.request->held_bytes() : 0);
  replace_part(held_bytes_, std::exchange(stream.held_bytes, bytes), bytes);
  const std::uint64_t unsent = stream.exchange.unsent_bytes();
  replace_part(unsent_bytes_, std::exchange(stream.unsent_bytes, unsent), unsent);
}

void Http2Exchanges::remove(Stream& stream) {
  replace_part(held_bytes_, stream.held_bytes, 0);
  replace_part(unsent_bytes_, stream.unsent_bytes, 0);
  streams_.erase(StreamId(stream.id));
}

void Http2Exchanges::check(Recount& recount) const {
  std::uint64_t held = 0;
  std::uint64_t unsent = 0;
  for (const auto& [id, stream] : streams_) {
    held += stream.held_bytes;
    unsent += stream.unsent_bytes;
    stream.exchange.check(recount);
  }
  recount.compare("the sum of HTTP requests", held_bytes_, held);
  recount.compare("the sum of HTTP responses", unsent_bytes_, unsent);
}

}  // namespace metastore::api
