#include "net/peer/outgoing_connection.h"

#include <utility>

#include "net/peer/peer_link.h"

namespace metastore::net {

PeerChannel::OutgoingConnection::OutgoingConnection(PeerChannel& channel, const PeerAddress& address)
    : channel_(channel), address_(address) {
  context_.ports.loop.run_at(*this, began_at_ + call_patience(context_.limits));
  attempt_ = context_.ports.networks.to(address)->connect(address.host, address.port, *this);
}

PeerChannel::OutgoingConnection::OutgoingConnection(PeerChannel& channel, std::unique_ptr<port::Connection> reversed)
    : channel_(channel) {
  greet(std::move(reversed));
}

std::string PeerChannel::OutgoingConnection::timeout_text() const {
  return attempt_ != nullptr ? "no answer in time from " + attempt_->waits_for() : "the hello was not answered in time";
}

void PeerChannel::OutgoingConnection::on_connected(std::unique_ptr<port::Connection> connection) {
  attempt_.reset();
  greet(std::move(connection));
}

void PeerChannel::OutgoingConnection::greet(std::unique_ptr<port::Connection> connection) {
  connection_ = std::move(connection);
  connection_->set_user(*this);
  state_ = State::greeting;
  context_.ports.loop.run_at(*this, channel_.now() + call_patience(context_.limits));
  Ping ping = context_.link.ping(channel_.peer_, 0, std::nullopt);
  ping.token = context_.flags.token;
  std::string out;
  append_frame(out, FrameKind::hello, encode(Hello{context_.self, channel_.peer_, channel_.lane_}));
  append_frame(out, FrameKind::ping, encode(ping));
  write(std::move(out));
}

void PeerChannel::OutgoingConnection::on_connect_failed(const port::ConnectError& error) {
  end(error.kind == port::ConnectError::Kind::refused ? Ending::gone : Ending::silent, error.message);
}

void PeerChannel::OutgoingConnection::write(Rope bytes) {
  is_writing_ = true;
  connection_->write(std::move(bytes));
}

void PeerChannel::OutgoingConnection::on_bytes(BytesView bytes) {
  context_.counts.received_bytes += bytes.size();
  context_.health.on_response(channel_.now(), channel_.peer_, channel_.lane_);
  const bool is_http = state_ == State::greeting && bytes.starts_with("HTTP/");
  while (state_ == State::greeting || state_ == State::welcomed) {
    const auto frame = reader_.next(bytes);
    if (!frame && is_http) return refuse({RefusalReason::not_a_peer, "it answers in HTTP, so it probably runs etcd"});
    if (!frame) return refuse({RefusalReason::damaged, std::string(describe(frame.error()))});
    if (!frame.value().has_value()) return;
    heard_at_ = channel_.now();
    on_frame(*frame.value());
  }
}

void PeerChannel::OutgoingConnection::on_frame(const Frame& frame) {
  if (state_ == State::greeting && frame.kind == FrameKind::welcome) return on_welcome(frame);
  if (state_ == State::welcomed && frame.kind == FrameKind::pong) return on_pong(frame);
  const auto refusal = frame.kind == FrameKind::refusal ? decode_refusal(frame.payload) : std::nullopt;
  if (!refusal) return refuse({RefusalReason::not_a_peer, "it does not speak the protocol of members"});
  refuse(*refusal);
  if (refusal->reason == RefusalReason::other_data) channel_.on_data_refused();
}

void PeerChannel::OutgoingConnection::on_welcome(const Frame& frame) {
  const auto welcome = decode_welcome(frame.payload);
  if (!welcome || welcome->from.member != channel_.peer_ || welcome->from.cluster != context_.self.cluster)
    return refuse({RefusalReason::wrong_member, "another member answers at its URL"});
  answering_ = welcome->from;
  if (is_waiting(answering_)) {
    leave(State::judging);
    return channel_.on_waiting_process(*this);
  }
  if (!has_data_id(answering_, channel_.data_id_))
    return refuse({RefusalReason::other_data, other_data_sentence(channel_.peer_, context_.self.member)});
  state_ = State::welcomed;
  reader_.set_payload_bytes_max(frame_bytes_max(context_.limits));
}

void PeerChannel::OutgoingConnection::on_pong(const Frame& frame) {
  const std::optional<Ping> pong = decode_ping(frame.payload);
  if (!pong) return refuse(too_old(channel_.peer_));
  context_.ports.loop.cancel(*this);
  answering_.run_id = pong->run_id;
  urls_index_ = pong->urls_index;
  context_.link.on_ping(channel_.peer_, *pong);
  channel_.on_pong(*this, *pong);
}

void PeerChannel::OutgoingConnection::refuse(const Refusal& refusal) {
  channel_.on_refusal(*this, refusal);
  if (state_ != State::greeting || channel_.lane_ != Lane::urgent || refusal.reason != RefusalReason::unknown_member)
    return end(Ending::refused, refusal.sentence);
  // A peer that has been down learns from the roster which members were added since.
  std::string frame;
  append_frame(frame, FrameKind::roster, encode(Roster{context_.self, context_.directory.members()}));
  part(std::move(frame));
}

void PeerChannel::OutgoingConnection::leave(State state) {
  state_ = state;
  context_.ports.loop.run_at(*this, channel_.now() + milliseconds(context_.limits.peer_hello_ms));
}

void PeerChannel::OutgoingConnection::part(std::string frame) {
  leave(State::parting);
  last_frame_ = std::move(frame);
  if (!is_writing_) on_drained();
}

void PeerChannel::OutgoingConnection::on_drained() {
  is_writing_ = false;
  if (state_ != State::parting) return channel_.flush();
  if (last_frame_.empty()) return end(Ending::refused, {});
  write(std::exchange(last_frame_, {}));
}

void PeerChannel::OutgoingConnection::end(Ending ending, std::string_view why) {
  close();
  channel_.on_ended(*this, ending, why);
}

void PeerChannel::OutgoingConnection::close() {
  state_ = State::ended;
  attempt_.reset();
  connection_.reset();
  context_.ports.loop.cancel(*this);
}

}  // namespace metastore::net
