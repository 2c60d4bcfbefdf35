#include "api/http2/request_head.h"

#include <algorithm>
#include <utility>

#include "api/grpc/rpc.h"
#include "api/http2/frame.h"
#include "core/base/utf8.h"

namespace metastore::api {
namespace {

/// How much memory a string keeps for the next request. Usual headers fit.
constexpr std::size_t text_bytes_kept = 256;

/// Messages are protobuf, whatever format the client names after a '+' (grpc-go: ContentSubtype).
bool is_grpc(std::string_view content_type) {
  constexpr std::string_view grpc = "application/grpc";
  if (!content_type.starts_with(grpc)) return false;
  content_type.remove_prefix(grpc.size());
  return content_type.empty() || content_type.front() == '+' || content_type.front() == ';';
}

/// Source: RFC 9113, 8.2.1 and 8.2.2.
bool is_allowed_header(std::string_view name, std::string_view value) {
  const auto is_forbidden = [](char c) { return c == '\0' || c == '\r' || c == '\n'; };
  const auto is_forbidden_in_name = [&](char c) { return is_forbidden(c) || (c >= 'A' && c <= 'Z'); };
  return std::ranges::none_of(name, is_forbidden_in_name) && std::ranges::none_of(value, is_forbidden) &&
         name != "connection" && name != "upgrade";
}

std::string_view take_line(std::string_view& lines) {
  const std::string_view line = lines.substr(0, lines.find('\n'));
  lines.remove_prefix(line.size() + 1);
  return line;
}

}  // namespace

void RequestHead::clear() {
  facts_ = {};
  for (std::string* text : {&method_, &authority_, &path_, &content_type_, &encoding_, &timeout_, &token_, &lines_}) {
    if (text->empty()) continue;
    text->clear();
    if (text->capacity() > text_bytes_kept) text->shrink_to_fit();
  }
}

void RequestHead::add(std::string_view name, std::string_view value) {
  facts_.header_bytes += name.size() + value.size() + http2::header_overhead_bytes;
  if (facts_.header_bytes > header_bytes_max_) return;
  if (name.starts_with(':')) return add_pseudo_header(name, value);
  if (is_http()) keep_for_http(name, value);
  if (name == "content-type") {
    facts_.has_grpc_type = is_grpc(value);
    if (!facts_.has_grpc_type) content_type_.assign(value);
  } else if (name == "grpc-timeout") {
    timeout_.assign(value);
  } else if (name == "grpc-encoding") {
    encoding_.assign(value);
  } else if (name == "token" || (name == "authorization" && token_.empty())) {
    token_.assign(bare_token(value));
  } else if (name == "hasleader") {
    facts_.require_leader = value == "true";
  } else if (name == "client-api-version") {
    facts_.is_version_text = is_utf8(value);
    if (facts_.is_version_text) facts_.client_version = ClientVersion(value);
  }
}

void RequestHead::add_pseudo_header(std::string_view name, std::string_view value) {
  if (name == ":path") {
    facts_.rpc = method_at(value);
    if (!facts_.rpc) path_.assign(value);
  } else if (name == ":method") {
    facts_.is_post = value == "POST";
    if (!facts_.is_post) method_.assign(value);
  } else if (name == ":authority" && is_http()) {
    authority_.assign(value);
  }
}

void RequestHead::keep_for_http(std::string_view name, std::string_view value) {
  facts_.has_invalid_line |= !is_allowed_header(name, value);
  lines_.append(name).append(1, '\n').append(value).append(1, '\n');
}

Result<HttpRequest, GrpcStatus> RequestHead::http_request() const {
  if (facts_.header_bytes > header_bytes_max_) {
    return GrpcStatus{StatusCode::resource_exhausted, headers_too_large(header_bytes_max_), 431};
  }
  const std::string method = facts_.is_post ? "POST" : method_;
  if (facts_.has_invalid_line || !is_allowed_header("host", authority_) || method.empty() || path_.empty()) {
    return GrpcStatus{StatusCode::invalid_argument, "invalid HTTP request: a header is missing or not allowed", 400};
  }
  HttpRequest request{method, path_, ""};
  if (!authority_.empty()) request.headers.emplace_back("host", authority_);
  for (std::string_view rest = lines_; !rest.empty();) {
    const std::string_view name = take_line(rest);
    request.headers.emplace_back(name, take_line(rest));
  }
  return request;
}

std::optional<GrpcStatus> RequestHead::parse(Instant now, CallHead& head) const {
  if (facts_.header_bytes > header_bytes_max_) {
    return GrpcStatus{StatusCode::resource_exhausted,
                      "grpc: received headers larger than max (" + std::to_string(facts_.header_bytes) + " vs. " +
                          std::to_string(header_bytes_max_) + ")",
                      431};
  }
  if (!facts_.has_grpc_type) {
    return GrpcStatus{StatusCode::invalid_argument, "invalid gRPC request content-type " + in_quotes(content_type_),
                      415};
  }
  if (!facts_.is_post) {
    return GrpcStatus{StatusCode::internal,
                      "Received a HEADERS frame with :method " + in_quotes(method_) + " which should be POST", 405};
  }
  head.context.require_leader = facts_.require_leader;
  head.context.client_version = facts_.client_version;
  if (!token_.empty()) head.context.credentials.token = token_;
  if (!timeout_.empty()) {
    const auto timeout = parse_timeout(timeout_);
    if (!timeout) return GrpcStatus{StatusCode::internal, "malformed grpc-timeout: " + timeout.error(), 400};
    if (timeout.value() < Duration::max()) head.context.deadline = now + timeout.value();
  }
  if (!facts_.rpc) return find_method(path_).error();
  head.method = *facts_.rpc;
  head.is_gzip = std::string_view(encoding_) == "gzip";
  if (!encoding_.empty() && encoding_ != "identity" && !head.is_gzip) {
    return GrpcStatus{StatusCode::unimplemented,
                      "grpc: Decompressor is not installed for grpc-encoding " + in_quotes(encoding_)};
  }
  if (!facts_.is_version_text) {
    return GrpcStatus{StatusCode::invalid_argument, "etcdserver: invalid client api version"};
  }
  return std::nullopt;
}

}  // namespace metastore::api
