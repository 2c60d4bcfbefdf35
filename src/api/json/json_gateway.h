// The JSON gateway: etcd's RPCs as POST requests under /v3/, with the routes, errors and streams of grpc-gateway. One
// JsonCall converts the requests and responses of one call. It knows no message; the tables of schema.h do.
#ifndef METASTORE_API_JSON_JSON_GATEWAY_H_
#define METASTORE_API_JSON_JSON_GATEWAY_H_

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "api/grpc/grpc.h"
#include "api/grpc/schema.h"
#include "api/http/http_message.h"
#include "api/json/json_writer.h"
#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/kv/method.h"

namespace metastore::api {

struct JsonRoute {
  std::string_view name;  ///< The path behind /v3/.
  std::string_view rpc;   ///< The path in gRPC.
};
std::span<const JsonRoute> json_routes();

bool is_json_path(std::string_view path);
/// Requires: is_json_path() of its target.
Result<kv::Method, GrpcStatus> find_json_method(const HttpRequest& request);

/// The body has the message twice, because clients that were written for etcd 3.5 read "error".
HttpResponse json_error(const GrpcStatus& status);

class JsonCall {
 public:
  JsonCall(kv::Method method, std::string body);

  kv::Method method() const { return method_; }
  /// Replaces the text of requests: JSON objects that follow each other.
  void set_requests(std::string text);
  bool has_requests() const { return !requests_.empty(); }
  /// The next request; an empty message if there is no text.
  Result<Bytes, GrpcStatus> take_request();
  std::size_t held_bytes() const { return requests_.size(); }

  /// Appends `fields`. False if the body has reached `bytes_max` before their end: then the next call continues with
  /// the same arguments.
  Result<bool, GrpcStatus> write(BytesView fields, bool ends_message, HttpResponse& response, std::size_t bytes_max);
  /// The size of the text for the message of a stream that has these parts, and then events of `events_text_bytes`.
  std::uint64_t text_bytes(std::span<const BytesView> parts, std::uint64_t events_text_bytes = 0) const;
  /// The whole response, if nothing was sent yet.
  HttpResponse error_response(const GrpcStatus& status) const;
  /// The end of the body otherwise.
  std::string error_part(const GrpcStatus& status) const;

 private:
  kv::Method method_;
  const RpcType& rpc_;
  std::string requests_;
  std::size_t requests_at_ = 0;
  JsonWriter writer_;
  bool is_within_message_ = false;  ///< Of a stream.
};

}  // namespace metastore::api

#endif  // METASTORE_API_JSON_JSON_GATEWAY_H_
