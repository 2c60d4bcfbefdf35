// Which web pages may use the routes that have data, and the console: --cors and --host-whitelist. Both protect against
// pages in a user's browser. Neither authenticates a client, because any other program can send any header.
//
// A page of another site has three ways to a member.
// 1. Its request names the page: in Origin, in Referer, or as foreign in Sec-Fetch-Site. It is refused unless --cors
//    allows the page. CORS alone would only hide the response, because a browser sends a POST or opens a WebSocket
//    without asking first.
// 2. Its request names no page, which only a GET without TLS can do. A navigation to a key is refused. Any other such
//    request is served, because it may be a program's, and the response forbids the browser to hand it to the page.
// 3. The page's own name comes to mean the member's address (DNS rebinding). Only Host reveals that, so without TLS a
//    browser must use a name that is known to be the member's. Other programs may use any name.
//
// Source: the Fetch standard, "Origin header", "forbidden request-header" and "Cross-Origin-Resource-Policy header";
// Fetch Metadata Request Headers, "The Sec-Fetch-Site HTTP Request Header".
#ifndef METASTORE_API_ROUTES_HTTP_ACCESS_H_
#define METASTORE_API_ROUTES_HTTP_ACCESS_H_

#include <optional>
#include <string>
#include <string_view>

#include "api/calls/session_options.h"
#include "api/http/http_message.h"

namespace metastore::api {

inline constexpr std::string_view accounting_path = "/accounting/";
inline constexpr std::string_view console_path = "/console/";

/// Also without the last slash.
bool is_console_path(std::string_view target);

/// Status 421 if --host-whitelist excludes the request's Host. As in etcd, it is for all routes and clients without
/// TLS.
std::optional<HttpResponse> refuse_host(const HttpRequest& request, const SessionOptions& options);

/// Status 403 for a page that --cors does not allow, and 421 for a name that a page may have rebound.
std::optional<HttpResponse> refuse_page(const HttpRequest& request, const SessionOptions& options, bool is_encrypted);

/// A browser presents its certificate for any page. So the certificate stands for the caller only if the request comes
/// from no page, from the member's own origin, or from an origin that --cors names.
bool can_use_certificate(const HttpRequest& request, const SessionOptions& options);

/// The header lines that tell a browser which pages may use the response.
std::string access_headers(const HttpRequest& request, const SessionOptions& options);

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_HTTP_ACCESS_H_
