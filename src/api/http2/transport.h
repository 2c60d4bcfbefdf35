// The server's side of HTTP/2 itself: streams, flow control, and the order of frames (decisions: Our own HTTP/2
// frames). Bytes go in and bytes come out. It has no clock, does not look at headers, and ignores the client's
// priorities. Source: RFC 9113.
#ifndef METASTORE_API_HTTP2_TRANSPORT_H_
#define METASTORE_API_HTTP2_TRANSPORT_H_

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "api/http2/frame.h"
#include "api/http2/frame_parser.h"
#include "api/http2/header_decoder.h"
#include "api/http2/stream.h"
#include "core/base/bytes.h"
#include "core/base/limits.h"

namespace metastore::api::http2 {

class HeaderEncoder;

/// The transport calls it only within receive(), write_to() and fail().
class TransportUser {
 public:
  /// The client begins a request. Returns an object that is not in use.
  virtual Stream& on_opened() = 0;
  virtual void on_header(Stream& stream, std::string_view name, std::string_view value) = 0;
  virtual void on_head_complete(Stream& stream) = 0;
  /// The stream's window stays smaller by these bytes until open_window().
  virtual void on_body(Stream& stream, BytesView bytes) = 0;
  virtual void on_request_end(Stream& stream) = 0;
  /// The client has reset a stream, or has broken a rule that resets it. Null if the stream is closed already.
  virtual void on_reset(const Stream* stream) = 0;
  virtual void on_ping() = 0;
  /// `bytes` of the body are written. `message_bytes` of them are not prefixes.
  virtual void on_sent(Stream& stream, std::uint64_t bytes, std::uint64_t message_bytes) = 0;
  /// The object is free again. Its body may have unsent bytes.
  virtual void on_closed(Stream& stream) = 0;
  /// Nothing more will be read.
  virtual void on_failed() = 0;

 protected:
  ~TransportUser() = default;
};

class Transport {
 public:
  /// Both outlive this, and so do the open streams.
  Transport(const Limits& limits, TransportUser& user);
  ~Transport();
  Transport(const Transport&) = delete;
  Transport& operator=(const Transport&) = delete;

  void receive(BytesView bytes);
  /// Appends frames until `bytes` are reached. Frames that carry no answer come first, and all at once. Returns whether
  /// a stream had its turn.
  bool write_to(Rope& out, std::size_t bytes);

  /// Null unless it is open.
  Stream* find(std::int32_t number);
  /// The client may send as much as before on_body(). From now on it may also send at least `bytes_min` ahead.
  void open_window(Stream& stream, std::uint64_t bytes_min = 0);
  /// Empty headers stand for those of a successful gRPC call, here and in end_answer().
  void begin_answer(Stream& stream, Headers head = {});
  /// The body has more to send. Requires: the answer has begun.
  void resume(Stream& stream);
  /// The last frame follows the body. Requires: the answer has begun; for Ending::head, after the last write_to().
  void end_answer(Stream& stream, Ending ending, Headers trailers = {});
  /// Drops what is not sent yet. The stream is closed by the next write_to().
  void reset(Stream& stream, Code code);
  /// What the client's flow control allows on this stream.
  std::int64_t send_window(const Stream& stream) const { return first_send_window_ + stream.state_.credit; }
  std::int64_t first_send_window() const { return first_send_window_; }

  void ping();
  /// Asks the client to open no more streams. Those that it has sent are still served. Once it has read this,
  /// end_shutdown() follows by itself (RFC 9113, 6.8).
  void begin_shutdown();
  /// Later streams are ignored. Open ones get their answers.
  void end_shutdown();
  bool is_shutting_down() const { return shutdown_ != Shutdown::none; }
  bool is_announcing_shutdown() const { return shutdown_ == Shutdown::announced && !has_failed_; }
  /// Sends GOAWAY and stops reading. Answers are still sent, as far as the windows allow.
  void fail(const Failure& failure);
  bool has_failed() const { return has_failed_; }

