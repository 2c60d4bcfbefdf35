// One streaming call of a simulated client. It sends and receives whole messages, decoded or as HTTP/2 bytes, as the
// transport does for unary calls. It counts the bytes that were sent to it and not read yet, because the member must
// limit them.
#ifndef METASTORE_SIM_CLIENTS_STREAM_CALL_H_
#define METASTORE_SIM_CLIENTS_STREAM_CALL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/tagged.h"
#include "core/host/port/loop.h"
#include "core/kv/method.h"
#include "core/replica/effects.h"
#include "sim/clients/http2_line.h"
#include "sim/world/calling.h"

namespace metastore::sim {

class ClientTransport;

inline constexpr std::uint64_t watches_a_stream_max = 6;

class StreamCall {
 public:
  struct Terms {
    bool requires_leader = false;  ///< The member must end the call when it knows of no leader.
    Duration patience = {};        ///< The time until the deadline; zero: no deadline.
  };

  /// `news` is run when a message has arrived or the call has ended. It must not destroy the call. Requires: the
  /// transport is open.
  StreamCall(ClientTransport& transport, kv::Method method, const Terms& terms, port::Task& news);
  /// Ends the call without a last message, as a crashed process does.
  ~StreamCall();
  StreamCall(const StreamCall&) = delete;
  StreamCall& operator=(const StreamCall&) = delete;

  /// Requires: !is_over().
  void send(std::string message);
  /// Reads what has arrived, and continues to read; or stops reading.
  void read_on(bool wants_more);
  bool is_over() const { return is_over_; }
  std::vector<std::string> take_messages() { return std::exchange(messages_, {}); }
  /// What the member did wrong on this call; "" if nothing.
  const std::string& fault() const { return fault_; }

  /// Called by the transport.
  void on_chunk(const Chunk& chunk);
  void on_end();

 private:
  void on_bytes();

  ClientTransport& transport_;
  const kv::Method method_;
  port::Task& news_;
  bool is_over_ = false;
  std::vector<std::string> messages_;
  std::string fault_;

  // For calls without the network.
  std::optional<RequestId> id_;
  std::string bytes_;  ///< The message that is arriving.
  std::uint64_t message_bytes_ = 0;
  std::uint64_t message_bytes_max_ = 0;  ///< The largest message; fragments of one response count as one.
  std::uint64_t fragments_bytes_ = 0;    ///< The size of the fragments that the current message continues.
  std::uint64_t undrained_bytes_ = 0;
  std::uint64_t words_ = 0;           ///< Requests that had no answer at the last read, or were sent since.
  std::uint64_t words_answered_ = 0;  ///< Messages that arrived since the last read.

  // For calls over the network.
  Calling<&StreamCall::on_bytes> arrival_{*this};
  std::optional<Http2Line> line_;
  api::StreamId stream_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_STREAM_CALL_H_
