#include "api/http/http_access.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "api/grpc/grpc.h"
#include "api/keys/key_request.h"

namespace metastore::api {
namespace {

bool is_listed(const std::vector<std::string>& list, std::string_view name) {
  return std::find(list.begin(), list.end(), name) != list.end();
}

bool allows_all(const std::vector<std::string>& list) { return list.empty() || is_listed(list, "*"); }

/// "::1" for "[::1]:2379".
std::string_view without_port(std::string_view host) {
  return host.starts_with('[') ? host.substr(1, host.find(']') - 1) : host.substr(0, host.find(':'));
}

}  // namespace

std::optional<HttpResponse> refuse_host(const HttpRequest& request, const SessionOptions& options) {
  const std::string_view host = without_port(request.header("host").value_or(""));
  if (allows_all(options.allowed_hosts) || is_listed(options.allowed_hosts, host)) return std::nullopt;
  return HttpResponse{421, plain_text,
                      "the host " + quoted(host) + " is not allowed; add it to --host-whitelist, or use TLS\n"};
}

std::optional<HttpResponse> refuse_origin(const HttpRequest& request, const SessionOptions& options) {
  const auto origin = request.header("origin");
  // Without its gateway, etcd serves nothing to a page. So the default of --cors must not open /keys/ then.
  const bool is_open = options.serves_json && allows_all(options.allowed_origins);
  if (!origin || is_open || (*origin != "*" && is_listed(options.allowed_origins, *origin))) return std::nullopt;
  return HttpResponse{403, plain_text, "the origin " + quoted(*origin) + " is not allowed; add it to --cors\n"};
}

bool can_use_certificate(const HttpRequest& request, const SessionOptions& options) {
  const auto origin = request.header("origin");
  return !origin || is_listed(options.allowed_origins, *origin);
}

std::string cors_headers(const HttpRequest& request, const SessionOptions& options) {
  std::string lines;
  std::string_view origin = "*";
  if (!allows_all(options.allowed_origins)) {
    lines = "Vary: Origin\r\n";
    origin = request.header("origin").value_or("");
    if (!is_listed(options.allowed_origins, origin)) return lines;
  }
  lines += header_line("Access-Control-Allow-Origin", origin);
  lines +=
      "Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"
      "Access-Control-Allow-Headers: accept, content-type, authorization";
  if (request.target.starts_with(keys_path)) {
    lines += ", if-match, if-none-match, last-event-id\r\nAccess-Control-Expose-Headers: etag, metastore-revision";
  }
  lines += "\r\n";
  return lines;
}

}  // namespace metastore::api
