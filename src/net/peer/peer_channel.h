// The messages of one lane to one peer. They are sent in order, with pings, on one connection at a time. The peer's own
// messages arrive on connections that the peer opens (peer_acceptor). When the queue is full, the newest messages are
// dropped, as Raft allows.
//
// Without a connection, the channel calls the peer's URLs in turn, with a random, growing backoff. A slow call counts
// as failed, but stays open beside the next ones, and the first welcome wins. If the peer cannot be dialed, it opens
// the connection itself (peer_reversal).
//
// The channel also calls while its connection is provisional: reversed, to a former URL, or with old certificates. If
// the same run answers, the channel holds its messages until a pong proves that the peer has read the earlier ones, and
// then switches. If another run answers, that one is the member, and both lanes leave the former run at once.
#ifndef METASTORE_NET_PEER_PEER_CHANNEL_H_
#define METASTORE_NET_PEER_PEER_CHANNEL_H_

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/network.h"
#include "core/replica/boundary/peer_messages.h"
#include "net/peer/peer_reversal.h"
#include "net/peer/ping_tracker.h"

namespace metastore::net {

class PeerChannel final : private port::Task {
 public:
  PeerChannel(PeerContext& context, MemberId peer, Lane lane, Prng prng);
  ~PeerChannel();
  PeerChannel(const PeerChannel&) = delete;
  PeerChannel& operator=(const PeerChannel&) = delete;

  /// Queues a message. It is sent by the next flush(), or once the connection is up.
  void queue(Envelope message);
  void flush();
  /// The peer is alive: cuts the backoff short.
  void call_soon();
  bool is_connected() const { return current_ != nullptr; }
  /// Whether the peer has answered the last call by refusing this member's data directory.
  bool refuses_data() const { return refuses_data_; }
  /// The run that gets the messages; null without a connection.
  const PeerIdentity* answering() const;
  const PeerProcess& process() const { return process_; }
  const PingTracker& pings() const { return pings_; }
  /// Whether it has no connection, and a call has failed that began at `since` or later.
  bool cannot_dial(Instant since) const { return !is_connected() && failed_call_at_ && *failed_call_at_ >= since; }
  /// Uses a connection that the peer has opened for this channel. Requires: !is_connected().
  void take_reversed(std::unique_ptr<port::Connection> connection);
  /// Pings that run now. Returns a number for pings().
  std::uint64_t probe();
  std::uint64_t queued_bytes() const { return queued_bytes_; }
  /// Counts the queue again, so that an oracle does not depend on queued_bytes().
  PeerQueue waiting() const;
  /// The peer has read everything that was queued, so messages on another connection cannot overtake it.
  bool is_settled() const { return queue_.empty() && pings_.is_settled(); }
  /// Takes the peer's present URLs and data id.
  void update(const Peer& peer);

 private:
  class OutgoingConnection;
  enum class Ending : std::uint8_t {
    gone,     ///< Refused or broken by the system: the peer's process has most likely ended.
    silent,   ///< No answer: the peer's state is unknown.
    refused,  ///< One side rejects the other one.
  };

  /// A ping or a call may be due.
  void run() override;
  void arm();
  void ping_later();
  bool is_at_url(const OutgoingConnection& connection) const;
  bool is_provisional() const;
  bool wants_call() const;
  void call();
  /// Stops waiting for the newest call. It stays open, unless an older one to its address is.
  void set_call_aside();
  /// Closes the connections that carry no messages, except `kept`.
  void close_calls(const OutgoingConnection& kept);
  void back_off();
  /// Sends the messages on this connection from now on.
  void use(OutgoingConnection& connection);

  // Events of the connections.
  void on_pong(OutgoingConnection& connection, const Ping& pong);
  void compare_clocks(WallTime theirs, Duration round_trip);
  /// The connection carries the messages at once, or after the current one has delivered its own.
  void on_first_pong(OutgoingConnection& connection);
  void on_waiting_process(OutgoingConnection& connection);
  void on_refusal(const OutgoingConnection& connection, const Refusal& refusal);
  void on_data_refused();
  void on_ended(const OutgoingConnection& connection, Ending ending, std::string_view why);
  void on_failure(const OutgoingConnection& connection, Ending ending, std::string_view why);

  void note_failed_call(const OutgoingConnection& connection);
  void count_dropped(std::uint64_t messages);
  void log_line(LogLevel level, std::string_view fact, std::string_view why, const OutgoingConnection* connection);
  Instant now() const { return context_.ports.loop.now(); }

  struct Queued {
    Envelope message;
    std::uint64_t bytes = 0;
  };

  PeerContext& context_;
  const MemberId peer_;
  const Lane lane_;
  PeerTraffic& traffic_;
  std::vector<std::string> urls_;
  std::vector<PeerAddress> addresses_;  ///< Those of the URLs that can be dialed.
  DataId data_id_;
  Prng prng_;

  /// Ended ones are destroyed in a later turn, since they may be on the call stack.
  std::vector<std::unique_ptr<OutgoingConnection>> connections_;
  OutgoingConnection* current_ = nullptr;    ///< Carries the messages.
  OutgoingConnection* successor_ = nullptr;  ///< Takes over at the pong for `draining_ping_`.
  OutgoingConnection* call_ = nullptr;       ///< The newest call, until it succeeds, fails or is overdue.
  std::size_t next_address_ = 0;
  std::uint64_t failures_ = 0;  ///< Since the last welcome.
  Instant calls_at_;            ///< When `call_` is overdue, or else when the next call is due.
  Instant called_at_;
  Duration call_time_;                     ///< Of the last call, if it has succeeded.
  std::optional<Instant> failed_call_at_;  ///< Of the last call since the last welcome that did not reach the peer.
  bool refuses_data_ = false;
  PeerProcess process_;
  ReversalDialer reversal_dialer_{context_, peer_, lane_};

  std::deque<Queued> queue_;
  std::uint64_t queued_bytes_ = 0;
  PingTracker pings_{silence_max(context_.limits, lane_)};
  std::uint64_t draining_ping_ = 0;
  Instant pings_at_;
  bool owes_ping_ = false;
  Instant compares_clocks_at_;

  std::optional<bool> reported_connected_;   ///< The last report to the replica.
  bool is_loss_logged_ = false;              ///< Since the last welcome.
  std::set<RefusalReason> logged_refusals_;  ///< Since the last welcome.
};

/// What a message takes in memory and, nearly, on the wire.
std::uint64_t size_bytes(const Envelope& message);
/// The largest payload that a correct message can have.
std::uint64_t frame_bytes_max(const Limits& limits);

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_PEER_CHANNEL_H_
