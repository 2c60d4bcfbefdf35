#include "net/peer/peer_channel.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/encoder.h"
#include "net/peer/peer_acceptor.h"

namespace metastore::net {
namespace {

constexpr Duration ping_interval = Duration::milliseconds(500);
/// Linux shrinks the congestion window of a connection that is idle for a retransmission timeout, which is 200 ms or
/// more (RFC 2861; decisions: Pings after large messages).
constexpr Duration warm_ping_interval = Duration::milliseconds(150);
constexpr Duration warm_time = Duration::seconds(10);
/// Between connection attempts. It doubles at each failure.
constexpr Duration backoff_min = Duration::milliseconds(20);
constexpr Duration backoff_max = Duration::seconds(1);

constexpr std::uint64_t message_overhead_bytes = 128;
constexpr std::uint64_t entry_overhead_bytes = 32;
/// More doublings exceed every possible limit.
constexpr std::uint64_t doublings_max = 20;

}  // namespace

std::uint64_t size_bytes(const Envelope& message) {
  std::uint64_t bytes = message_overhead_bytes;
  if (const auto* append = get_if<raft::AppendRequest>(&message.message)) {
    for (const raft::Entry& entry : append->entries) bytes += entry.data.size() + entry_overhead_bytes;
  } else if (const auto* forward = get_if<ProposalForward>(&message.message)) {
    bytes += forward->data.size();
  } else if (const auto* part = get_if<SnapshotPart>(&message.message)) {
    bytes += part->rows.size();
  }
  return bytes;
}

std::uint64_t frame_bytes_max(const Limits& limits) {
  return std::max(limits.peer_frame_bytes_max, limits.append_message_bytes_max + 2 * limits.request_bytes_max);
}

PeerChannel::PeerChannel(PeerContext& context, const Peer& peer, Lane lane, Prng prng)
    : context_(context),
      peer_(peer.id),
      lane_(lane),
      traffic_(context.counts.peers[peer.id]),
      data_id_(peer.data_id),
      prng_(prng),
      due_(now()) {
  for (const std::string& url : peer.urls) {
    const auto address = parse_peer_url(url);
    if (address && context_.ports.networks.to(*address) != nullptr) {
      addresses_.push_back(*address);
    } else {
      log_line(LogLevel::warn, "cannot use the URL of a peer: https needs the flags for peer TLS", url);
    }
  }
  if (!addresses_.empty()) arm();
}

PeerChannel::~PeerChannel() { context_.ports.loop.cancel(*this); }

void PeerChannel::queue(Envelope message) {
  if (holds_alternative<RejoinReply>(message.message)) {
    if (state_ != State::judging) return;
    const std::size_t begin = begin_frame(last_frame_);
    Encoder encoder(last_frame_);
    encode(encoder, message);
    end_frame(last_frame_, begin, FrameKind::message);
    return part();
  }
  const bool knows_reminders = is_connected() && answering_.run_id.is_known();
  if (holds_alternative<LogReminder>(message.message) && !knows_reminders) return;
  // Raft repeats its messages, and these would be stale once there is a connection. A forwarded proposal is not
  // repeated, and its peer has been heard from as the leader. So it waits for a call that is made at once.
  if (state_ == State::waiting) {
    if (!holds_alternative<ProposalForward>(message.message) || addresses_.empty()) return count_dropped(1);
    call_soon();
  }
  const std::uint64_t bytes = size_bytes(message);
  const std::uint64_t bytes_max =
      lane_ == Lane::bulk ? context_.limits.peer_bulk_bytes_max : context_.limits.peer_urgent_bytes_max;
  // One message always fits, however large. When the queue is full, the newest message is dropped: the first entries
  // are useful without the last ones, but not the other way round. A peer that lacks more than the queue holds would
  // otherwise be sent only the end of it, again and again.
  if (!queue_.empty() && queued_bytes_ + bytes > bytes_max) {
    count_dropped(1);
    ++context_.counts.messages_overflowed;
    return;
  }
  queue_.push_back({std::move(message), bytes});
  queued_bytes_ += bytes;
}

void PeerChannel::call_soon() {
  // A call that began before the peer was back may wait for its whole timeout.
  const bool is_stuck = state_ == State::calling && now() - called_at_ >= ping_interval;
  if (addresses_.empty() || (state_ != State::waiting && !is_stuck)) return;
  attempt_.reset();
  state_ = State::waiting;
  due_ = std::min(due_, std::max(now(), called_at_ + backoff_min));
  arm();
}

std::uint64_t PeerChannel::probe() {
  probing_ping_ = next_ping_;
  owes_ping_ = true;
  flush();
  return probing_ping_;
}

PeerQueue PeerChannel::waiting() const {
  PeerQueue queue{.lane = lane_, .messages = queue_.size(), .bytes = 0};
  for (const Queued& queued : queue_) queue.bytes += size_bytes(queued.message);
  return queue;
}

void PeerChannel::flush() {
  if (state_ != State::connected || is_writing_) return;
  std::string out;
  const bool has_messages = !queue_.empty();
  while (!queue_.empty() && out.size() < context_.limits.connection_write_bytes) {
    const std::size_t begin = begin_frame(out);
    Encoder encoder(out);
    encode(encoder, queue_.front().message);
    end_frame(out, begin, FrameKind::message);
    queued_bytes_ -= queue_.front().bytes;
    queue_.pop_front();
    ++context_.counts.messages_sent;
  }
  if (lane_ == Lane::bulk && has_messages && std::exchange(warm_until_, now() + warm_time) <= now()) ping_later();
  if (owes_ping_ || (lane_ == Lane::bulk && has_messages && queue_.empty())) {
    owes_ping_ = false;
    settling_ping_ = next_ping_++;
    if (lane_ == Lane::urgent && timed_ping_ <= answered_ping_) {
      timed_ping_ = settling_ping_;
      pinged_at_ = now();
    }
    append_frame(out, FrameKind::ping, encode(Ping{settling_ping_, context_.self.run_id}));
  } else if (has_messages) {
    // No ping behind these messages has been sent yet; the next one will settle them.
    settling_ping_ = next_ping_;
  }
  if (out.empty()) return;
  context_.counts.sent_bytes += out.size();
  traffic_.sent_bytes += out.size();
  is_writing_ = true;
  connection_->write(std::move(out));
}

void PeerChannel::count_dropped(std::uint64_t messages) {
  context_.counts.messages_dropped += messages;
  traffic_.messages_dropped += messages;
}

void PeerChannel::arm() { context_.ports.loop.run_at(*this, due_); }

void PeerChannel::ping_later() {
  due_ = now() + (now() < warm_until_ ? warm_ping_interval : ping_interval);
  arm();
}

void PeerChannel::run() {
  switch (state_) {
    case State::waiting:
      return call();
    case State::calling:
      return end(Ending::silent, "no answer in time from " + attempt_->waits_for());
    case State::greeting:
      return end(Ending::silent, "the hello was not answered in time");
    case State::judging:
    case State::parting:
      return end(Ending::refused, {});
    case State::connected: {
      const Duration silence = milliseconds(context_.limits.peer_silence_ms) * (lane_ == Lane::bulk ? 4 : 1);
      if (now() - heard_ >= silence) return end(Ending::silent, "no word for too long");
      if (url_check_ && url_check_->has_answer()) return end(Ending::silent, "the peer answers at its URL again");
      owes_ping_ = true;
      flush();
      return ping_later();
    }
  }
}

void PeerChannel::call() {
  state_ = State::calling;
  called_at_ = now();
  due_ = now() + milliseconds(context_.limits.peer_hello_ms);
  arm();
  ++next_address_;
  attempt_ = context_.ports.networks.to(address())->connect(address().host, address().port, *this);
}

void PeerChannel::take_reversed(std::unique_ptr<port::Connection> connection) {
  std::vector<std::string> urls;
  urls.reserve(addresses_.size());
  for (const PeerAddress& one : addresses_) urls.push_back(to_url(one));
  url_check_.emplace(context_, peer_, std::move(urls));
  on_connected(std::move(connection));
}

void PeerChannel::on_connected(std::unique_ptr<port::Connection> connection) {
  attempt_.reset();
  connection_ = std::move(connection);
  connection_->set_user(*this);
  reader_.emplace(context_.budget, greeting_bytes_max);
  state_ = State::greeting;
  due_ = now() + milliseconds(context_.limits.peer_hello_ms);
  arm();
  std::string out;
  append_frame(out, FrameKind::hello, encode(Hello{context_.self, peer_, lane_}));
  append_frame(out, FrameKind::ping, encode(Ping{0, context_.self.run_id, false, context_.flags.token}));
  is_writing_ = true;
  connection_->write(std::move(out));
}

void PeerChannel::on_connect_failed(const port::ConnectError& error) {
  const bool is_gone = error.kind == port::ConnectError::Kind::refused;
  end(is_gone ? Ending::gone : Ending::silent, error.message);
}

void PeerChannel::on_bytes(BytesView bytes) {
  context_.counts.received_bytes += bytes.size();
  const bool is_http = state_ == State::greeting && bytes.starts_with("HTTP/");
  while (state_ == State::greeting || state_ == State::connected) {
    const auto frame = reader_->next(bytes);
    if (!frame && is_http) return refuse(RefusalReason::not_a_peer, "it answers in HTTP, so it probably runs etcd");
    if (!frame) return refuse(RefusalReason::damaged, std::string(describe(frame.error())));
    if (!frame.value().has_value()) return;
    heard_ = now();
    if (!on_frame(*frame.value())) return;
  }
}

bool PeerChannel::on_frame(const Frame& frame) {
  if (frame.kind == FrameKind::refusal) {
    if (auto refusal = decode_refusal(frame.payload)) {
      refuse(refusal->reason, refusal->sentence);
      refuses_data_ = refusal->reason == RefusalReason::other_data;
      if (refuses_data_ && context_.contradicted != nullptr) context_.ports.loop.run_soon(*context_.contradicted);
      return false;
    }
  } else if (state_ == State::greeting && frame.kind == FrameKind::welcome) {
    return on_welcome(frame);
  } else if (state_ == State::connected && frame.kind == FrameKind::pong) {
    const Ping pong = decode_ping(frame.payload);
    answering_.run_id = pong.run_id;
    if (!url_check_) reversal_dialer_.on_pong(pong.wants_reversal, address());
    if (pong.number == 0 || !has_answered(probing_ping_)) context_.ports.loop.run_soon(*context_.run_checked);
    const bool is_timing = answered_ping_ < timed_ping_;
    answered_ping_ = std::max(answered_ping_, std::min(pong.number, next_ping_ - 1));
    if (is_timing && answered_ping_ >= timed_ping_) {
      traffic_.round_trip_nanoseconds.record(static_cast<std::uint64_t>((now() - pinged_at_).nanoseconds()));
    }
    return true;
  }
  refuse(RefusalReason::not_a_peer, "it does not speak the protocol of members");
  return false;
}

bool PeerChannel::on_welcome(const Frame& frame) {
  const auto welcome = decode_welcome(frame.payload);
  if (!welcome || welcome->from.member != peer_ || welcome->from.cluster != context_.self.cluster) {
    refuse(RefusalReason::wrong_member, "another member answers at its URL");
    return false;
  }
  if (is_waiting(welcome->from)) {
    // The member itself may still run at another address.
    failed_call_at_ = called_at_;
    state_ = State::judging;
    if (lane_ == Lane::urgent)
      context_.ports.inbox.post(RejoinAsked{peer_, welcome->from.data_id, context_.acceptor->is_admitted(peer_)});
    return false;
  }
  if (!has_data_id(welcome->from, data_id_)) {
    refuse(RefusalReason::other_data, other_data_sentence(peer_, context_.self.member));
    return false;
  }
  state_ = State::connected;
  answering_ = welcome->from;
  ++context_.counts.connections;
  failures_ = 0;
  failed_call_at_.reset();
  is_loss_logged_ = refuses_data_ = false;
  logged_refusals_.clear();
  settling_ping_ = answered_ping_ = next_ping_ - 1;
  ping_later();
  if (lane_ == Lane::urgent) {
    reported_connected_ = true;
    log_line(LogLevel::info, "peer became active", {});
    log_line(LogLevel::info, "established TCP streaming connection with remote peer", {});
    if (url_check_) log_line(LogLevel::warn, "cannot dial a peer; using a connection that it has opened", {});
    context_.ports.inbox.post(PeerConnected{peer_});
  }
  flush();
  return true;
}

void PeerChannel::on_drained() {
  is_writing_ = false;
  if (state_ != State::parting) return flush();
  if (last_frame_.empty()) return end(Ending::refused, {});
  is_writing_ = true;
  connection_->write(std::exchange(last_frame_, {}));
}

void PeerChannel::on_closed() {
  end(state_ == State::parting || state_ == State::judging ? Ending::refused : Ending::gone, "the connection broke");
}

void PeerChannel::end(Ending ending, std::string_view why) {
  const bool was_connected = state_ == State::connected;
  if (!was_connected && ending != Ending::refused) failed_call_at_ = called_at_;
  url_check_.reset();
  attempt_.reset();
  connection_.reset();
  reader_.reset();
  is_writing_ = owes_ping_ = refuses_data_ = false;
  last_frame_.clear();
  count_dropped(queue_.size());
  if (was_connected && lane_ == Lane::urgent) ++traffic_.disconnections;
  queue_.clear();
  queued_bytes_ = 0;
  state_ = State::waiting;

  const std::uint64_t doublings = std::min(failures_++, doublings_max);
  const Duration pause = std::min(backoff_max, backoff_min * (std::int64_t{1} << doublings));
  due_ = now() + prng_.between(pause / 2, pause);
  arm();

  context_.ports.loop.run_soon(*context_.run_checked);
  if (lane_ != Lane::urgent) return;
  if (was_connected) log_line(LogLevel::warn, "lost TCP streaming connection with remote peer", why);
  if (ending != Ending::refused && !std::exchange(is_loss_logged_, true)) {
    log_line(LogLevel::warn, was_connected ? "peer became inactive" : "cannot reach a peer", why);
  }
  if (ending == Ending::gone && reported_connected_ != false) {
    reported_connected_ = false;
    context_.ports.inbox.post(PeerUnreachable{peer_});
  } else if (ending != Ending::gone) {
    if (reported_connected_ == true) context_.ports.inbox.post(PeerLost{peer_});
    reported_connected_.reset();
  }
}

void PeerChannel::refuse(RefusalReason reason, const std::string& sentence) {
  using enum RefusalReason;
  // Another program has the peer's address.
  if (reason == not_a_peer || reason == wrong_cluster || reason == wrong_member) failed_call_at_ = called_at_;
  if (reason == other_run) context_.is_second_run = true;
  if (lane_ == Lane::urgent && logged_refusals_.insert(reason).second) {
    // In a normal bootstrap or join, the peer learns of this member a moment later.
    log_line(reason == unknown_member ? LogLevel::warn : LogLevel::error, "no connection to a peer: refused", sentence);
    if (reason == wrong_cluster) {
      log_line(LogLevel::warn, "request sent was ignored by remote peer due to cluster ID mismatch",
               "cluster ID mismatch");
    }
    if (reason == removed_member) context_.ports.inbox.post(Expelled{peer_});
  }
  if (lane_ == Lane::urgent && reason == unknown_member) return introduce();
  end(Ending::refused, sentence);
}

void PeerChannel::introduce() {
  append_frame(last_frame_, FrameKind::roster, encode(Roster{context_.self, context_.members}));
  part();
}

void PeerChannel::part() {
  state_ = State::parting;
  due_ = now() + milliseconds(context_.limits.peer_hello_ms);
  arm();
  if (!is_writing_) on_drained();
}

void PeerChannel::log_line(LogLevel level, std::string_view fact, std::string_view why) {
  LogLine line{level, fact, {{"remote-peer-id", raft::describe(peer_)}}};
  if (!why.empty()) line.fields.push_back({"error", std::string(why)});
  // The address that was called last. After a move, only this field shows which address is still in use.
  if (next_address_ > 0) line.fields.push_back({"remote-peer-url", to_url(address())});
  context_.ports.logger.log({std::move(line)});
}

}  // namespace metastore::net
