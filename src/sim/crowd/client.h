// One connection of a prompt client or of neighbours. It writes its own HTTP/2 frames or HTTP/1.1 requests, because a
// library would not pause. It counts the bytes of responses and keeps none. A caller stops at its first failed call,
// and a closed connection is not opened again.
#ifndef METASTORE_SIM_CROWD_CLIENT_H_
#define METASTORE_SIM_CROWD_CLIENT_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "api/http2/frame.h"
#include "api/http2/header_decoder.h"
#include "sim/crowd/requests.h"
#include "sim/crowd/sockets.h"

namespace metastore::sim::crowd {

/// A call is `refused` by an error before any data, and `reset` in any other way that spares its connection.
enum class CallEnd : std::uint8_t { open, done, refused, reset, closed };

/// What a client saw of one call. For a prompt watcher, each event is a call that begins when its put is acknowledged.
struct Call {
  const ClientPlan* client = nullptr;
  const Caller* caller = nullptr;
  Instant began = Instant::never();
  Instant behind_since = Instant::never();  ///< Since then, the member may have been waiting for the client.
  Instant paused_since = Instant::never();  ///< Since then, only the client has kept a large message unfinished.
  Instant answered = Instant::never();      ///< When the member wrote its first data.
  Instant finished = Instant::never();
  Stamp ended = {Instant::never(), Instant::never()};
  CallEnd end = CallEnd::open;
  std::uint64_t received_bytes = 0;
  std::string error = {};
};

/// What all clients of a run share.
struct Scene {
  World world;
  CrowdNetwork network;
  std::deque<Call> calls;
  std::map<std::string, std::vector<Instant>> events;  ///< When the puts of each key were acknowledged.
  std::uint64_t revision = 1;                          ///< The store has reached at least this one.
};

class Client final : private port::ConnectionUser, private port::Task {
 public:
  /// The times of the plan count from `origin`. The scene and the plan outlive this.
  Client(Scene& scene, const ClientPlan& plan, Instant origin);
  Socket& socket() { return socket_; }
  /// Whether a prompt call is open or still to come.
  bool has_prompt_work() const;

 private:
  using Type = api::http2::FrameType;
  struct Stream {
    const Caller& caller;
    std::vector<Instant>& puts;  ///< The scene's events of its key.
    Instant next_at;
    std::uint64_t calls = 0;
    Call* call = nullptr;
    std::int32_t id = 0;
    RequestBytes request = {};
    std::uint64_t sent_bytes = 0;
    std::uint64_t received_bytes = 0;
    std::uint64_t granted_bytes = 0;  ///< By our window updates.
    std::uint64_t allowed_bytes = 0;  ///< By the caller's own rate, in either direction.
    std::int64_t credit_bytes = 0;    ///< The member's window updates, less what was sent.
    std::uint64_t events = 0;
  };

  void run() override;
  void open();
  void begin_call(Stream& stream);
  void look_at(Stream& stream);
  void grant(Stream& stream);
  bool send_part(Stream& stream);
  void send_frame(Type type, std::uint8_t flags, std::int32_t stream, BytesView payload);
  std::uint64_t expected_bytes(const Stream& stream) const;

  void on_bytes(BytesView bytes) override;
  void on_drained() override;
  void on_closed() override;
  void read_frames(BytesView bytes);
  void on_frame(Stream* stream);
  void read_http1(BytesView bytes);
  void on_line(BytesView line);
  void on_data(Stream& stream, std::uint64_t bytes);
  void on_response_end(Stream& stream);
  void finish(Stream& stream, CallEnd end, std::string error = {});
  Stream* find(std::int32_t id);

  Scene& scene_;
  const ClientPlan& plan_;
  const Instant origin_;
  Socket socket_;
  std::vector<Stream> streams_;
  Timer timer_;
  Instant pings_at_ = Instant::never();
  bool is_open_ = false;
  std::string in_;               ///< An unfinished line, or an unfinished frame without its data.
  std::uint64_t data_left_ = 0;  ///< Of a DATA frame, a body or a chunk.
  std::string error_;            ///< The status of the response that is being read, unless it is a success.

  api::http2::HeaderDecoder decoder_;
  api::http2::Frame frame_;
  std::int32_t next_id_ = 1;
  std::int64_t stream_window_bytes_ = api::http2::first_window_bytes;
  std::int64_t connection_credit_bytes_ = api::http2::first_window_bytes;

  enum class Part : std::uint8_t { head, body, chunks, trailers };
  Part part_ = Part::head;
  std::uint64_t content_bytes_ = 0;  ///< UINT64_MAX: in chunks.
};

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_CLIENT_H_
