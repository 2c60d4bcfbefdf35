// What a client says about a call besides the request itself. It travels with the call from the protocol to the
// replica, so a new property of calls is added in one place.
#ifndef METASTORE_API_CALLS_CALL_CONTEXT_H_
#define METASTORE_API_CALLS_CALL_CONTEXT_H_

#include <string_view>

#include "api/calls/client_version.h"
#include "core/base/time.h"
#include "core/host/port/credentials.h"

namespace metastore::api {

struct CallContext {
  Instant deadline = Instant::never();
  bool require_leader = false;  ///< Metadata "hasleader: true": fail with "no leader" if there is none.
  ClientVersion client_version;
  port::Credentials credentials;
  bool operator==(const CallContext&) const = default;
};

/// The token in the value of a header, which may begin with "Bearer ".
inline std::string_view bare_token(std::string_view value) {
  constexpr std::string_view scheme = "Bearer ";
  return value.starts_with(scheme) ? value.substr(scheme.size()) : value;
}

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_CALL_CONTEXT_H_
