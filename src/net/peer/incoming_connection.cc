#include "net/peer/incoming_connection.h"

#include <utility>

#include "net/read_ahead.h"

namespace metastore::net {
namespace {

/// Whether these first bytes are a method of HTTP/1. As the length of a frame, they would exceed every hello.
bool is_http(BytesView bytes) {
  return bytes.size() >= 3 && bytes.substr(0, 3).find_first_not_of("ACDEGHLOPSTU") == BytesView::npos;
}

/// An etcd that takes this member for its peer asks for /raft. It must never get the status 403 or 410, at which it
/// stops as a removed member. It gets a refusal, which is no HTTP at all.
bool is_from_etcd(BytesView bytes) { return bytes.substr(0, 16).contains(" /raft"); }

}  // namespace

PeerAcceptor::IncomingConnection::IncomingConnection(PeerAcceptor& acceptor,
                                                     std::unique_ptr<port::Connection> connection)
    : acceptor_(acceptor),
      connection_(std::move(connection)),
      address_(connection_->remote_address()),
      reader_(acceptor.context_.budget, greeting_bytes_max) {
  connection_->set_user(*this);
  loop().run_at(*this, loop().now() + hello_patience(acceptor_.context_.limits));
}

PeerTraffic* PeerAcceptor::IncomingConnection::traffic() const {
  auto& peers = acceptor_.context_.counts.peers;
  const auto found = state_ == State::admitted ? peers.find(hello_.from.member) : peers.end();
  return found == peers.end() ? nullptr : &found->second;
}

Duration PeerAcceptor::IncomingConnection::silence_max() const {
  return net::silence_max(acceptor_.context_.limits, hello_.lane);
}

void PeerAcceptor::IncomingConnection::run() {
  if (state_ == State::admitted && loop().now() - heard_ < silence_max()) {
    return loop().run_at(*this, heard_ + silence_max());
  }
  if (state_ == State::silent) {
    return refuse(
        {RefusalReason::not_a_peer, "this is the peer port of a MetaStore member, and no hello came in time"});
  }
  end();
}

void PeerAcceptor::IncomingConnection::on_bytes(BytesView bytes) {
  // A caller that was refused for its silence cannot be answered any more.
  const bool is_request = !std::exchange(has_spoken_, true) && state_ == State::silent && is_http(bytes);
  if (is_request && is_from_etcd(bytes)) {
    if (auto roster = acceptor_.peers_.empty() ? decode_etcd_call(bytes) : std::nullopt)
      acceptor_.context_.link.on_unknown_caller(Introduction{*std::move(roster)});
    return refuse({RefusalReason::not_a_peer, "the caller runs etcd, which cannot exchange messages with MetaStore"});
  }
  if (is_request && acceptor_.pages_ != nullptr) {
    acceptor_.pages_->on_accepted(std::make_unique<ReadAhead>(loop(), std::move(connection_), std::string(bytes)));
    return end();
  }
  acceptor_.context_.counts.received_bytes += bytes.size();
  if (PeerTraffic* counted = traffic()) counted->received_bytes += bytes.size();
  while (state_ != State::leaving && state_ != State::ended) {
    const auto frame = reader_.next(bytes);
    if (!frame) {
      const bool is_stranger = state_ == State::silent;
      return refuse({is_stranger ? RefusalReason::not_a_peer : RefusalReason::damaged,
                     is_stranger ? "this is the peer port of a MetaStore member; clients use --listen-client-urls"
                                 : std::string(describe(frame.error()))});
    }
    if (is_admitted() && reader_.is_within_message())
      acceptor_.context_.health.on_part(loop().now(), hello_.from.member);
    if (!frame.value().has_value()) return;
    heard_ = loop().now();
    on_frame(*frame.value());
  }
}

void PeerAcceptor::IncomingConnection::on_frame(const Frame& frame) {
  if (state_ == State::unknown) return on_introduction(frame);
  if (state_ == State::silent && frame.kind == FrameKind::hello) return on_hello(frame);
  if (state_ == State::silent && frame.kind == FrameKind::inquiry) return on_inquiry(frame);
  if (state_ == State::silent && frame.kind == FrameKind::reversal) return on_reversal(frame);
  if (reversed_for_ != MemberId() && frame.kind == FrameKind::refusal) return on_reversal_refused(frame);
  if (state_ == State::admitted && frame.kind == FrameKind::message) return on_message(frame);
  if ((is_admitted() || is_pending()) && frame.kind == FrameKind::ping) return on_ping(frame);
  refuse({RefusalReason::not_a_peer, "a frame that does not belong here"});
}

void PeerAcceptor::IncomingConnection::on_hello(const Frame& frame) {
  const auto hello = decode_hello(frame.payload);
  if (!hello) return refuse({RefusalReason::not_a_peer, "a hello of another protocol, or of another version of it"});
  hello_ = *hello;
  if (reversed_for_ != MemberId() && hello_.from.incarnation != asker_) return end();
  if (const auto refusal = acceptor_.judge(hello_)) return refuse(*refusal);
  state_ = State::pending;
}

void PeerAcceptor::IncomingConnection::on_ping(const Frame& frame) {
  const std::optional<Ping> ping = decode_ping(frame.payload);
  if (!ping) return refuse(too_old(hello_.from.member));
  owed_pong_ = ping->number;
  hello_.from.run_id = ping->run_id;
  if (!std::exchange(urls_index_, ping->urls_index)) review();
  if (!is_admitted()) return;
  if (ping->number > 0) on_used();
  acceptor_.context_.link.on_ping(hello_.from.member, *ping);
  flush();
}

void PeerAcceptor::IncomingConnection::review() {
  if (!urls_index_ || (!is_pending() && !is_admitted())) return;
  const PeerIdentity& caller = hello_.from;
  PeerChannel& urgent = channel(Lane::urgent);
  const PeerIdentity* const holder = urgent.answering();
  const bool is_other =
      holder != nullptr && (holder->incarnation != caller.incarnation || holder->run_id != caller.run_id);
  if (is_admitted()) {
    // If the caller still runs, its next hello settles it.
    if (is_other) return end();
    // The caller need not wait for its next ping to learn this.
    if (wants_reversal() && !has_asked_reversal_) owed_pong_ = owed_pong_.value_or(0);
    return flush();
  }
  if (!is_other) return welcome();
  if (!probe_) probe_ = urgent.probe();
  if (!urgent.pings().has_answered(*probe_)) return;
  refuse({RefusalReason::other_run, "member " + raft::describe(caller.member) +
                                        " already runs at its peer URL, so the caller runs on a copy of its data "
                                        "directory; stop the caller, and give each member a directory of its own"});
}

void PeerAcceptor::IncomingConnection::welcome() {
  acceptor_.admit(hello_);
  state_ = State::admitted;
  heard_ = admitted_at_ = loop().now();
  reader_.set_payload_bytes_max(frame_bytes_max(acceptor_.context_.limits));
  loop().run_at(*this, heard_ + silence_max());
  append_frame(outgoing_, FrameKind::welcome, encode(Welcome{acceptor_.context_.self}));
  flush();
}

void PeerAcceptor::IncomingConnection::on_used() {
  if (!is_in_use_) acceptor_.end_used(hello_);
  is_in_use_ = true;
}

void PeerAcceptor::IncomingConnection::reverse(const Reversal& reversal, Incarnation asker) {
  loop().run_at(*this, loop().now() + call_patience(acceptor_.context_.limits));
  reversed_for_ = reversal.hello.to;
  asker_ = asker;
  append_frame(outgoing_, FrameKind::reversal, encode(reversal));
  flush();
}

void PeerAcceptor::IncomingConnection::on_reversal(const Frame& frame) {
  const auto reversal = decode_reversal(frame.payload);
  if (!reversal) return refuse({RefusalReason::not_a_peer, "a reversal of another protocol"});
  hello_ = reversal->hello;
  std::optional<Refusal> refusal = acceptor_.judge(hello_);
  if (!refusal) {
    refusal = judge_reversal(*reversal, acceptor_.peers_.at(hello_.from.member), channel(Lane::urgent).process(),
                             connection_->is_encrypted());
  }
  if (refusal) return refuse(*refusal);
  const PeerIdentity* const holder = channel(Lane::urgent).answering();
  const bool is_other = holder != nullptr && holder->run_id != hello_.from.run_id;
  if (!is_other && channel(hello_.lane).cannot_dial(Instant()))
    channel(hello_.lane).take_reversed(std::move(connection_));
  end();
}

void PeerAcceptor::IncomingConnection::on_reversal_refused(const Frame& frame) {
  if (const auto refusal = decode_refusal(frame.payload)) acceptor_.on_refused(reversed_for_, address_, *refusal);
  end();
}

void PeerAcceptor::IncomingConnection::on_inquiry(const Frame& frame) {
  if (!is_inquiry(frame.payload)) return refuse({RefusalReason::not_a_peer, "an inquiry of another protocol"});
  append_frame(outgoing_, FrameKind::roster,
               encode(Roster{acceptor_.context_.self, acceptor_.context_.directory.members()}));
  leave();
}

void PeerAcceptor::IncomingConnection::on_message(const Frame& frame) {
  auto message = decode_envelope(frame.payload);
  if (!message) return refuse({RefusalReason::damaged, "a message that cannot be read"});
  if (message->from != hello_.from.member || message->to != acceptor_.context_.self.member) {
    return refuse({RefusalReason::damaged, "a message from or to another member"});
  }
  on_used();
  if (holds_alternative<raft::AppendRequest>(message->message) ||
      holds_alternative<raft::AppendReply>(message->message))
    acceptor_.context_.directory.on_replicated();
  ++acceptor_.context_.counts.messages_received;
  acceptor_.context_.ports.inbox.post(*std::move(message));
}

void PeerAcceptor::IncomingConnection::on_introduction(const Frame& frame) {
  if (frame.kind == FrameKind::ping) token_ = decode_ping(frame.payload).value_or(Ping()).token;
  // Messages that were on their way come first.
  if (frame.kind != FrameKind::roster) return;
  if (auto roster = decode_roster(frame.payload)) acceptor_.on_introduced(*std::move(roster), token_);
  leave();
}

void PeerAcceptor::IncomingConnection::refuse(const Refusal& refusal) {
  if (refusal.reason == RefusalReason::damaged && traffic() != nullptr) ++traffic()->messages_damaged;
  if (state_ == State::leaving || state_ == State::ended) return;
  if (state_ == State::unknown) return leave();
  acceptor_.on_refused(hello_.from.member, address_, refusal);
  // A caller sends its roster only after the reason unknown_member.
  const bool asks_other_cluster = refusal.reason == RefusalReason::wrong_cluster && acceptor_.wants_roster(hello_);
  const RefusalReason reason = asks_other_cluster ? RefusalReason::unknown_member : refusal.reason;
  append_frame(outgoing_, FrameKind::refusal, encode(Refusal{reason, refusal.sentence}));
  if (reason != RefusalReason::unknown_member) return leave();
  reader_.set_payload_bytes_max(roster_bytes_max);
  leave(State::unknown);
}

void PeerAcceptor::IncomingConnection::leave(State state) {
  state_ = state;
  owed_pong_.reset();
  // Time for the caller to read the last frame and close.
  loop().run_at(*this, loop().now() + milliseconds(acceptor_.context_.limits.peer_hello_ms));
  flush();
}

void PeerAcceptor::IncomingConnection::flush() {
  if (is_writing_ || connection_ == nullptr) return;
  if (const auto number = std::exchange(owed_pong_, std::nullopt)) {
    Ping pong = acceptor_.context_.link.ping(hello_.from.member, *number, urls_index_);
    pong.wants_reversal = has_asked_reversal_ = wants_reversal();
    pong.confirms_caller = channel(Lane::urgent).process().is_accepted(hello_.from);
    if (hello_.lane == Lane::bulk) acceptor_.context_.health.pad(loop().now(), hello_.from.member, pong);
    if (hello_.lane == Lane::urgent) pong.clock = loop().wall_now();
    append_frame(outgoing_, FrameKind::pong, encode(pong));
  }
  if (outgoing_.empty()) return;
  acceptor_.context_.counts.sent_bytes += outgoing_.size();
  is_writing_ = true;
  connection_->write(std::exchange(outgoing_, {}));
  if (state_ == State::leaving) connection_->shut_down();
}

void PeerAcceptor::IncomingConnection::on_drained() {
  is_writing_ = false;
  if (state_ == State::admitted || !outgoing_.empty()) flush();
}

void PeerAcceptor::IncomingConnection::end() {
  state_ = State::ended;
  connection_.reset();
  loop().cancel(*this);
  acceptor_.review_soon();
}

}  // namespace metastore::net
