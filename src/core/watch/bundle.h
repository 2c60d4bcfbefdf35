// A bundle is a run of whole WatchResponses for one stream, each with gRPC's length prefix. It passes from the hub to
// the socket in one piece, so the cost of that path does not grow with the number of responses.
#ifndef METASTORE_CORE_WATCH_BUNDLE_H_
#define METASTORE_CORE_WATCH_BUNDLE_H_

#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"
#include "core/base/endian.h"

namespace metastore::watch {

/// A zero for "not compressed", and the size in four big-endian bytes.
inline constexpr std::size_t length_prefix_bytes = 5;

/// One watcher's part of a bundle, for metrics and accounting.
struct BundleShare {
  std::uint64_t responses = 0;
  std::uint64_t bytes = 0;                ///< Without the length prefixes.
  std::array<Bytes, 2> first_event = {};  ///< Its first pieces.
  bool operator==(const BundleShare&) const = default;
};

/// Requires: `bundle` is not empty.
inline BytesView take_response(BytesView& bundle) {
  const std::size_t size = load_big(bundle.substr(0, length_prefix_bytes));
  const BytesView response = bundle.substr(length_prefix_bytes, size);
  bundle.remove_prefix(length_prefix_bytes + response.size());
  return response;
}

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_BUNDLE_H_
