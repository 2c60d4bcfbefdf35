#include "net/peer/peer_channel.h"

#include <algorithm>
#include <utility>

#include "net/peer/outgoing_connection.h"
#include "net/peer/peer_link.h"

namespace metastore::net {
namespace {

/// Between connection attempts. It doubles at each failure.
constexpr Duration backoff_min = Duration::milliseconds(20);
constexpr Duration backoff_max = Duration::seconds(1);
/// A peer that returns cannot call a moving member to end its backoff.
constexpr Duration moving_backoff_max = Duration::milliseconds(100);
/// A call is overdue after this time. A new one succeeds sooner after a partition, because TCP backs off.
constexpr Duration overdue_time = Duration::seconds(2);
/// An overdue call has sent its last packet a second ago, and a first start listens for only 1.5 s.
constexpr Duration overdue_backoff_max = Duration::milliseconds(320);

constexpr std::uint64_t message_overhead_bytes = 128;
constexpr std::uint64_t entry_overhead_bytes = 32;
/// More doublings exceed every possible limit.
constexpr std::uint64_t doublings_max = 20;
constexpr std::string_view other_process = "another process of the peer answers";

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

PeerChannel::PeerChannel(PeerContext& context, MemberId peer, Lane lane, Prng prng)
    : context_(context), peer_(peer), lane_(lane), traffic_(context.counts.peers[peer]), prng_(prng) {}

PeerChannel::~PeerChannel() { context_.ports.loop.cancel(*this); }

void PeerChannel::update(const Peer& peer) {
  data_id_ = peer.data_id;
  if (std::exchange(urls_, peer.urls) == peer.urls) return;
  addresses_.clear();
  for (const std::string& url : urls_) {
    const auto address = parse_peer_url(url);
    if (!address) {
      log_line(LogLevel::warn, "cannot use the URL of a peer: it is not valid; correct it with 'member update'", url,
               nullptr);
    } else if (context_.ports.networks.to(*address) != nullptr) {
      addresses_.push_back(*address);
    } else {
      log_line(LogLevel::warn, "cannot use the URL of a peer: https needs the flags for peer TLS", url, nullptr);
    }
  }
  for (const auto& connection : connections_) {
    if (connection.get() != current_) connection->close();
  }
  call_ = successor_ = nullptr;
  failed_call_at_.reset();
  failures_ = 0;
  is_loss_logged_ = refuses_data_ = false;
  logged_refusals_.clear();
  calls_at_ = pings_at_ = now();
  arm();
}

const PeerIdentity* PeerChannel::answering() const { return is_connected() ? &current_->answering() : nullptr; }

void PeerChannel::queue(Envelope message) {
  if (const auto* reply = get_if<RejoinReply>(&message.message)) {
    if (call_ == nullptr || call_->state() != OutgoingConnection::State::judging) return;
    if (call_->answering().data_id != reply->data_id) return;
    Rope frame;
    append_message(frame, message);
    return call_->part(std::move(frame).join());
  }
  if (holds_alternative<LogReminder>(message.message) && !is_connected()) return;
  const std::uint64_t bytes = size_bytes(message);
  // A wrong MTU can also break the TLS handshake.
  if (!is_connected()) context_.health.on_sent(now(), peer_, lane_, bytes);
  // Raft repeats its messages, and these would be stale once there is a connection. A forwarded proposal is not
  // repeated, and its peer has been heard from as the leader. So it waits for a call that is made at once.
  if (!is_connected() && call_ == nullptr) {
    if (!holds_alternative<ProposalForward>(message.message) || addresses_.empty()) return count_dropped(1);
    call_soon();
  }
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
  // A call that began before the peer was back may be stuck in TCP's backoff.
  if (call_ != nullptr && call_->state() == OutgoingConnection::State::dialing &&
      now() - called_at_ >= PingTracker::interval)
    set_call_aside();
  if (call_ != nullptr) return;
  calls_at_ = std::min(calls_at_, std::max(now(), called_at_ + backoff_min));
  arm();
}

std::uint64_t PeerChannel::probe() {
  const std::uint64_t number = pings_.begin_probe();
  owes_ping_ = true;
  flush();
  return number;
}

PeerQueue PeerChannel::waiting() const {
  PeerQueue queue{.lane = lane_, .messages = queue_.size(), .bytes = 0};
  for (const Queued& queued : queue_) queue.bytes += size_bytes(queued.message);
  return queue;
}

void PeerChannel::flush() {
  if (!is_connected() || current_->is_writing()) return;
  Rope out;
  const bool has_messages = !queue_.empty() && successor_ == nullptr;
  while (has_messages && !queue_.empty() && out.size() < context_.limits.connection_write_bytes) {
    append_message(out, queue_.front().message);
    queued_bytes_ -= queue_.front().bytes;
    queue_.pop_front();
    ++context_.counts.messages_sent;
  }
  if (lane_ == Lane::bulk && has_messages && pings_.keep_warm(now())) ping_later();
  if (has_messages) pings_.on_messages_sent();
  if (owes_ping_ || (lane_ == Lane::bulk && has_messages && queue_.empty())) {
    owes_ping_ = false;
    // Any unanswered ping keeps entries on the bulk connection. On a slow link, they then delay no heartbeat.
    const std::uint64_t number = pings_.on_ping_sent(now());
    append_frame(out.tail(), FrameKind::ping, encode(context_.link.ping(peer_, number, current_->urls_index())));
  }
  if (out.empty()) return;
  context_.health.on_sent(now(), peer_, lane_, out.size());
  context_.counts.sent_bytes += out.size();
  traffic_.sent_bytes += out.size();
  current_->write(std::move(out));
}

void PeerChannel::count_dropped(std::uint64_t messages) {
  context_.counts.messages_dropped += messages;
  traffic_.messages_dropped += messages;
}

void PeerChannel::arm() {
  const Instant never = Instant::never();
  context_.ports.loop.run_at(*this, std::min(is_connected() ? pings_at_ : never, wants_call() ? calls_at_ : never));
}

void PeerChannel::ping_later() {
  pings_at_ = pings_.next_ping_at(now());
  arm();
}

void PeerChannel::run() {
  std::erase_if(connections_, [](const auto& one) { return one->state() == OutgoingConnection::State::ended; });
  if (is_connected() && now() >= pings_at_) {
    if (pings_.is_dead(now(), current_->heard_at())) return current_->end(Ending::silent, "no word for too long");
    owes_ping_ = true;
    flush();
    ping_later();
  }
  if (!wants_call() || now() < calls_at_) return arm();
  if (call_ == nullptr) return call();
  const OutgoingConnection& overdue = *call_;
  const std::string why = overdue.timeout_text();
  set_call_aside();
  back_off();
  calls_at_ = std::min(calls_at_, now() + overdue_backoff_max);
  on_failure(overdue, Ending::silent, why);
}

bool PeerChannel::is_at_url(const OutgoingConnection& connection) const {
  return connection.address() && std::ranges::contains(addresses_, *connection.address());
}

bool PeerChannel::is_provisional() const { return !is_at_url(*current_) || current_->has_old_certificates(); }

bool PeerChannel::wants_call() const {
  return !addresses_.empty() && successor_ == nullptr && (!is_connected() || is_provisional());
}

void PeerChannel::call() {
  called_at_ = now();
  calls_at_ = now() + std::max(overdue_time, std::exchange(call_time_, Duration()) * 2);
  const PeerAddress& address = addresses_[next_address_++ % addresses_.size()];
  call_ = connections_.emplace_back(std::make_unique<OutgoingConnection>(*this, address)).get();
  arm();
}

void PeerChannel::set_call_aside() {
  const bool has_older = std::ranges::any_of(connections_, [this](const auto& one) {
    return one.get() != call_ && one.get() != current_ && one->state() != OutgoingConnection::State::ended &&
           one->address() == call_->address();
  });
  if (has_older) call_->close();
  call_ = nullptr;
}

void PeerChannel::close_calls(const OutgoingConnection& kept) {
  for (const auto& connection : connections_) {
    if (connection.get() != current_ && connection.get() != &kept) connection->close();
  }
  call_ = successor_ = nullptr;
}

void PeerChannel::back_off() {
  const std::uint64_t doublings = std::min(failures_++, doublings_max);
  const Duration longest = context_.directory.is_moving() && !is_connected() ? moving_backoff_max : backoff_max;
  // The URLs take turns, and each one gets a call within the longest backoff.
  const Duration share = longest / std::max<std::int64_t>(1, std::ssize(addresses_));
  const Duration pause = std::min(share, backoff_min * (std::int64_t{1} << doublings));
  calls_at_ = now() + prng_.between(pause / 2, pause);
}

void PeerChannel::take_reversed(std::unique_ptr<port::Connection> connection) {
  for (const auto& other : connections_) {
    if (!other->address()) other->close();
  }
  connections_.push_back(std::make_unique<OutgoingConnection>(*this, std::move(connection)));
}

void PeerChannel::use(OutgoingConnection& connection) {
  const bool was_connected = std::exchange(current_, &connection) != nullptr;
  const bool is_reversed = !connection.address();
  if (!is_reversed) {
    close_calls(connection);
    call_time_ = now() - connection.began_at();
    calls_at_ = now();
    failures_ = 0;
    logged_refusals_.clear();
  }
  ++context_.counts.connections;
  failed_call_at_.reset();
  is_loss_logged_ = refuses_data_ = false;
  pings_.on_connected();
  ping_later();
  if (lane_ == Lane::urgent && was_connected) {
    log_line(LogLevel::info, "replaced the connection to a peer", {}, current_);
  } else if (lane_ == Lane::urgent) {
    reported_connected_ = true;
    log_line(LogLevel::info, "peer became active", {}, current_);
    log_line(LogLevel::info, "established TCP streaming connection with remote peer", {}, current_);
    if (is_reversed)
      log_line(LogLevel::warn, "cannot dial a peer; using a connection that it has opened", {}, current_);
    context_.ports.inbox.post(PeerConnected{peer_});
  }
  flush();
}

void PeerChannel::on_pong(OutgoingConnection& connection, const Ping& pong) {
  if (&connection != current_ && &connection != successor_) on_first_pong(connection);
  if (&connection != current_) return;
  const std::optional<PeerAddress>& address = connection.address();
  using enum PeerProcess::Route;
  if (!process_.accept(connection.answering(), is_at_url(connection) ? url : address ? former_url : reversed, pong))
    return connection.end(Ending::silent, "the process at the peer's former URL may run on a copy");
  PeerChannel& other = *context_.link.channel(peer_, lane_ == Lane::bulk ? Lane::urgent : Lane::bulk);
  if (pong.number == 0 && other.is_connected() && !other.is_at_url(*other.current_) &&
      *other.answering() != connection.answering())
    other.current_->end(Ending::silent, other_process);
  if (address && (address->is_encrypted || !pong.wants_reversal || allows_plain(urls_)))
    reversal_dialer_.on_pong(pong, *address, connection.answering().incarnation);
  const bool is_awaited = pong.number == 0 || pings_.is_probing();
  const std::optional<Duration> round_trip = pings_.on_pong(now(), pong.number, pong.confirms_caller);
  if (lane_ == Lane::urgent) {
    if (round_trip) traffic_.round_trip_nanoseconds.record(static_cast<std::uint64_t>(round_trip->nanoseconds()));
    if (round_trip) compare_clocks(pong.clock, *round_trip);
    for (const auto& [key, channel] : context_.link.channels()) channel->reversal_dialer_.dial_if_confirmed();
  }
  if (is_awaited) context_.link.acceptor().review_soon();
  if (successor_ != nullptr && pings_.has_answered(draining_ping_)) return use(*successor_);
  // A peer that was down may need the URLs to respond.
  if (pong.number == 0 && context_.directory.has_news_for(pong.urls_index)) probe();
}

void PeerChannel::compare_clocks(WallTime theirs, Duration round_trip) {
  if (theirs.unix_nanoseconds <= 0 || now() < compares_clocks_at_) return;
  // The peer has read its clock at any time of the round trip. Source: etcd's probing_status.go, for the other figures.
  const std::int64_t middle = context_.ports.loop.wall_now().unix_nanoseconds - round_trip.nanoseconds() / 2;
  const std::int64_t ahead = theirs.unix_nanoseconds - std::max<std::int64_t>(middle, 0);
  const Duration drift = Duration::nanoseconds(std::max(ahead, -ahead));
  if (drift <= Duration::seconds(1) + round_trip / 2) return;
  compares_clocks_at_ = now() + Duration::seconds(30);
  context_.ports.logger.log({{LogLevel::warn,
                              "prober found high clock drift",
                              {{"round-tripper-name", std::string("ROUND_TRIPPER_RAFT_MESSAGE")},
                               {"remote-peer-id", raft::describe(peer_)},
                               {"clock-drift", duration_field(drift)},
                               {"rtt", duration_field(round_trip)}}}});
}

void PeerChannel::on_first_pong(OutgoingConnection& connection) {
  if (is_connected() && *answering() != connection.answering()) current_->end(Ending::silent, other_process);
  if (!is_connected()) return use(connection);
  close_calls(connection);
  successor_ = &connection;
  draining_ping_ = probe();
}

void PeerChannel::on_waiting_process(OutgoingConnection& connection) {
  if (!connection.address()) return connection.end(Ending::refused, {});
  // The verdict must reach the process that has asked, so this stays the only dial until it ends.
  for (const auto& other : connections_) {
    if (other.get() != current_ && other.get() != &connection && other->address()) other->close();
  }
  call_ = &connection;
  calls_at_ = Instant::never();
  // The member itself may still run at another address.
  note_failed_call(connection);
  if (lane_ != Lane::urgent) return;
  context_.ports.inbox.post(RejoinAsked{peer_, connection.answering().data_id,
                                        is_connected() || context_.link.acceptor().is_admitted(peer_)});
}

void PeerChannel::on_refusal(const OutgoingConnection& connection, const Refusal& refusal) {
  using enum RefusalReason;
  // While a run of the peer accepts this member, only that run speaks for the peer.
  if (is_connected() && &connection != current_) return;
  const RefusalReason reason = refusal.reason;
  // Another program has the peer's address.
  if (reason == not_a_peer || reason == wrong_cluster || reason == wrong_member) note_failed_call(connection);
  if (reason == other_run) context_.directory.on_refused_as_second_run();
  if (lane_ != Lane::urgent || !logged_refusals_.insert(reason).second) return;
  // A member that is still starting or catching up does not know all others yet.
  log_line(reason == unknown_member ? LogLevel::warn : LogLevel::error, "no connection to a peer: refused",
           refusal.sentence, &connection);
  if (reason == wrong_cluster) {
    log_line(LogLevel::warn, "request sent was ignored by remote peer due to cluster ID mismatch",
             "cluster ID mismatch", &connection);
  }
  if (reason == removed_member) context_.ports.inbox.post(Expelled{peer_});
}

void PeerChannel::on_data_refused() {
  refuses_data_ = !is_connected();
  context_.link.on_contradicted();
}

void PeerChannel::on_ended(const OutgoingConnection& connection, Ending ending, std::string_view why) {
  if (&connection == call_ || &connection == successor_) {
    call_ = successor_ = nullptr;
    back_off();
    flush();
  } else if (&connection == current_ && call_ == nullptr) {
    failures_ = 0;
    back_off();
  }
  on_failure(connection, ending, why);
  if (!is_connected() && successor_ != nullptr) use(*successor_);
}

void PeerChannel::on_failure(const OutgoingConnection& connection, Ending ending, std::string_view why) {
  const bool was_connected = &connection == current_;
  if (was_connected) current_ = nullptr;
  arm();
  if (is_connected()) {
    if (lane_ == Lane::urgent && current_->address() && !std::exchange(is_loss_logged_, true))
      log_line(LogLevel::warn, "cannot replace the connection to a peer; keeping it", why, &connection);
    return;
  }
  if (!was_connected && ending != Ending::refused) note_failed_call(connection);
  owes_ping_ = refuses_data_ = false;
  if (was_connected || call_ == nullptr) {
    count_dropped(queue_.size());
    queue_.clear();
    queued_bytes_ = 0;
  }
  context_.link.acceptor().review_soon();
  if (lane_ == Lane::bulk && was_connected && ending == Ending::silent &&
      context_.link.channel(peer_, Lane::urgent)->is_connected())
    log_line(LogLevel::warn, "lost the connection for large messages to a peer; check the MTU", why, &connection);
  if (lane_ != Lane::urgent) return;
  if (was_connected) {
    ++traffic_.disconnections;
    is_loss_logged_ = false;
    log_line(LogLevel::warn, "lost TCP streaming connection with remote peer", why, &connection);
  }
  if (ending != Ending::refused && !std::exchange(is_loss_logged_, true)) {
    log_line(LogLevel::warn, was_connected ? "peer became inactive" : "cannot reach a peer", why, &connection);
  }
  if (ending == Ending::gone && reported_connected_ != false) {
    reported_connected_ = false;
    context_.ports.inbox.post(PeerUnreachable{peer_});
  } else if (ending != Ending::gone) {
    if (reported_connected_ == true) context_.ports.inbox.post(PeerLost{peer_});
    reported_connected_.reset();
  }
}

void PeerChannel::note_failed_call(const OutgoingConnection& connection) {
  if (connection.address()) failed_call_at_ = std::max(failed_call_at_.value_or(Instant()), connection.began_at());
}

void PeerChannel::log_line(LogLevel level, std::string_view fact, std::string_view why,
                           const OutgoingConnection* connection) {
  LogLine line{level, fact, {{"remote-peer-id", raft::describe(peer_)}}};
  if (!why.empty()) line.fields.push_back({"error", std::string(why)});
  // After a move, only this field shows which address is still in use.
  if (connection != nullptr && (connection->address() || !addresses_.empty()))
    line.fields.push_back(
        {"remote-peer-url", to_url(connection->address() ? *connection->address() : addresses_.front())});
  context_.ports.logger.log({std::move(line)});
}

}  // namespace metastore::net
