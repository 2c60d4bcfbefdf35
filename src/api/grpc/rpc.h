// The RPCs of etcd's API by their gRPC paths (etcd: Services). Unknown paths get the errors of grpc-go.
#ifndef METASTORE_API_GRPC_RPC_H_
#define METASTORE_API_GRPC_RPC_H_

#include <optional>
#include <string>
#include <string_view>

#include "api/grpc/grpc.h"
#include "api/grpc/schema.h"
#include "core/base/result.h"
#include "core/kv/method.h"

namespace metastore::api {

std::optional<kv::Method> method_at(std::string_view path);
/// The same, or grpc-go's error.
Result<kv::Method, GrpcStatus> find_method(std::string_view path);

/// Its messages, as the .proto files declare them.
const RpcType& rpc_type(kv::Method method);

/// The same as rpc_type(method).streams_responses, without a search.
constexpr bool streams_responses(kv::Method method) {
  using enum kv::Method;
  return method == range_stream || method == watch || method == lease_keep_alive || method == health_watch ||
         method == observe || method == snapshot;
}

/// Its type in gRPC's metrics: "unary", "server_stream" or "bidi_stream".
std::string_view grpc_type(kv::Method method);

}  // namespace metastore::api

#endif  // METASTORE_API_GRPC_RPC_H_
