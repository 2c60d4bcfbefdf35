// Which web pages may use the HTTP routes: --cors and --host-whitelist. Both protect against pages in a user's browser.
// Neither authenticates a client, because any other program can send any header.
#ifndef METASTORE_API_HTTP_HTTP_ACCESS_H_
#define METASTORE_API_HTTP_HTTP_ACCESS_H_

#include <optional>
#include <string>

#include "api/http/http_message.h"
#include "api/session_options.h"

namespace metastore::api {

/// Status 421 if the request's Host is not allowed, which prevents DNS rebinding. Only for requests without TLS.
std::optional<HttpResponse> refuse_host(const HttpRequest& request, const SessionOptions& options);

/// Status 403 if it comes from a page whose origin is not allowed. CORS alone would only hide the response from the
/// page: a browser sends a POST or opens a WebSocket without asking first.
std::optional<HttpResponse> refuse_origin(const HttpRequest& request, const SessionOptions& options);

/// A browser presents its certificate for any page. So the certificate stands for the caller only if the request comes
/// from no page, or from an origin that is allowed by name.
bool can_use_certificate(const HttpRequest& request, const SessionOptions& options);

/// The CORS header lines of the response.
std::string cors_headers(const HttpRequest& request, const SessionOptions& options);

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_HTTP_ACCESS_H_
