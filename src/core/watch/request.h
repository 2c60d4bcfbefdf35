// The requests of a watch stream, decoded from WatchRequest. They are not checked against the store here.
#ifndef METASTORE_CORE_WATCH_REQUEST_H_
#define METASTORE_CORE_WATCH_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "core/base/variant.h"
#include "core/mvcc/key_range.h"

namespace metastore::watch {

struct CreateRequest {
  std::string key;
  std::string range_end;
  std::int64_t start_revision = 0;
  std::int64_t watch_id = 0;  ///< 0: the server chooses an id.
  bool progress_notify = false;
  bool no_put = false;
  bool no_delete = false;
  bool prev_kv = false;
  bool fragment = false;
  /// An empty key stands for the first possible one.
  mvcc::KeyRange range() const { return {key.empty() ? mvcc::KeyRange::all().key : key, range_end}; }
  bool operator==(const CreateRequest&) const = default;
};

struct CancelRequest {
  std::int64_t watch_id = 0;
  bool operator==(const CancelRequest&) const = default;
};

struct ProgressRequest {
  bool operator==(const ProgressRequest&) const = default;
};

/// monostate is an empty or unknown union, which etcd ignores.
using Request = Variant<Nothing, CreateRequest, CancelRequest, ProgressRequest>;

/// Returns none if the message is damaged.
std::optional<Request> decode(BytesView message);

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_REQUEST_H_
