// Which web pages may use the HTTP routes: --cors and --host-whitelist. Both protect against pages in a user's browser.
// Neither authenticates a client, because any other program can send any header.
//
// Both flags allow everything by default, as in etcd. The private routes, accounting and console, ignore that default.
// They serve only origins that are named, and only hosts that DNS rebinding cannot have brought here.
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

/// Status 421 if the request's Host is not allowed, which prevents DNS rebinding. Only for requests without TLS.
std::optional<HttpResponse> refuse_host(const HttpRequest& request, const SessionOptions& options);

/// Status 403 if it comes from a page whose origin is not allowed. CORS alone would only hide the response from the
/// page: a browser sends a POST or opens a WebSocket without asking first.
std::optional<HttpResponse> refuse_origin(const HttpRequest& request, const SessionOptions& options, bool is_encrypted);

/// A browser presents its certificate for any page. So the certificate stands for the caller only if the request comes
/// from no page, or from an origin that is named: by --cors, or as the console's own.
bool can_use_certificate(const HttpRequest& request, const SessionOptions& options);

/// The header lines that tell a browser which pages may use the response.
std::string access_headers(const HttpRequest& request, const SessionOptions& options);

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_HTTP_ACCESS_H_
