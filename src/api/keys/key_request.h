// Reads a request of the HTTP key API: /keys/ and a percent-encoded key, with parameters and preconditions. What it
// does not understand is refused, because an ignored condition or a mistyped parameter could destroy data.
#ifndef METASTORE_API_KEYS_KEY_REQUEST_H_
#define METASTORE_API_KEYS_KEY_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "api/calls/store_messages.h"
#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
#include "core/base/result.h"

namespace metastore::api {

inline constexpr std::string_view keys_path = "/keys/";

/// Where a watch continues.
struct EventPosition {
  std::int64_t revision = 0;     ///< 0: the next one.
  std::int64_t events_seen = 0;  ///< Of that revision.
};

struct KeyRequest {
  enum class Kind : std::uint8_t { get, list, put, remove, watch };

  Kind kind = Kind::get;
  Keys keys;
  RangeOptions range;
  std::int64_t lease = 0;
  EventPosition start;
  /// What If-Match and If-None-Match demand of the key's mod_revision.
  std::optional<Condition> if_match;
  std::optional<Condition> if_none_match;
};

/// Requires: the target begins with keys_path. Errors have their HTTP status.
Result<KeyRequest, GrpcStatus> parse_key_request(const HttpRequest& request);

}  // namespace metastore::api

#endif  // METASTORE_API_KEYS_KEY_REQUEST_H_
