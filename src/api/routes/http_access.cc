#include "api/routes/http_access.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include "api/grpc/grpc.h"
#include "api/keys/key_request.h"
#include "core/base/text.h"
#include "core/base/urls.h"

namespace metastore::api {
namespace {

bool has_star(const std::vector<std::string>& list) { return std::ranges::contains(list, "*"); }

bool is_listed(const std::vector<std::string>& list, std::string_view name) {
  return name != "*" && std::ranges::contains(list, name);
}

bool allows_all_hosts(const SessionOptions& options) {
  return options.allowed_hosts.empty() || has_star(options.allowed_hosts);
}

bool header_has(const HttpRequest& request, std::string_view name, std::string_view part) {
  return request.header(name).value_or("").contains(part);
}

/// "::1" for "[::1]:2379".
std::string_view without_port(std::string_view host) {
  return host.starts_with('[') ? host.substr(1, host.find(']') - 1) : host.substr(0, host.find(':'));
}

std::string_view host_of(const HttpRequest& request) { return without_port(request.header("host").value_or("")); }

/// The accounting and the console. --cors=* does not open them.
bool is_private(const HttpRequest& request, const SessionOptions& options) {
  return request.target.starts_with(accounting_path) || (options.serves_console && is_console_path(request.target));
}

/// Whether --cors=* counts. Without its gateway, etcd serves no keys to a page, whatever --cors says.
bool is_open_to_all(const HttpRequest& request, const SessionOptions& options) {
  const bool is_closed = !options.serves_json && request.target.starts_with(keys_path);
  return has_star(options.allowed_origins) && !is_closed && !is_private(request, options);
}

/// Whether the request has marks that a browser always sends, and that no page can remove.
bool is_browser(const HttpRequest& request) {
  // `metastore top` sends "none".
  if (request.header("sec-fetch-site").value_or("none") != "none") return true;
  if (header_has(request, "user-agent", "Mozilla/5.0") && !header_has(request, "user-agent", "PowerShell")) return true;
  // In Firefox a page can replace User-Agent, and the value of Accept-Language. Node and Deno send that header too. But
  // Node adds Sec-Fetch-Mode, which a browser never sends without Sec-Fetch-Site. And Deno does not accept deflate,
  // which a browser always does unless it asks for a range.
  return request.header("accept-language") && !request.header("sec-fetch-mode") &&
         (header_has(request, "accept-encoding", "deflate") || request.header("range"));
}

/// The origin of the page that has made the request. Empty if there is no page, or if the page hides it.
std::string_view page_origin(const HttpRequest& request) {
  std::string_view url = request.header("origin").value_or("");
  // Only from a browser, because Go's client sends Referer after a redirect.
  if (const auto referer = request.header("referer"); url.empty() && referer && is_browser(request)) url = *referer;
  const std::size_t scheme_end = url.find("://");
  return scheme_end == std::string_view::npos ? url : url.substr(0, url.find('/', scheme_end + 3));
}

/// Whether the request counts as that of a page with another origin than the member's own.
bool is_foreign(std::string_view origin, const HttpRequest& request, bool is_encrypted) {
  const auto site = request.header("sec-fetch-site");
  // The browser's own verdict also holds behind a proxy that rewrites Host. "none" means a typed address.
  if (site && site != "none") return site != "same-origin";
  // Only a navigation has this header. It may be a frame, whose page would see whether the key exists.
  if (origin.empty())
    return !site && request.target.starts_with(keys_path) && request.header("upgrade-insecure-requests");
  const std::string host(request.header("host").value_or(""));
  // A proxy may have ended TLS.
  return origin != "https://" + host && (is_encrypted || origin != "http://" + host);
}

/// Whether two of "HOST:PORT" are equal. One that has no port matches any port.
bool is_same_server(std::string_view one, std::string_view other) {
  if (one.size() > other.size()) std::swap(one, other);
  return lower_case(other).append(":").starts_with(lower_case(one).append(":"));
}

/// Libraries for WebSockets send the address that they have dialed as Origin, some without its port or with the wrong
/// scheme. A proxy may then rewrite Host.
bool is_dialed_by_a_program(std::string_view origin, const HttpRequest& request, const SessionOptions& options) {
  if (is_browser(request)) return false;
  if (const std::size_t scheme_end = origin.find("://"); scheme_end != std::string_view::npos)
    origin.remove_prefix(scheme_end + 3);
  // Each proxy adds a part to its list.
  const auto is_in = [&](std::string_view header, std::string_view key) {
    std::string list = lower_case(request.header(header).value_or(""));
    std::ranges::replace(list, ';', ',');
    std::erase_if(list, [](char c) { return c == '"' || c == ' '; });
    return std::ranges::any_of(metastore::parts_of(list), [&](std::string_view part) {
      return part.size() > key.size() && part.starts_with(key) && is_same_server(origin, part.substr(key.size()));
    });
  };
  const auto is_url = [&](const Url& url) { return is_same_server(origin, address_text(url.host, url.port)); };
  return is_in("host", "") || is_in("x-forwarded-host", "") || is_in("forwarded", "host=") ||
         std::ranges::any_of(options.advertised_urls, is_url);
}

/// Whether the request may come from a page whose name was rebound to the member's address.
bool may_be_rebound(const HttpRequest& request, const SessionOptions& options) {
  // Programs that ask for the private routes must prove that they are no page. No page can set Sec-Fetch-Site.
  const bool lacks_proof = is_private(request, options) && request.header("sec-fetch-site") != "none";
  if (!lacks_proof && !is_browser(request)) return false;
  const std::string_view host = host_of(request);
  const auto is_url = [&](const Url& url) { return lower_case(url.host) == lower_case(host); };
  return !host.empty() && !is_address(host) && !is_listed(options.allowed_hosts, host) &&
         std::ranges::none_of(options.advertised_urls, is_url);
}

HttpResponse host_refusal(const HttpRequest& request, const SessionOptions& options) {
  const std::string host(host_of(request));
  // A list without the star would lock out the programs that use other names.
  const std::string remedy =
      allows_all_hosts(options) ? "give --host-whitelist=" + in_quotes("*," + host) : "add it to --host-whitelist";
  return {421, plain_text, "the host " + in_quotes(host) + " is not allowed; " + remedy + ", or use TLS\n"};
}

HttpResponse origin_refusal(std::string_view origin) {
  if (!origin.empty() && !origin.starts_with("http"))
    return {
        403, plain_text,
        "the origin " + in_quotes(origin) + " is not allowed; serve the page by HTTP, and add its origin to --cors\n"};
  if (!origin.empty())
    return {403, plain_text, "the origin " + in_quotes(origin) + " is not allowed; add it to --cors\n"};
  return {403, plain_text,
          "a page of another site may have made this request; let it send Referer and add its origin to --cors, or "
          "type the address with localhost or https\n"};
}

}  // namespace

bool is_console_path(std::string_view target) {
  return target.starts_with(console_path) || path_of(target) == console_path.substr(0, console_path.size() - 1);
}

std::optional<HttpResponse> refuse_host(const HttpRequest& request, const SessionOptions& options) {
  if (allows_all_hosts(options) || is_listed(options.allowed_hosts, host_of(request))) return std::nullopt;
  return host_refusal(request, options);
}

std::optional<HttpResponse> refuse_page(const HttpRequest& request, const SessionOptions& options, bool is_encrypted) {
  const std::string_view origin = page_origin(request);
  if (is_listed(options.allowed_origins, origin)) return std::nullopt;
  // Any site may link to the console, whose files have no data.
  const bool is_link = is_console_path(request.target) && !request.header("origin");
  if (!is_link && is_foreign(origin, request, is_encrypted)) {
    if (is_open_to_all(request, options)) return std::nullopt;
    if (is_private(request, options) || !is_dialed_by_a_program(origin, request, options))
      return origin_refusal(origin);
  }
  if (!is_encrypted && may_be_rebound(request, options)) return host_refusal(request, options);
  return std::nullopt;
}

bool can_use_certificate(const HttpRequest& request, const SessionOptions& options) {
  const std::string_view origin = page_origin(request);
  return !is_foreign(origin, request, true) || is_listed(options.allowed_origins, origin);
}

std::string access_headers(const HttpRequest& request, const SessionOptions& options) {
  const bool is_open = is_open_to_all(request, options);
  const bool is_keys = request.target.starts_with(keys_path);
  const std::string_view origin = is_open ? "*" : page_origin(request);
  const bool is_allowed = is_open || is_listed(options.allowed_origins, origin);
  std::string lines = is_open || options.allowed_origins.empty() ? "" : "Vary: Origin\r\n";
  if (is_private(request, options)) lines += "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";
  if (is_private(request, options) || (is_keys && !is_allowed))
    lines += "Cross-Origin-Resource-Policy: same-origin\r\n";
  if (!is_allowed) return lines;
  lines += header_line("Access-Control-Allow-Origin", origin);
  lines +=
      "Access-Control-Allow-Methods: POST, GET, OPTIONS, PUT, DELETE\r\n"
      "Access-Control-Allow-Headers: accept, content-type, authorization";
  if (is_keys)
    lines += ", if-match, if-none-match, last-event-id\r\nAccess-Control-Expose-Headers: etag, metastore-revision";
  lines += "\r\n";
  return lines;
}

}  // namespace metastore::api
