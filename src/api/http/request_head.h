// Collects the headers of one HTTP/2 request and checks them. One object serves stream after stream, so that its
// strings keep their memory.
#ifndef METASTORE_API_HTTP_REQUEST_HEAD_H_
#define METASTORE_API_HTTP_REQUEST_HEAD_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "api/call_context.h"
#include "api/grpc/grpc.h"
#include "api/http/http_message.h"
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

  /// The request is not meant as gRPC: neither its content type nor its path says so.
  bool is_http() const;
  /// That request without its body, or why it cannot be served.
  Result<HttpRequest, GrpcStatus> http_request() const;

 private:
  void keep_for_http(std::string_view name, std::string_view value);

  std::uint64_t header_bytes_max_;
  std::uint64_t header_bytes_ = 0;
  std::string method_;
  std::string authority_;
  std::string path_;
  std::string content_type_;
  std::string encoding_;
  std::string timeout_;
  std::string token_;
  std::string lines_;    ///< Names and values in turn, a line each. They end at a content type of gRPC.
  CallContext context_;  ///< Without the deadline and the credentials.
  bool is_version_text_ = true;
  bool has_invalid_line_ = false;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_REQUEST_HEAD_H_
