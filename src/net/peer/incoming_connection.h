// One accepted connection on the peer port: hello and welcome, then messages and pings. Or the hello is answered with a
// refusal, and the connection ends. It holds one unfinished frame at most, and closes when the caller is silent or
// slow.
#ifndef METASTORE_NET_PEER_INCOMING_CONNECTION_H_
#define METASTORE_NET_PEER_INCOMING_CONNECTION_H_

#include <memory>
#include <optional>
#include <string>

#include "net/peer/peer_link.h"

namespace metastore::net {

class PeerAcceptor::IncomingConnection final : private port::ConnectionUser, private port::Task {
 public:
  IncomingConnection(PeerAcceptor& acceptor, std::unique_ptr<port::Connection> connection);
  ~IncomingConnection() { loop().cancel(*this); }
  IncomingConnection(const IncomingConnection&) = delete;
  IncomingConnection& operator=(const IncomingConnection&) = delete;

  bool has_ended() const { return state_ == State::ended; }
  /// Its hello was accepted.
  bool is_admitted() const { return state_ == State::admitted; }
  bool is_pending() const { return state_ == State::pending; }
  bool is_in_use() const { return is_in_use_; }
  Duration age() const { return loop().now() - opened_at_; }
  const Hello& hello() const { return hello_; }

  /// Compares the caller with the run that answers at its member's URL. If that is another one, it is pinged. Its pong
  /// refuses the caller, and the end of its connection admits it.
  void review();
  /// This member has opened the connection, so it speaks first.
  void reverse(const Reversal& reversal, Incarnation asker);
  void refuse(const Refusal& refusal);
  void end();

 private:
  enum class State : std::uint8_t {
    silent,   ///< No hello yet.
    pending,  ///< The hello is valid. It waits for the first ping, which has the run id, and for review().
    admitted,
    unknown,  ///< Refused as an unknown member, which may introduce itself with its roster.
    leaving,  ///< The last frame, mostly a refusal, is being sent. Further input is discarded.
    ended,
  };

  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override { end(); }
  /// A timeout has passed.
  void run() override;

  void on_frame(const Frame& frame);
  void on_hello(const Frame& frame);
  void on_ping(const Frame& frame);
  void welcome();
  void on_used();
  void on_reversal(const Frame& frame);
  void on_reversal_refused(const Frame& frame);
  void on_inquiry(const Frame& frame);
  void on_message(const Frame& frame);
  void on_introduction(const Frame& frame);
  void leave(State state = State::leaving);
  void flush();
  port::Loop& loop() const { return acceptor_.context_.ports.loop; }
  PeerChannel& channel(Lane lane) const { return *acceptor_.context_.link.channel(hello_.from.member, lane); }
  /// Only a call that began after the caller's own shows that it cannot be dialed.
  bool wants_reversal() const { return channel(hello_.lane).cannot_dial(admitted_at_); }
  /// Null unless the caller is an admitted peer.
  PeerTraffic* traffic() const;
  Duration silence_max() const;

  PeerAcceptor& acceptor_;
  std::unique_ptr<port::Connection> connection_;
  const std::string address_;
  FrameReader reader_;
  State state_ = State::silent;
  Hello hello_;
  TokenHash token_;       ///< Of an unknown caller's flags.
  std::string outgoing_;  ///< The welcome, roster or refusal; later only pongs.
  std::optional<std::uint64_t> owed_pong_;
  std::optional<std::uint64_t> probe_;  ///< Of the other run.
  std::optional<LogIndex> urls_index_;  ///< From the last ping. None before the first one.
  bool is_in_use_ = false;              ///< The caller has sent more than its handshake.
  bool has_spoken_ = false;
  bool has_asked_reversal_ = false;  ///< In the last pong.
  bool is_writing_ = false;
  const Instant opened_at_ = loop().now();
  Instant heard_;
  Instant admitted_at_;
  MemberId reversed_for_;  ///< 0 unless this member has opened the connection.
  Incarnation asker_;      ///< Of that peer.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_PEER_INCOMING_CONNECTION_H_
