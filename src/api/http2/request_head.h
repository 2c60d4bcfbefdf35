// Collects the headers of one HTTP/2 request and checks them. One object serves stream after stream, so that its
// strings keep their memory.
#ifndef METASTORE_API_HTTP2_REQUEST_HEAD_H_
#define METASTORE_API_HTTP2_REQUEST_HEAD_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/calls/call_context.h"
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
  /// Fills a new `head` with the call that the headers ask for, or returns why it cannot be served. Its timeout begins
  /// `now`.
  [[nodiscard]] std::optional<GrpcStatus> parse(Instant now, CallHead& head) const;

  /// The request is not meant as gRPC: neither its content type nor its path says so.
  bool is_http() const { return !facts_.has_grpc_type && !facts_.rpc; }
  /// That request without its body, or why it cannot be served.
  Result<HttpRequest, GrpcStatus> http_request() const;

 private:
  struct Facts {
    std::uint64_t header_bytes = 0;
    std::optional<kv::Method> rpc;
    bool is_post = false;
    bool has_grpc_type = false;
    bool require_leader = false;
    ClientVersion client_version;
    bool is_version_text = true;
    bool has_invalid_line = false;
  };

  void add_pseudo_header(std::string_view name, std::string_view value);
  void keep_for_http(std::string_view name, std::string_view value);

  std::uint64_t header_bytes_max_;
  Facts facts_;
  // A valid call needs only the facts. So these have only what is unusual, or what came while is_http().
  std::string method_;
  std::string authority_;
  std::string path_;
  std::string content_type_;
  std::string lines_;  ///< Names and values in turn, a line each.

  std::string encoding_;
  std::string timeout_;
  std::string token_;
};

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP2_REQUEST_HEAD_H_
