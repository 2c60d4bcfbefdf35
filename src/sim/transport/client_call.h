// One call of a simulated client, unary or streaming. It sends and receives whole messages, by the protocol that the
// transport chooses. It counts the bytes that were posted to it and not read yet, because the member must limit them.
#ifndef METASTORE_SIM_TRANSPORT_CLIENT_CALL_H_
#define METASTORE_SIM_TRANSPORT_CLIENT_CALL_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/replica/boundary/effects.h"
#include "sim/transport/exchange.h"
#include "sim/transport/http1_line.h"
#include "sim/transport/http2_line.h"
#include "sim/world/calling.h"
#include "sim/world/world.h"

namespace metastore::sim {

class ClientTransport;

inline constexpr std::uint64_t watches_a_stream_max = 6;

class ClientCall {
 public:
  /// For a stream, `news` runs when a message has arrived or the call has ended, and must not destroy the call. For a
  /// unary call it runs once, at the end. Requires: the transport is open.
  ClientCall(ClientTransport& transport, kv::Method method, const CallTerms& terms, port::Task& news);
  /// Cancels the call.
  ~ClientCall();
  ClientCall(const ClientCall&) = delete;
  ClientCall& operator=(const ClientCall&) = delete;

  /// Requires: !is_over().
  void send(const std::string& message);
  /// Requires: it needs gRPC, and its method takes many requests.
  void end_requests();
  /// Reads what has arrived, and continues to read; or stops reading. A unary call reads by itself.
  void read_on(bool wants_more);
  bool is_unary() const { return kv::kind(exchange_.method) == kv::Kind::unary; }
  bool is_over() const { return exchange_.is_over; }
  std::vector<std::string> take_messages() { return std::exchange(exchange_.messages, {}); }
  /// Changes whenever the call or its connection makes progress. Requires: !is_over().
  std::uint64_t moves() const;
  /// Whether the member may be waiting for this client to read.
  bool is_stalled() const;
  const CallTerms& terms() const { return exchange_.terms; }
  /// See Exchange.
  const std::optional<std::string>& error() const { return exchange_.error; }
  const std::string& fault() const { return exchange_.fault; }

  /// Called by the transport, for a call that was posted.
  void on_reply(BytesView message);
  void on_chunk(const Chunk& chunk);
  void on_end(std::optional<std::string> error) { exchange_.end(std::move(error)); }

 private:
  void on_news();
  void read() { read_on(true); }
  void check_credit();

  ClientTransport& transport_;
  port::Task& news_;
  Calling<&ClientCall::on_news> arrival_{*this};
  Exchange exchange_;
  const Instant began_;
  std::uint64_t moves_ = 0;
  bool is_reading_ = true;
  Timer timer_;  ///< Of a unary call: its next read, or its answer on the way.

  // For calls that are posted.
  RequestId id_;
  Calling<&ClientCall::read> reading_{*this};
  std::optional<Duration> reading_pause_max_;
  std::string bytes_;  ///< The message that is arriving.
  std::uint64_t message_bytes_ = 0;
  std::uint64_t message_bytes_max_ = 0;  ///< The largest message; fragments of one response count as one.
  std::uint64_t fragments_bytes_ = 0;    ///< The size of the fragments that the current message continues.
  std::uint64_t undrained_bytes_ = 0;
  std::uint64_t words_ = 0;           ///< Requests that had no answer at the last read, or were sent since.
  std::uint64_t words_answered_ = 0;  ///< Messages that arrived since the last read.

  // For calls over sockets. A stream has a connection of its own, because it may stop reading.
  std::optional<Http1Line> own_http1_;
  std::optional<Http2Line> own_http2_;
  Http1Line* http1_ = nullptr;
  Http2Line* http2_ = nullptr;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TRANSPORT_CLIENT_CALL_H_
