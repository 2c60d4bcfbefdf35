// Serves the console's files. They hold no data: the page asks the routes that every client uses, with its user's
// credentials.
#ifndef METASTORE_API_ROUTES_CONSOLE_H_
#define METASTORE_API_ROUTES_CONSOLE_H_

#include "api/http/http_message.h"

namespace metastore::api {

/// Requires: is_console_path(request.target).
HttpResponse console_response(const HttpRequest& request);

}  // namespace metastore::api

#endif  // METASTORE_API_ROUTES_CONSOLE_H_
