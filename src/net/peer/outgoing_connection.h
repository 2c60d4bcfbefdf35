// One connection of a channel, from the dial to its end. It sends the hello, checks the welcome, and reports pongs. The
// channel decides whether it carries messages, from the first pong on.
#ifndef METASTORE_NET_PEER_OUTGOING_CONNECTION_H_
#define METASTORE_NET_PEER_OUTGOING_CONNECTION_H_

#include <memory>
#include <optional>
#include <string>

#include "net/peer/peer_channel.h"

namespace metastore::net {

class PeerChannel::OutgoingConnection final : private port::Connector,
                                              private port::ConnectionUser,
                                              private port::Task {
 public:
  enum class State : std::uint8_t {
    dialing,
    greeting,
    welcomed,
    judging,  ///< A process without data has answered, and the replica's verdict is awaited.
    parting,  ///< A last frame is sent: that verdict, or the roster if this member is unknown there.
    ended,
  };

  OutgoingConnection(PeerChannel& channel, const PeerAddress& address);
  OutgoingConnection(PeerChannel& channel, std::unique_ptr<port::Connection> reversed);
  ~OutgoingConnection() { context_.ports.loop.cancel(*this); }
  OutgoingConnection(const OutgoingConnection&) = delete;
  OutgoingConnection& operator=(const OutgoingConnection&) = delete;

  State state() const { return state_; }
  /// None for a reversed connection.
  const std::optional<PeerAddress>& address() const { return address_; }
  Instant began_at() const { return began_at_; }
  Instant heard_at() const { return heard_at_; }
  /// The run that has sent the welcome. Its run id comes with the first pong.
  const PeerIdentity& answering() const { return answering_; }
  /// From the last pong.
  LogIndex urls_index() const { return urls_index_; }
  /// Requires: it is welcomed.
  bool has_old_certificates() const { return connection_->has_old_certificates(); }
  bool is_writing() const { return is_writing_; }
  /// What it still waits for, as the error of a log line.
  std::string timeout_text() const;

  void write(Rope bytes);
  /// Sends a last frame, and then ends as refused.
  void part(std::string frame);
  /// Closes the connection and tells the channel.
  void end(Ending ending, std::string_view why);
  /// Closes it without a report.
  void close();

 private:
  void on_connected(std::unique_ptr<port::Connection> connection) override;
  void on_connect_failed(const port::ConnectError& error) override;
  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override { end(is_leaving() ? Ending::refused : Ending::gone, "the connection broke"); }
  /// The timeout has passed.
  void run() override { end(is_leaving() ? Ending::refused : Ending::silent, timeout_text()); }

  void greet(std::unique_ptr<port::Connection> connection);
  void on_frame(const Frame& frame);
  void on_welcome(const Frame& frame);
  void on_pong(const Frame& frame);
  void refuse(const Refusal& refusal);
  void leave(State state);
  bool is_leaving() const { return state_ == State::judging || state_ == State::parting; }

  PeerChannel& channel_;
  PeerContext& context_ = channel_.context_;
  const std::optional<PeerAddress> address_;
  const Instant began_at_ = channel_.now();
  State state_ = State::dialing;
  std::unique_ptr<port::ConnectAttempt> attempt_;
  std::unique_ptr<port::Connection> connection_;
  FrameReader reader_{context_.budget, greeting_bytes_max};
  bool is_writing_ = false;
  Instant heard_at_;
  PeerIdentity answering_;
  LogIndex urls_index_;
  std::string last_frame_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_OUTGOING_CONNECTION_H_
