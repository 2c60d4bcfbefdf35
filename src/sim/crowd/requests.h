// The bytes of a caller's request, by gRPC or JSON. A value is only counted, so that hundreds of uploads take no
// memory.
#ifndef METASTORE_SIM_CROWD_REQUESTS_H_
#define METASTORE_SIM_CROWD_REQUESTS_H_

#include <cstdint>
#include <string>

#include "sim/crowd/plan.h"

namespace metastore::sim::crowd {

/// `front`, then `value_bytes` equal letters, then `back`.
struct RequestBytes {
  std::string front;
  std::uint64_t value_bytes = 0;
  std::string back = {};

  std::uint64_t size() const { return front.size() + value_bytes + back.size(); }
  /// Requires: the part is within size().
  std::string part(std::uint64_t offset, std::uint64_t bytes) const;
};

/// The block of an HTTP/2 HEADERS frame.
std::string grpc_headers(Work work);
/// One message with its prefix. Only a compaction uses `revision`.
RequestBytes grpc_request(const Caller& caller, std::uint64_t revision);
/// A whole HTTP/1.1 request. Requires: the work is one of the first five.
RequestBytes json_request(const Caller& caller, bool asks_to_close);

}  // namespace metastore::sim::crowd

#endif  // METASTORE_SIM_CROWD_REQUESTS_H_
