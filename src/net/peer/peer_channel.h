// One outgoing connection to one peer. It sends a hello, waits for the welcome, then sends messages in order and pings.
// The peer's own messages arrive on connections that the peer opens (peer_acceptor). The queue is bounded by its lane's
// limit: when it is full, the newest messages are dropped, as Raft allows. When the connection ends, it connects again
// with a random, growing backoff. If the peer cannot be dialed, it opens this connection itself (peer_reversal).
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
#include "net/peer/peer_context.h"
#include "net/peer/peer_reversal.h"

namespace metastore::net {

class PeerChannel final : private port::Connector, private port::ConnectionUser, private port::Task {
 public:
  PeerChannel(PeerContext& context, const Peer& peer, Lane lane, Prng prng);
  ~PeerChannel();
  PeerChannel(const PeerChannel&) = delete;
  PeerChannel& operator=(const PeerChannel&) = delete;

  /// Queues a message. It is sent by the next flush(), or once the connection is up.
  void queue(Envelope message);
  void flush();
  /// The peer is alive: cuts the backoff short.
  void call_soon();
  std::uint64_t queued_bytes() const { return queued_bytes_; }
  bool is_connected() const { return state_ == State::connected; }
  /// Whether the peer has answered the last call by refusing this member's data directory.
  bool refuses_data() const { return refuses_data_; }
  /// The run that answers at the peer's URL; null without a connection.
  const PeerIdentity* answering() const { return is_connected() ? &answering_ : nullptr; }
  /// Whether it has no connection, and a call has failed that began at `since` or later.
  bool cannot_dial(Instant since) const { return !is_connected() && failed_call_at_ && *failed_call_at_ >= since; }
  /// Uses a connection that the peer has opened for this channel. Requires: !is_connected().
  void take_reversed(std::unique_ptr<port::Connection> connection);
  /// Pings that run now. Returns a number for has_answered().
  std::uint64_t probe();
  bool has_answered(std::uint64_t probe) const { return answered_ping_ >= probe; }
  /// For metrics.
  PeerQueue waiting() const;
  /// The peer has read everything that was queued, so messages on another connection cannot overtake it.
  bool is_settled() const { return queue_.empty() && answered_ping_ >= settling_ping_; }
  /// The peer's data id, once it has published it.
  void set_data_id(DataId data_id) { data_id_ = data_id; }

 private:
  enum class State : std::uint8_t {
    waiting,
    calling,
    greeting,
    connected,
    judging,  ///< A process without data has answered, and the replica's verdict is awaited.
    parting,  ///< A last frame is sent: that verdict, or the roster if this member is unknown there.
  };
  enum class Ending : std::uint8_t {
    gone,     ///< Refused or broken by the system: the peer's process has most likely ended.
    silent,   ///< No answer: the peer's state is unknown.
    refused,  ///< One side rejects the other one.
  };

  void on_connected(std::unique_ptr<port::Connection> connection) override;
  void on_connect_failed(const port::ConnectError& error) override;
  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;
  /// The time `due_` has come.
  void run() override;

  void call();
  /// False if the frame ended the connection.
  bool on_frame(const Frame& frame);
  bool on_welcome(const Frame& frame);
  void end(Ending ending, std::string_view why);
  void refuse(RefusalReason reason, const std::string& sentence);
  /// A peer that has been down does not know members that were added since. It learns them from the roster. A peer of
  /// an older version discards it.
  void introduce();
  /// Ends the connection after `last_frame_`.
  void part();
  void arm();
  void ping_later();
  void count_dropped(std::uint64_t messages);
  /// The address that was called last. Requires: there was a call.
  const PeerAddress& address() const { return addresses_[(next_address_ - 1) % addresses_.size()]; }
  void log_line(LogLevel level, std::string_view fact, std::string_view why);
  Instant now() const { return context_.ports.loop.now(); }

  struct Queued {
    Envelope message;
    std::uint64_t bytes = 0;
  };

  PeerContext& context_;
  const MemberId peer_;
  const Lane lane_;
  PeerTraffic& traffic_;
  std::vector<PeerAddress> addresses_;
  DataId data_id_;
  Prng prng_;

  State state_ = State::waiting;
  std::size_t next_address_ = 0;
  std::uint64_t failures_ = 0;  ///< Since the last welcome.
  Instant due_;  ///< Waiting: the next call. Calling and greeting: the timeout. Connected: the next ping.
  Instant called_at_;
  std::optional<Instant> failed_call_at_;  ///< Of the last call since the last welcome that did not reach the peer.
  std::unique_ptr<port::ConnectAttempt> attempt_;
  std::unique_ptr<port::Connection> connection_;
  std::optional<FrameReader> reader_;
  bool is_writing_ = false;
  bool refuses_data_ = false;
  Instant heard_;
  PeerIdentity answering_;
  std::optional<UrlCheck> url_check_;  ///< Exists while the connection is a reversed one.
  ReversalDialer reversal_dialer_{context_, peer_, lane_};

  std::deque<Queued> queue_;
  std::uint64_t queued_bytes_ = 0;
  std::uint64_t next_ping_ = 1;
  std::uint64_t settling_ping_ = 0;  ///< Its pong proves that the peer has read everything before it.
  std::uint64_t answered_ping_ = 0;
  std::uint64_t probing_ping_ = 0;
  std::uint64_t timed_ping_ = 0;  ///< One ping at a time measures the round trip.
  Instant pinged_at_;
  bool owes_ping_ = false;
  Instant warm_until_;  ///< Until then, pings are more frequent.
  std::string last_frame_;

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
