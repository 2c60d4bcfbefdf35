#include "api/grpc/rpc.h"

#include <algorithm>
#include <cstddef>

#include "core/base/assert.h"

namespace metastore::api {
namespace {

struct Row {
  std::string_view path;
  kv::Method method;
};

constexpr Row served[] = {
#define METASTORE_ROW(name, kind, path, ...) {path, kv::Method::name},
    METASTORE_METHODS(METASTORE_ROW)
#undef METASTORE_ROW
};

}  // namespace

std::optional<kv::Method> method_at(std::string_view path) {
  for (const Row& row : served) {
    if (row.path == path) return row.method;
  }
  return std::nullopt;
}

Result<kv::Method, GrpcStatus> find_method(std::string_view path) {
  if (const auto method = method_at(path)) return *method;
  std::string_view name = path;
  if (name.starts_with('/')) name.remove_prefix(1);
  const std::size_t slash = name.rfind('/');
  if (slash == std::string_view::npos) {
    return GrpcStatus{StatusCode::unimplemented, "malformed method name: " + in_quotes(path)};
  }
  const std::string service(name.substr(0, slash));
  const std::string method(name.substr(slash + 1));
  const std::string prefix = "/" + service + "/";
  const auto is_of_service = [&](const RpcType& rpc) { return rpc.path.starts_with(prefix); };
  if (std::ranges::none_of(rpc_types(), is_of_service)) {
    return GrpcStatus{StatusCode::unimplemented, "unknown service " + service};
  }
  return GrpcStatus{StatusCode::unimplemented, "unknown method " + method + " for service " + service};
}

const RpcType& rpc_type(kv::Method method) {
  const auto found = std::ranges::find(rpc_types(), served[static_cast<std::size_t>(method)].path, &RpcType::path);
  ASSERT(found != rpc_types().end());
  return *found;
}

std::string_view grpc_type(kv::Method method) {
  const RpcType& rpc = rpc_type(method);
  return rpc.streams_requests ? "bidi_stream" : rpc.streams_responses ? "server_stream" : "unary";
}

}  // namespace metastore::api
