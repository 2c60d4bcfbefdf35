// Requests and responses of HTTP as values, and the parts of a request's target. Nothing here knows how they are sent.
#ifndef METASTORE_API_HTTP_HTTP_MESSAGE_H_
#define METASTORE_API_HTTP_HTTP_MESSAGE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/error.h"

namespace metastore::api {

struct HttpRequest {
  std::string method;  ///< "GET".
  std::string target;  ///< Path and query, not decoded; without scheme and host.
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers = {};  ///< Names are in lower case.

  /// The value of the first header with this name.
  std::optional<std::string_view> header(std::string_view name) const;
  std::uint64_t held_bytes() const;
  bool operator==(const HttpRequest&) const = default;
};

inline constexpr std::string_view plain_text = "text/plain; charset=utf-8";
inline constexpr std::string_view json_text = "application/json";

struct HttpResponse {
  int status = 200;
  std::string_view content_type;  ///< A literal. Empty: the header is left out.
  std::string body;
  std::string headers = {};  ///< Further ones, as header_line() writes them.
  bool operator==(const HttpResponse&) const = default;
};

/// What is ready of a response and was not taken yet: all of it at once, or its head and then chunks of its body.
struct ResponseParts {
  enum class End : std::uint8_t {
    none,
    whole,     ///< `head` is the response, with its body.
    complete,  ///< The last chunk is here, or was taken before.
    broken,    ///< Chunks are missing, and the client must see that.
  };

  std::optional<HttpResponse> head;
  std::vector<std::string> chunks;
  std::uint64_t following_bytes = 0;  ///< The last chunk continues in later parts, with the rest of its line.
  End end = End::none;
  bool has_begun = false;   ///< Chunks may follow. The head is here, or was taken before.
  bool sends_away = false;  ///< The response is an error, and the client should turn to another member.

  void set_whole(HttpResponse response);
  void begin(HttpResponse response);
};

std::string header_line(std::string_view name, std::string_view value);
/// All headers of `response` that do not depend on the version of HTTP. Only a whole response states its length.
std::string header_lines(const HttpResponse& response, bool is_whole);

/// The reasons for status 431 and status 413.
std::string headers_too_large(std::uint64_t bytes_max);
std::string body_too_large(std::uint64_t bytes_max);
/// The status that grpc-gateway sends for `code`.
int http_status(StatusCode code);

/// "/health" of "/health?serializable=true".
std::string_view path_of(std::string_view target);

struct Parameter {
  std::string_view name;
  std::string_view value;  ///< Empty without '='.
};
/// The query of `target`. Escapes are not decoded, because no name or value that is used here needs them.
std::vector<Parameter> parameters(std::string_view target);
/// The values of all parameters with this name.
std::vector<std::string_view> parameters(std::string_view target, std::string_view name);

}  // namespace metastore::api

#endif  // METASTORE_API_HTTP_HTTP_MESSAGE_H_
