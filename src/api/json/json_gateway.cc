#include "api/json/json_gateway.h"

#include <utility>

#include "api/grpc/rpc.h"
#include "api/http/http1_session.h"
#include "api/http/web_socket.h"
#include "api/json/json_reader.h"
#include "api/json/json_scanner.h"
#include "core/base/json_text.h"
#include "core/base/saved_text.h"
#include "core/base/text.h"

namespace metastore::api {
namespace {

/// Around each message of a stream.
constexpr std::string_view result_begin = R"({"result":)";
constexpr std::string_view result_end = "}\n";

constexpr JsonRoute routes[] = {
    {"kv/range", "/etcdserverpb.KV/Range"},
    {"kv/put", "/etcdserverpb.KV/Put"},
    {"kv/deleterange", "/etcdserverpb.KV/DeleteRange"},
    {"kv/txn", "/etcdserverpb.KV/Txn"},
    {"kv/compaction", "/etcdserverpb.KV/Compact"},
    {"watch", "/etcdserverpb.Watch/Watch"},
    {"lease/grant", "/etcdserverpb.Lease/LeaseGrant"},
    {"lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive"},
    {"lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    {"lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    {"kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    {"kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    {"kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    {"cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    {"cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    {"cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    {"cluster/member/list", "/etcdserverpb.Cluster/MemberList"},
    {"cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    {"maintenance/alarm", "/etcdserverpb.Maintenance/Alarm"},
    {"maintenance/status", "/etcdserverpb.Maintenance/Status"},
    {"maintenance/defragment", "/etcdserverpb.Maintenance/Defragment"},
    {"maintenance/hash", "/etcdserverpb.Maintenance/Hash"},
    {"maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV"},
    {"maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot"},
    {"maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader"},
    {"maintenance/downgrade", "/etcdserverpb.Maintenance/Downgrade"},
    {"auth/enable", "/etcdserverpb.Auth/AuthEnable"},
    {"auth/disable", "/etcdserverpb.Auth/AuthDisable"},
    {"auth/status", "/etcdserverpb.Auth/AuthStatus"},
    {"auth/authenticate", "/etcdserverpb.Auth/Authenticate"},
    {"auth/user/add", "/etcdserverpb.Auth/UserAdd"},
    {"auth/user/get", "/etcdserverpb.Auth/UserGet"},
    {"auth/user/list", "/etcdserverpb.Auth/UserList"},
    {"auth/user/delete", "/etcdserverpb.Auth/UserDelete"},
    {"auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword"},
    {"auth/user/grant", "/etcdserverpb.Auth/UserGrantRole"},
    {"auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole"},
    {"auth/role/add", "/etcdserverpb.Auth/RoleAdd"},
    {"auth/role/get", "/etcdserverpb.Auth/RoleGet"},
    {"auth/role/list", "/etcdserverpb.Auth/RoleList"},
    {"auth/role/delete", "/etcdserverpb.Auth/RoleDelete"},
    {"auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission"},
    {"auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission"},
    {"lock/lock", "/v3lockpb.Lock/Lock"},
    {"lock/unlock", "/v3lockpb.Lock/Unlock"},
    {"election/campaign", "/v3electionpb.Election/Campaign"},
    {"election/proclaim", "/v3electionpb.Election/Proclaim"},
    {"election/leader", "/v3electionpb.Election/Leader"},
    {"election/observe", "/v3electionpb.Election/Observe"},
    {"election/resign", "/v3electionpb.Election/Resign"},
};

JsonText error_members(const GrpcStatus& status) {
  JsonText json;
  json.string("error", status.message).number("code", static_cast<int>(status.code)).string("message", status.message);
  return json;
}

}  // namespace

std::span<const JsonRoute> json_routes() { return routes; }

bool is_json_path(std::string_view path) { return path.starts_with("/v3/") || path.starts_with("/v3beta/"); }

Result<kv::Method, GrpcStatus> find_json_method(const HttpRequest& request) {
  const std::string_view path = path_of(request.target);
  const std::string_view name = path.substr(path.find('/', 1) + 1);
  for (const JsonRoute& route : routes) {
    if (route.name != name) continue;
    auto method = find_method(route.rpc);
    if (!method || request.method == "POST") return method;
    if (is_web_socket_request(request) && streams_responses(method.value())) return method;
    return GrpcStatus{StatusCode::unimplemented, "Method Not Allowed"};
  }
  return GrpcStatus{StatusCode::not_found, "Not Found"};
}

HttpResponse json_error(const GrpcStatus& status) {
  HttpResponse response{http_status(status.code), json_text, error_members(status).object()};
  if (status.code == StatusCode::unauthenticated) response.headers = header_line("WWW-Authenticate", status.message);
  return response;
}

JsonCall::JsonCall(kv::Method method, std::string body)
    : method_(method), rpc_(rpc_type(method)), writer_(rpc_.response) {
  set_requests(std::move(body));
}

void JsonCall::set_requests(std::string text) {
  requests_at_ = text.size() - without_byte_order_mark(text).size();
  requests_ = std::move(text);
  if (JsonScanner(std::string_view(requests_).substr(requests_at_)).rest().empty()) std::string().swap(requests_);
}

Result<Bytes, GrpcStatus> JsonCall::take_request() {
  if (!has_requests()) return Bytes();
  std::string_view rest = std::string_view(requests_).substr(requests_at_);
  auto request = take_json_message(rpc_.request, rest);
  if (!request) return GrpcStatus{StatusCode::invalid_argument, request.error()};
  requests_at_ = requests_.size() - rest.size();
  if (rest.empty() || !rpc_.streams_requests) set_requests({});
  return std::move(request).value();
}

Result<bool, GrpcStatus> JsonCall::write(BytesView fields, bool ends_message, HttpResponse& response,
                                         std::size_t bytes_max) {
  response.content_type = json_text;
  if (rpc_.streams_responses && !std::exchange(is_within_message_, true)) response.body += result_begin;
  if (!writer_.has_input()) writer_.add(fields);
  writer_.write(response.body, bytes_max);
  if (writer_.has_input()) return false;
  if (!ends_message) return true;
  writer_.end(response.body);
  if (!rpc_.streams_responses) return true;
  writer_ = JsonWriter(rpc_.response);
  is_within_message_ = false;
  response.body += result_end;
  return true;
}

std::uint64_t JsonCall::text_bytes(std::span<const BytesView> parts, std::uint64_t events_text_bytes) const {
  JsonWriter writer(rpc_.response);
  std::uint64_t bytes = result_begin.size() + result_end.size();
  // The bracket takes the place of the last event's comma.
  if (events_text_bytes > 0) bytes += std::string_view(R"(,"events":[)").size() + events_text_bytes;
  for (const BytesView fields : parts) {
    writer.add(fields);
    bytes += writer.skip();
  }
  std::string end;
  writer.end(end);
  return bytes + end.size();
}

HttpResponse JsonCall::error_response(const GrpcStatus& status) const {
  HttpResponse response = json_error(status);
  if (rpc_.streams_responses) response.body = error_part(status);
  return response;
}

std::string JsonCall::error_part(const GrpcStatus& status) const {
  if (!rpc_.streams_responses) return {};
  const int http = http_status(status.code);
  JsonText error = error_members(status);
  error.number("grpc_code", static_cast<int>(status.code)).number("http_code", http);
  return JsonText().raw("error", error.string("http_status", http_reason(http)).object()).line();
}

}  // namespace metastore::api
