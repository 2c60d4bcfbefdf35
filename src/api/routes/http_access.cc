#include "api/routes/http_access.h"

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

std::string_view host_of(const HttpRequest& request) { return without_port(request.header("host").value_or("")); }

/// A browser never looks up a host that has only digits and dots, or colons.
bool is_address(std::string_view host) {
  return host.find(':') != std::string_view::npos || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

/// Whether a page from this host is ours, even without TLS.
bool is_vouched(std::string_view host, const SessionOptions& options) {
  return is_loopback(host) || (host != "*" && is_listed(options.allowed_hosts, host));
}

bool is_private(const HttpRequest& request, const SessionOptions& options) {
  return request.target.starts_with(accounting_path) || (options.serves_console && is_console_path(request.target));
}

/// A browser's same-origin GET has no Origin header, so only the Host header reveals DNS rebinding.
bool is_private_host(const HttpRequest& request, const SessionOptions& options) {
  if (is_vouched(host_of(request), options)) return true;
  // No page can set a header that begins with Sec-. `metastore top` sends this one.
  const bool is_safe = is_address(host_of(request)) || request.header("sec-fetch-site") == "none";
  return is_safe && request.target.starts_with(accounting_path);
}

bool is_listed_origin(std::string_view origin, const SessionOptions& options) {
  return origin != "*" && is_listed(options.allowed_origins, origin);
}

bool is_named(std::string_view origin, const HttpRequest& request, const SessionOptions& options, bool is_encrypted) {
  if (is_listed_origin(origin, options)) return true;
  if (!options.serves_console || !(is_encrypted || is_vouched(host_of(request), options))) return false;
  const std::string host(request.header("host").value_or(""));
  // A proxy may have ended TLS.
  return origin == "https://" + host || (!is_encrypted && origin == "http://" + host);
}

}  // namespace

bool is_console_path(std::string_view target) {
  return target.starts_with(console_path) || path_of(target) == console_path.substr(0, console_path.size() - 1);
}

std::optional<HttpResponse> refuse_host(const HttpRequest& request, const SessionOptions& options) {
  const std::string_view host = host_of(request);
  const bool is_allowed = allows_all(options.allowed_hosts) || is_listed(options.allowed_hosts, host);
  if (is_allowed && (!is_private(request, options) || is_private_host(request, options))) return std::nullopt;
  return HttpResponse{421, plain_text,
                      "the host " + in_quotes(host) + " is not allowed; add it to --host-whitelist, or use TLS\n"};
}

std::optional<HttpResponse> refuse_origin(const HttpRequest& request, const SessionOptions& options,
                                          bool is_encrypted) {
  const auto origin = request.header("origin");
  // Without its gateway, etcd serves nothing to a page. So the default of --cors must not open /keys/ then.
  const bool is_open = options.serves_json && allows_all(options.allowed_origins) && !is_private(request, options);
  if (!origin || is_open || is_named(*origin, request, options, is_encrypted)) return std::nullopt;
  return HttpResponse{403, plain_text, "the origin " + in_quotes(*origin) + " is not allowed; add it to --cors\n"};
}

bool can_use_certificate(const HttpRequest& request, const SessionOptions& options) {
  const auto origin = request.header("origin");
  return !origin || is_named(*origin, request, options, true);
}

std::string access_headers(const HttpRequest& request, const SessionOptions& options) {
  std::string lines;
  // A page can load an address as an image or a script, which sends no Origin.
  if (is_private(request, options)) {
    lines =
        "Cross-Origin-Resource-Policy: same-origin\r\nX-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n";
  }
  std::string_view origin = "*";
  if (!allows_all(options.allowed_origins) || is_private(request, options)) {
    lines += "Vary: Origin\r\n";
    origin = request.header("origin").value_or("");
    if (!is_listed_origin(origin, options)) return lines;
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
