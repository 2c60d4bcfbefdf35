#include "api/http/http_message.h"

#include <algorithm>
#include <cstddef>

namespace metastore::api {

std::optional<std::string_view> HttpRequest::header(std::string_view name) const {
  for (const auto& [known, value] : headers) {
    if (known == name) return value;
  }
  return std::nullopt;
}

std::uint64_t HttpRequest::held_bytes() const {
  std::uint64_t bytes = method.size() + target.size() + body.size();
  for (const auto& field : headers) bytes += sizeof field + field.first.size() + field.second.size();
  return bytes;
}

void ResponseParts::set_whole(HttpResponse response) {
  head = std::move(response);
  end = End::whole;
}

void ResponseParts::begin(HttpResponse response) {
  head = std::move(response);
  has_begun = true;
}

std::string header_line(std::string_view name, std::string_view value) {
  std::string line(name);
  line.append(": ").append(value).append("\r\n");
  return line;
}

std::string header_lines(const HttpResponse& response, bool is_whole) {
  std::string lines;
  if (!response.content_type.empty()) lines = header_line("Content-Type", response.content_type);
  // Source: RFC 9110, 8.6.
  if (is_whole && response.status != 204 && response.status != 304) {
    lines += header_line("Content-Length", std::to_string(response.body.size()));
  }
  return lines + response.headers;
}

std::string headers_too_large(std::uint64_t bytes_max) {
  return "the headers exceed " + std::to_string(bytes_max) + " bytes";
}

std::string body_too_large(std::uint64_t bytes_max) {
  return "the body exceeds " + std::to_string(bytes_max) + " bytes";
}

int http_status(StatusCode code) {
  constexpr int by_code[] = {200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401};
  return by_code[static_cast<std::size_t>(code)];
}

std::string_view path_of(std::string_view target) { return target.substr(0, target.find('?')); }

std::vector<Parameter> parameters(std::string_view target) {
  std::vector<Parameter> all;
  std::string_view query = target.substr(path_of(target).size());
  while (!query.empty()) {
    query.remove_prefix(1);
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(pair.size());
    const std::string_view name = pair.substr(0, pair.find('='));
    if (!pair.empty()) all.push_back({name, pair.substr(std::min(pair.size(), name.size() + 1))});
  }
  return all;
}

std::vector<std::string_view> parameters(std::string_view target, std::string_view name) {
  std::vector<std::string_view> values;
  for (const Parameter& parameter : parameters(target)) {
    if (parameter.name == name) values.push_back(parameter.value);
  }
  return values;
}

}  // namespace metastore::api
