#include "api/routes/console.h"

#include <string>
#include <string_view>

#include "api/console/console_files.h"
#include "api/routes/health.h"
#include "api/routes/http_access.h"

namespace metastore::api {
namespace {

/// The page runs only its own files and talks only to this member. With Trusted Types and no policy, the browser
/// refuses every way to turn a string into markup or code.
constexpr std::string_view console_policy =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'\r\n"
    "X-Frame-Options: DENY\r\n"
    "Cross-Origin-Opener-Policy: same-origin\r\n"
    "Referrer-Policy: same-origin\r\n";

}  // namespace

HttpResponse console_response(const HttpRequest& request) {
  if (request.method != "GET" && request.method != "HEAD") return method_not_allowed();
  const std::string_view path = path_of(request.target);
  if (!path.starts_with(console_path)) return {.status = 308, .headers = header_line("Location", "console/")};
  const std::string_view name = path == console_path ? "index.html" : path.substr(console_path.size());
  for (const ConsoleFile& file : console_files()) {
    if (file.name == name) return {200, file.content_type, std::string(file.content), std::string(console_policy)};
  }
  return not_found();
}

}  // namespace metastore::api
