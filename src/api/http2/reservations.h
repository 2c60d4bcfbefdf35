// Keeps the requests of a session within the memory budget. A client may send one small window on each stream. For a
// larger request, the window opens only when all of the request is reserved. So half-read requests cannot block each
// other, and the connection is still read: small calls, pings and resets pass those that wait.
#ifndef METASTORE_API_HTTP2_RESERVATIONS_H_
#define METASTORE_API_HTTP2_RESERVATIONS_H_

#include <set>

#include "api/http2/http2_stream.h"
#include "api/http2/transport.h"

namespace metastore::api {

class Reservations {
 public:
  /// All arguments outlive this.
  Reservations(const SessionOptions& options, Account& account, http2::Transport& transport,
               UnfinishedRequests& unfinished)
      : options_(options), account_(account), transport_(transport), unfinished_(unfinished) {}

  /// Some of a body was taken. Lets the client send more, unless the request must wait for room. False if there is no
  /// room to wait either.
  [[nodiscard]] bool pace(CallStream& stream);
  /// Lets the client send the rest of one request that waits. Returns its stream, or null if there is no room.
  CallStream* use_room(Instant now);
  bool has_waiting() const { return !without_room_.empty() && !transport_.has_failed(); }
  /// The request that was arriving is complete, or never will be.
  void release(CallStream& stream);

 private:
  std::uint64_t expected_bytes(const CallStream& stream) const;
  void reserve(CallStream& stream);

  const SessionOptions& options_;
  Account& account_;
  http2::Transport& transport_;
  UnfinishedRequests& unfinished_;
  std::set<std::int32_t> without_room_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_RESERVATIONS_H_
