// The receiver of the answer to a client's call: a gRPC stream (api/http2_calls), an HTTP request (api/http_call), or a
// health page that reads a key first (api/http_exchange). The only caller is the table of calls
// (api/calls/call_table.h), which knows no protocols.
#ifndef METASTORE_CORE_HOST_PORT_CALL_SINK_H_
#define METASTORE_CORE_HOST_PORT_CALL_SINK_H_

#include <cstdint>
#include <optional>
#include <span>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/base/tagged.h"

namespace metastore::port {

/// The sink's own number for a call, such as the stream number on an HTTP/2 connection.
using CallTag = Tagged<struct CallTagTag, std::int32_t>;

/// An answer is any number of send() calls and one finish(), whether the call is unary or a stream. A canceled call
/// gets neither.
class CallSink {
 public:
  /// `message_bytes` is the size of the message that begins with `parts`. Without it, the parts continue the last
  /// message. The sink may move the parts away.
  virtual void send(CallTag call, std::optional<std::uint64_t> message_bytes, std::span<Bytes> parts) = 0;
  /// Comes before the send() that begins a message, if that has Chunk::events_text_bytes.
  virtual void announce_events(CallTag, std::uint64_t) {}
  /// Whether its messages have gRPC's length prefixes.
  virtual bool takes_bundles() const { return false; }
  /// Sends whole messages that have their prefixes already.   Requires: takes_bundles().
  virtual void send_bundle(CallTag, std::span<Bytes>) { UNREACHABLE(); }
  /// The answer is complete, or it ends with `error`. A `detail` follows the error's text.
  virtual void finish(CallTag call, std::optional<ErrorCode> error, BytesView detail) = 0;

 protected:
  ~CallSink() = default;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_CALL_SINK_H_
