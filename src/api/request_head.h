// Collects the headers of one gRPC request and checks them. One object serves stream after stream, so that its strings
// keep their memory.
#ifndef METASTORE_API_REQUEST_HEAD_H_
#define METASTORE_API_REQUEST_HEAD_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "api/call_context.h"
#include "api/grpc.h"
#include "core/base/result.h"
#include "core/base/time.h"
#include "core/kv/method.h"

namespace metastore::api {

/// A call whose headers are valid.
struct CallHead {
  kv::Method method = kv::Method::range;
  bool is_gzip = false;  ///< Its messages may be compressed.
  CallContext context;
};

class RequestHead {
 public:
  explicit RequestHead(std::uint64_t header_bytes_max) : header_bytes_max_(header_bytes_max) {}

  void clear();
  void add(std::string_view name, std::string_view value);
  /// The call that the headers ask for, or why it cannot be served. Its timeout begins `now`.
  Result<CallHead, GrpcStatus> parse(Instant now) const;

 private:
  std::uint64_t header_bytes_max_;
  std::uint64_t header_bytes_ = 0;
  std::string method_;
  std::string path_;
  std::string content_type_;
  std::string encoding_;
  std::string timeout_;
  std::string token_;
  CallContext context_;  ///< Without the deadline and the credentials.
  bool is_version_text_ = true;
};

}  // namespace metastore::api

#endif  // METASTORE_API_REQUEST_HEAD_H_
