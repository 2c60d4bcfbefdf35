// What all client connections of a member share: limits, timeouts, and the source of request ids. Values only.
#ifndef METASTORE_API_CALLS_SESSION_OPTIONS_H_
#define METASTORE_API_CALLS_SESSION_OPTIONS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/base/urls.h"

namespace metastore::api {

/// A stream's number on its HTTP/2 connection.
using StreamId = Tagged<struct StreamIdTag, std::int32_t>;

/// What a new connection gets.
enum class Admission : std::uint8_t {
  served,
  short_paths,  ///< Also /NAME for /keys/NAME: --port.
  grpc,         ///< gRPC, and /accounting/ if the gateway is off: --listen-client-urls beside the next flag.
  http,         ///< Everything but gRPC, or no data if the gateway is off: --listen-client-http-urls.
  pages,        ///< Only metrics and health: --listen-metrics-urls.
  peers,        ///< Only /version and /members: --listen-peer-urls.
  refused,      ///< An answer that there are too many connections.
};

/// Such connections do not count as clients, so that they are answered at any load.
inline bool is_probe(Admission admission) { return admission == Admission::pages || admission == Admission::peers; }

struct SessionOptions {
  Limits limits;
  Duration keepalive_min_time = Duration::seconds(5);  ///< Between a client's pings (--grpc-keepalive-min-time).
  /// Silence before our ping (--grpc-keepalive-interval), and after it (--grpc-keepalive-timeout). If either is 0, a
  /// client may be silent for ever.
  Duration keepalive_interval = Duration::seconds(7200);
  Duration keepalive_timeout = Duration::seconds(20);
  Duration closing_timeout = Duration::seconds(5);  ///< For the client to close its side after ours.
  bool serves_json = true;                          ///< The routes under /v3/ (--enable-grpc-gateway).
  bool serves_keys = true;                          ///< The routes under /keys/ (--enable-keys-routes).
  bool serves_console = false;                      ///< The page under /console/ (--console).
  /// Origins whose pages may use the HTTP routes (--cors). With "*": all, unless `serves_json` is off.
  std::vector<std::string> allowed_origins = {};
  /// Host names that an HTTP request without TLS may have (--host-whitelist). Empty or with "*": all.
  std::vector<std::string> allowed_hosts = {};
  std::vector<Url> advertised_urls = {};  ///< --advertise-client-urls

  /// How long a client may leave a request unfinished.
  Duration client_deadline() const {
    return Duration::milliseconds(static_cast<std::int64_t>(limits.client_deadline_ms));
  }
  std::uint64_t message_bytes_max() const { return limits.request_bytes_max + limits.receive_slack_bytes; }
  /// Of a request that is not gRPC. It has room for the largest message as JSON, with base64 and names.
  std::uint64_t body_bytes_max() const { return 2 * message_bytes_max(); }
};

/// Ids 1, 2, 3 ... of the requests of all connections. An id is never reused within one run of the member.
class RequestIds {
 public:
  RequestId take() { return last_ = last_.next(); }
  RequestId last() const { return last_; }

 private:
  RequestId last_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_SESSION_OPTIONS_H_
