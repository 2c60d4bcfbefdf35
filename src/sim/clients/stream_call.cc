#include "sim/clients/stream_call.h"

#include <algorithm>

#include "sim/clients/client_transport.h"
#include "sim/clients/wire.h"

namespace metastore::sim {

StreamCall::StreamCall(ClientTransport& transport, kv::Method method, const Terms& terms, port::Task& news)
    : transport_(transport), method_(method), news_(news) {
  if (NetworkSim* const network = transport.network(); network != nullptr) {
    line_.emplace(*network, transport.port(), arrival_);
    const auto metadata = terms.requires_leader ? api::Metadata{{"hasleader", "true"}} : api::Metadata();
    stream_ = line_->calls().open(kv::path(method),
                                  terms.patience > Duration() ? std::optional(terms.patience) : std::nullopt, metadata);
    line_->flush();
  } else {
    id_ = transport.open_stream(method, terms, *this);
  }
}

StreamCall::~StreamCall() {
  if (!id_ || is_over_) return;
  transport_.forget(*id_);
  transport_.post(StreamClosed{*id_});
}

void StreamCall::send(std::string message) {
  ++words_;
  if (id_) return transport_.post(StreamRequest{*id_, Bytes::copy_of(message)});
  line_->send(stream_, Bytes::copy_of(message));
}

void StreamCall::read_on(bool wants_more) {
  if (is_over_) return;
  if (line_) return line_->pause_reading(!wants_more);
  if (!wants_more || undrained_bytes_ == 0) return;
  // Requests that are not answered yet will still be answered.
  words_ -= std::min(words_, std::exchange(words_answered_, 0));
  transport_.post(StreamDrained{*id_, std::exchange(undrained_bytes_, 0)});
}

void StreamCall::on_chunk(const Chunk& chunk) {
  if (chunk.message_bytes > 0) {
    if (!bytes_.empty()) fault_ = "a message was not completed";
    message_bytes_ = chunk.message_bytes;
    message_bytes_max_ = std::max(message_bytes_max_, fragments_bytes_ + message_bytes_);
  }
  for (const Bytes& part : chunk.parts) {
    bytes_ += part.view();
    undrained_bytes_ += part.size();
  }
  // The member may send ahead as much as its credit, plus the message that exceeds the credit, plus messages without
  // events: one for each request, and one at the end of each watch. The longest of those is a refusal, because it has a
  // reason.
  constexpr std::uint64_t word_bytes = 128;
  const std::uint64_t words_bytes = (words_ + watches_a_stream_max) * word_bytes;
  if (undrained_bytes_ > transport_.limits().stream_credit_bytes + message_bytes_max_ + words_bytes) {
    fault_ = "the member sent more than its credit allows";
  }
  if (bytes_.size() >= message_bytes_) {
    WatchedRecords records;
    const auto message = method_ == kv::Method::watch ? decode_watch_message(bytes_, records) : std::nullopt;
    fragments_bytes_ = message && message->is_fragment ? fragments_bytes_ + message_bytes_ : 0;
    messages_.push_back(std::exchange(bytes_, {}));
    ++words_answered_;
  }
  news_.run();
}

void StreamCall::on_end() {
  is_over_ = true;
  news_.run();
}

void StreamCall::on_bytes() {
  for (api::StreamMessage& message : line_->take_received()) messages_.emplace_back(message.message.view());
  for (const api::CallResult& result : line_->take_results()) {
    if (result.stream == stream_) is_over_ = true;
  }
  news_.run();
}

}  // namespace metastore::sim