  /// Neither side has said more than its settings, and ours are not written yet.
  bool is_unused() const {
    return !has_written_ && last_seen_ == 0 && !has_failed_ && !is_shutting_down() && !is_dismissed_;
  }
  /// Ends an unused connection by a GOAWAY with last stream 0, so that its client dials again.
  void dismiss();
  /// Whether the client's settings look like those of grpc-java. Source: its NettyClientHandler.
  bool is_grpc_java() const { return refuses_streams_ && !is_grpc_core_; }
  bool has_preface() const { return parser_.has_preface(); }
  /// Whether bodies wait for the socket or for the connection's window, and not for their own windows.
  bool has_queued_bodies() const { return !urgent_.empty() || !ordinary_.empty() || !due_.empty(); }
  /// Frames that wait to be written, without bodies and trailers.
  std::size_t waiting_frames() const { return control_frames_ + heads_owed_; }
  /// Nothing more will be read, and everything is written.
  bool is_finished() const;

 private:
  using Piece = FrameParser::Piece;
  enum class Shutdown : std::uint8_t { none, announced, ended };
  static constexpr std::string_view shutdown_ping = "shutdown";

  // The client's frames.
  void on_piece(const Piece& piece);
  void begin_data();
  void begin_headers();
  void on_data(const Piece& piece);
  void on_header_block(const Piece& piece);
  void on_settings();
  void on_setting(Setting setting, std::uint32_t value);
  void on_ping();
  void on_window_update();
  void acknowledge(FrameType type, BytesView payload);
  /// The stream of the frame, if it is open and not reset. It fails the connection if that stream has never begun.
  Stream* stream_of_frame();
  /// For a stream error.
  void refuse(Stream& stream, Code code);

  void add_control(FrameType type, std::uint8_t flags, std::int32_t stream, BytesView payload);
  void add_goaway(std::int32_t last_stream, const Failure& failure);
  /// Grants what the window lacks, if that is at least `bytes_min`.
  void refill(ReceiveWindow& window, std::int32_t stream, std::int64_t bytes_min);
  bool has_frames_of_streams() const;
  /// Writes what flow control does not limit, and one frame of the body if it `has_turn`.
  void advance(Stream& stream, bool has_turn, Rope& out);
  /// Returns whether that frame has ended the stream.
  bool write_data(Stream& stream, Rope& out);
  void close(Stream& stream);

  const Limits& limits_;
  TransportUser& user_;
  const std::unique_ptr<HeaderEncoder> encoder_;
  HeaderDecoder decoder_;
  absl::btree_map<std::int32_t, Stream*> streams_;
  Stream* found_ = nullptr;  ///< The last result of find(), because most calls come in runs.

  FrameParser parser_;
  Stream* receiving_ = nullptr;  ///< Of the current DATA or header block. Null if that is dropped.
  bool is_head_ = false;         ///< The current header block begins a request.
  std::uint64_t block_bytes_ = 0;
  std::int32_t last_seen_ = 0;
  std::int32_t last_opened_ = 0;
  ReceiveWindow window_;
  const std::int64_t stream_window_bytes_;
  bool are_settings_acknowledged_ = false;

  std::string control_;  ///< Frames that carry no answer.
  std::size_t control_frames_ = 0;
  std::size_t acknowledgements_ = 0;  ///< Among them.
  std::size_t heads_owed_ = 0;
  std::int64_t send_window_ = first_window_bytes;
  std::int64_t first_send_window_ = first_window_bytes;
  bool has_other_first_window_ = false;  ///< Since the last write.
  Stream::Queue due_;                    ///< Something has happened to them since the last write.
  Stream::Queue urgent_;                 ///< These and the next wait for their turn, or for the connection's window.
  Stream::Queue ordinary_;
  Stream::Queue blocked_;  ///< They wait for their own windows.
  std::uint64_t turns_ = 0;

  Shutdown shutdown_ = Shutdown::none;
  bool is_client_leaving_ = false;
  bool is_grpc_core_ = false;     ///< The client's settings show gRPC's C core, as in Python, C++ and Ruby.
  bool refuses_streams_ = false;  ///< They allow us no stream. Other clients only turn pushes off.
  bool is_dismissed_ = false;
  bool has_written_ = false;
  bool has_failed_ = false;
};

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_TRANSPORT_H_
