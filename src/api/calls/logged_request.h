// The field "request content" of the line about a slow call. It has no values, and costs little until it is logged.
#ifndef METASTORE_API_CALLS_LOGGED_REQUEST_H_
#define METASTORE_API_CALLS_LOGGED_REQUEST_H_

#include <string>

#include "core/base/bytes.h"
#include "core/kv/method.h"

namespace metastore::api {

/// What request_content() needs of a request, which need not be valid.
/// Requires: `first_key` is empty or lies in `request`.
Bytes part_to_log(kv::Method method, const Bytes& request, BytesView first_key);
/// As etcd writes it: all fields of a list or a delete, and the first key of another request.
std::string request_content(kv::Method method, BytesView part);

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_LOGGED_REQUEST_H_
