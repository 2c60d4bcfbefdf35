// What the transport keeps of one stream. The transport's user owns the object, and may use it for stream after stream.
#ifndef METASTORE_API_HTTP2_STREAM_H_
#define METASTORE_API_HTTP2_STREAM_H_

#include <cstdint>
#include <list>
#include <string>
#include <utility>
#include <vector>

#include "api/http2/outgoing_body.h"

namespace metastore::api::http2 {

/// Names are in lower case.
using Headers = std::vector<std::pair<std::string, std::string>>;

/// The last frame of an answer.
enum class Ending : std::uint8_t { none, head, body, trailers, reset };

/// What the client may still send.
struct ReceiveWindow {
  std::int64_t size = 0;
  std::int64_t left = 0;
};

class Stream {
 public:
  /// See OutgoingBody.
  explicit Stream(Account* account) : body(account) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  std::int32_t number() const { return state_.number; }
  bool has_answer_begun() const { return state_.has_answer_begun; }
  bool has_answer_ended() const { return state_.ending != Ending::none; }
  /// Its frames go before most frames of other streams.
  void make_urgent() { state_.is_urgent = true; }

  /// Of the answer. Transport::resume() must follow additions.
  OutgoingBody body;

 private:
  friend class Transport;
  using Queue = std::list<Stream*>;

  struct State {
    std::int32_t number = 0;
    ReceiveWindow window = {};
    /// Granted minus sent. The client's first window is added to it, so a new setting need not visit the streams.
    std::int64_t credit = 0;
    bool has_request_ended = false;
    bool has_answer_begun = false;
    bool owes_head = false;
    Ending ending = Ending::none;
    bool is_urgent = false;
    bool is_reset = false;  ///< It is closed by the next write.
  };

  /// A stream has one node, which moves between the queues. So waiting allocates nothing.
  void move_to(Queue& queue) { queue.splice(queue.end(), *std::exchange(queue_, &queue), node_); }

  State state_;
  Headers head_;
  Headers trailers_;
  Queue idle_{this};  ///< Has the node while there is nothing to send.
  Queue* queue_ = &idle_;
  const Queue::iterator node_ = idle_.begin();
};

}  // namespace metastore::api::http2

#endif  // METASTORE_API_HTTP2_STREAM_H_
