#include "sim/transport/client_call.h"

#include <algorithm>

#include "core/base/scheduler.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "sim/transport/client_transport.h"

namespace metastore::sim {

ClientCall::ClientCall(ClientTransport& transport, kv::Method method, const CallTerms& terms, port::Task& news)
    : transport_(transport),
      news_(news),
      exchange_{method, transport.with_token(terms), arrival_},
      began_(transport.world().now()) {
  if (transport.network() == nullptr) {
    if (!is_unary()) id_ = transport.post_call(method, {}, terms, this);
    return;
  }
  transport.on_sent(exchange_);
  if (transport.draws_http1(exchange_)) {
    http1_ = is_unary() ? &transport.http1_line(terms.user) : &own_http1_.emplace(transport.connect(terms.user));
    http1_->begin(exchange_);
  } else {
    http2_ = is_unary() ? &transport.http2_line(terms.user)
                        : &own_http2_.emplace(transport.connect(terms.user), transport.variety());
    http2_->begin(exchange_);
  }
}

ClientCall::~ClientCall() {
  if (is_over()) return;
  if (http1_ != nullptr) http1_->cancel(exchange_);
  if (http2_ != nullptr && is_unary()) http2_->cancel(exchange_);
  if (id_ != RequestId()) transport_.cancel(id_);
}

void ClientCall::send(const std::string& message) {
  ++words_;
  if (http1_ != nullptr) return http1_->send(exchange_, message);
  if (http2_ != nullptr) return http2_->send(exchange_, message);
  if (!is_unary()) return transport_.post(StreamRequest{id_, Bytes::copy_of(message)});
  id_ = transport_.post_call(exchange_.method, Bytes::copy_of(message), exchange_.terms, this);
}

void ClientCall::end_requests() {
  http2_ != nullptr ? http2_->end_requests(exchange_) : transport_.post(StreamRequestsEnded{id_});
}

std::uint64_t ClientCall::moves() const {
  return moves_ + (http1_ != nullptr ? http1_->moves() : 0) + (http2_ != nullptr ? http2_->moves() : 0);
}

bool ClientCall::is_stalled() const {
  // The window of a stream is never smaller than one grant.
  return transport_.network() != nullptr ? !is_reading_ : undrained_bytes_ >= grant_bytes(transport_.plan().limits);
}

void ClientCall::read_on(bool wants_more) {
  if (is_over()) return;
  moves_ += std::exchange(is_reading_, wants_more) != wants_more;
  exchange_.may_break = exchange_.may_break || !wants_more;
  if (http1_ != nullptr) return http1_->pause_reading(!wants_more);
  if (http2_ != nullptr) return http2_->pause_reading(!wants_more);
  if (!wants_more || undrained_bytes_ == 0) return;
  // Requests that are not answered yet will still be answered.
  words_ -= std::min(words_, std::exchange(words_answered_, 0));
  transport_.post(StreamDrained{id_, std::exchange(undrained_bytes_, 0)});
}

void ClientCall::on_news() {
  const bool is_sent_away = http1_ != nullptr && transport_.was_away_since(began_);
  if (error() == "" && fault().empty() && !is_sent_away && !exchange_.may_break && !transport_.may_have_broken(began_))
    exchange_.fault = "the member closed the connection without a cause";
  if (error().value_or("").starts_with(too_many_connections) && !transport_.may_refuse_connections())
    exchange_.fault = "the member refused a connection, although it had memory for it";
  if (!is_unary()) return news_.run();
  World& world = transport_.world();
  if (is_over()) {
    timer_ = world.after(transport_.draw_delay(), news_);
  } else if (undrained_bytes_ > 0 && !timer_.is_pending()) {
    if (!reading_pause_max_) reading_pause_max_ = transport_.draw_reading_pause_max();
    if (reading_pause_max_ == Duration()) return read();
    timer_ = world.after(transport_.draw_reading_pause(*reading_pause_max_), reading_);
  }
}

void ClientCall::on_reply(BytesView message) {
  exchange_.messages.emplace_back(message);
  on_end(std::nullopt);
}

void ClientCall::on_chunk(const Chunk& chunk) {
  ++moves_;
  if (chunk.message_bytes > 0) {
    if (!bytes_.empty()) exchange_.fault = "a message was not completed";
    message_bytes_ = chunk.message_bytes;
    if (chunk.bundle.empty()) message_bytes_max_ = std::max(message_bytes_max_, fragments_bytes_ + message_bytes_);
    // In a bundle, the responses of one watcher may exceed the credit together.
    for (const watch::BundleShare& share : chunk.bundle)
      message_bytes_max_ = std::max(message_bytes_max_, share.bytes + share.responses * watch::length_prefix_bytes);
  }
  for (const Bytes& part : chunk.parts) {
    bytes_ += part.view();
    undrained_bytes_ += part.size();
  }
  check_credit();
  if (!chunk.bundle.empty()) {
    for (BytesView left = bytes_; !left.empty(); ++words_answered_)
      exchange_.messages.emplace_back(watch::take_response(left));
    bytes_.clear();
  } else if (bytes_.size() >= message_bytes_) {
    bool is_fragment = false;
    const bool is_watch = exchange_.method == kv::Method::watch &&
                          kv::read_fields(bytes_, kv::field(proto::WatchResponse::fragment, is_fragment));
    fragments_bytes_ = is_watch && is_fragment ? fragments_bytes_ + message_bytes_ : 0;
    exchange_.messages.push_back(std::exchange(bytes_, {}));
    ++words_answered_;
  }
  on_news();
}

void ClientCall::check_credit() {
  // The member may send ahead as much as its credit, plus the message that exceeds the credit, plus messages without
  // events: one for each request, and one at the end of each watch. The longest of those is a refusal, because it has a
  // reason.
  constexpr std::uint64_t word_bytes = 128;
  const std::uint64_t words_bytes = (words_ + watches_a_stream_max) * word_bytes;
  if (undrained_bytes_ > transport_.plan().limits.stream_credit_bytes + message_bytes_max_ + words_bytes) {
    exchange_.fault = "the member sent more than its credit allows";
  }
}

}  // namespace metastore::sim
