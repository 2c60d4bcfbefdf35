#include "sim/crowd/requests.h"

#include "api/http2/frame.h"
#include "api/http2/http2_client.h"
#include "core/base/base64.h"
#include "core/kv/method.h"

namespace metastore::sim::crowd {
namespace {

/// The tag and the length of a protobuf field of bytes.
std::string field_head(int number, std::uint64_t size) {
  std::string head(1, static_cast<char>(number << 3 | 2));
  for (; size >= 128; size >>= 7) head += static_cast<char>(size | 128);
  return head + static_cast<char>(size);
}
std::string bytes_field(int number, const std::string& bytes) { return field_head(number, bytes.size()) + bytes; }
/// Requires: `value` is below 128.
std::string number_field(int number, char value) { return {static_cast<char>(number << 3), value}; }

std::string prefix_end(std::string prefix) {
  ++prefix.back();
  return prefix;
}

}  // namespace

std::string RequestBytes::part(std::uint64_t offset, std::uint64_t bytes) const {
  std::string out(bytes, 'A');
  if (offset < front.size()) front.copy(out.data(), bytes, offset);
  const std::uint64_t back_at = size() - back.size();
  for (std::uint64_t at = std::max(offset, back_at); at < offset + bytes; ++at) out[at - offset] = back[at - back_at];
  return out;
}

std::string grpc_headers(Work work) {
  using kv::Method;
  constexpr Method methods[] = {Method::range,      Method::range,    Method::watch,
                                Method::put,        Method::snapshot, Method::lease_keep_alive,
                                Method::lease_grant};
  std::string block;
  // Literals without a table (RFC 7541, 6.2.2).
  for (const auto& [name, value] : api::call_headers(kv::path(methods[static_cast<int>(work)]), "localhost", {}))
    block += api::http2::number_bytes(name.size(), 2) + name + api::http2::number_bytes(value.size(), 1) + value;
  return block;
}

RequestBytes grpc_request(const Caller& caller) {
  constexpr char lease = 7;
  constexpr char ttl_seconds = 100;
  RequestBytes request{caller.key.empty() ? "" : bytes_field(1, caller.key)};
  if (caller.work == Work::list) request.front += bytes_field(2, prefix_end(caller.key));
  // From the first revision on, so that the n-th event of every watcher is the n-th put.
  if (caller.work == Work::watch) request.front = bytes_field(1, request.front + number_field(3, 1));
  if (caller.work == Work::put) request = {request.front + field_head(2, caller.bytes), caller.bytes};
  if (caller.work == Work::backup) request.front.clear();
  if (caller.work == Work::keep_alive) request.front = number_field(1, lease);
  if (caller.work == Work::grant) request.front = number_field(1, ttl_seconds) + number_field(2, lease);
  request.front.insert(0, api::http2::number_bytes(request.size(), 5));
  return request;
}

RequestBytes json_request(const Caller& caller) {
  constexpr std::string_view paths[] = {"kv/range", "kv/range", "watch", "kv/put", "maintenance/snapshot"};
  const std::string key = R"({"key":")" + encode_base64(caller.key) + '"';
  RequestBytes request{key + "}"};
  if (caller.work == Work::list) request = {key + R"(,"range_end":")" + encode_base64(prefix_end(caller.key)) + "\"}"};
  if (caller.work == Work::watch) request = {R"({"create_request":)" + key + R"(,"start_revision":1}})"};
  if (caller.work == Work::put) request = {key + R"(,"value":")", caller.bytes / 3 * 4, "\"}"};
  if (caller.work == Work::backup) request = {"{}"};
  request.front.insert(0, "POST /v3/" + std::string(paths[static_cast<int>(caller.work)]) +
                              " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: " +
                              std::to_string(request.size()) + "\r\n\r\n");
  return request;
}

}  // namespace metastore::sim::crowd
