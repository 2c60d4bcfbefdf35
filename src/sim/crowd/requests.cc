#include "sim/crowd/requests.h"

#include "api/http2/frame.h"
#include "api/http2/http2_client.h"
#include "core/base/base64.h"
#include "core/kv/method.h"

namespace metastore::sim::crowd {
namespace {

std::string varint(std::uint64_t value) {
  std::string bytes;
  for (; value >= 128; value >>= 7) bytes += static_cast<char>(value | 128);
  return bytes + static_cast<char>(value);
}
/// The tag and the length of a protobuf field of bytes.
std::string field_head(int number, std::uint64_t size) { return static_cast<char>(number << 3 | 2) + varint(size); }
std::string bytes_field(int number, const std::string& bytes) { return field_head(number, bytes.size()) + bytes; }
std::string number_field(int number, std::uint64_t value) { return static_cast<char>(number << 3) + varint(value); }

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
  constexpr Method methods[] = {Method::range,       Method::range,    Method::watch,
                                Method::put,         Method::snapshot, Method::lease_keep_alive,
                                Method::lease_grant, Method::compact,  Method::lease_time_to_live};
  std::string block;
  // Literals without a table (RFC 7541, 6.2.2).
  for (const auto& [name, value] : api::call_headers(kv::path(methods[static_cast<int>(work)]), "localhost", {}))
    block += api::http2::number_bytes(name.size(), 2) + name + api::http2::number_bytes(value.size(), 1) + value;
  return block;
}

RequestBytes grpc_request(const Caller& caller, std::uint64_t revision) {
  constexpr std::uint64_t lease = 7;
  constexpr std::uint64_t ttl_seconds = 100;
  RequestBytes request{caller.key.empty() ? "" : bytes_field(1, caller.key)};
  if (caller.work == Work::list) request.front += bytes_field(2, prefix_end(caller.key));
  // From the first revision on, so that the n-th event of every watcher is the n-th put.
  if (caller.work == Work::watch && caller.key == watched_key) request.front += number_field(3, 1);
  if (caller.work == Work::watch) request.front = bytes_field(1, request.front);
  if (caller.is_leased) request.front += number_field(3, lease);
  if (caller.work == Work::put) request = {request.front + field_head(2, caller.bytes), caller.bytes};
  if (caller.work == Work::backup) request.front.clear();
  if (caller.work == Work::keep_alive) request.front = number_field(1, lease);
  if (caller.work == Work::grant) request.front = number_field(1, ttl_seconds) + number_field(2, lease);
  if (caller.work == Work::compact) request.front = number_field(1, revision);
  if (caller.work == Work::lease_keys) request.front = number_field(1, lease) + number_field(2, 1);
  request.front.insert(0, api::http2::number_bytes(request.size(), 5));
  return request;
}

RequestBytes json_request(const Caller& caller, bool asks_to_close) {
  constexpr std::string_view paths[] = {"kv/range", "kv/range", "watch", "kv/put", "maintenance/snapshot"};
  const std::string key = R"({"key":")" + encode_base64(caller.key) + '"';
  RequestBytes request{key + "}"};
  if (caller.work == Work::list) request = {key + R"(,"range_end":")" + encode_base64(prefix_end(caller.key)) + "\"}"};
  const std::string start = caller.key == watched_key ? R"(,"start_revision":1)" : "";
  if (caller.work == Work::watch) request = {R"({"create_request":)" + key + start + "}}"};
  if (caller.work == Work::put) request = {key + R"(,"value":")", caller.bytes / 3 * 4, "\"}"};
  if (caller.work == Work::backup) request = {"{}"};
  request.front.insert(0, "POST /v3/" + std::string(paths[static_cast<int>(caller.work)]) +
                              " HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: " +
                              std::to_string(request.size()) + (asks_to_close ? "\r\nConnection: close" : "") +
                              "\r\n\r\n");
  return request;
}

}  // namespace metastore::sim::crowd
