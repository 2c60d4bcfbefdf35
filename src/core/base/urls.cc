#include "core/base/urls.h"

#include <algorithm>
#include <charconv>

#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

namespace metastore {
namespace {

constexpr std::string_view spaces = " \t\r\n";
/// Source: unix(7), sun_path without its final zero.
constexpr std::size_t socket_path_bytes_max = 107;

bool is_ipv4(std::string_view host) {
  for (int part = 0; part < 4; ++part) {
    unsigned value = 0;
    const auto [end, error] = std::from_chars(host.data(), host.data() + host.size(), value);
    if (error != std::errc() || value > 255) return false;
    host.remove_prefix(static_cast<std::size_t>(end - host.data()));
    if (part == 3) return host.empty();
    if (!host.starts_with('.')) return false;
    host.remove_prefix(1);
  }
  return false;
}

bool has_only(std::string_view text, std::string_view allowed) {
  return text.find_first_not_of(allowed) == std::string_view::npos;
}

}  // namespace

std::string url_encoded(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) {
    // The first range is -./0-9: and the second @A-Z.
    if ((c >= '-' && c <= ':') || (c >= '@' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_' || c == '~') {
      text += c;
    } else {
      text += percent_escape(c);
    }
  }
  return text;
}

std::string to_string(const Url& url) { return url.scheme + "://" + address_text(url.host, url.port); }

std::string address_text(std::string_view host, int port) {
  std::string text(host);
  if (port == unix_socket_port) return text;
  const bool is_ipv6 = host.find(':') != std::string_view::npos;
  return (is_ipv6 ? "[" + text + "]" : text) + ":" + std::to_string(port);
}

std::string certified_host(std::string_view host, int port) {
  if (port != unix_socket_port) return std::string(host);
  const Result<Url, std::string> named = parse_url("http://" + std::string(host.substr(host.rfind('/') + 1)));
  return named ? named.value().host : "localhost";
}

bool is_address(std::string_view host) {
  // IPv6 addresses are not checked here: listening on a malformed one fails.
  return host == "localhost" || is_ipv4(host) ||
         (host.find(':') != std::string_view::npos && has_only(host, "0123456789abcdefABCDEF:."));
}

Result<Url, std::string> parse_url(std::string_view text) {
  text = trimmed(text);
  if (!is_utf8(text)) return std::string("a URL has bytes that are no UTF-8");
  const auto wrong = [&](std::string_view what) { return "'" + std::string(text) + "' " + std::string(what); };
  if (text.find_first_of("\"'") != std::string_view::npos) return wrong("has a quotation mark; leave it out");
  if (text.find_first_of(spaces) != std::string_view::npos) return wrong("has a space; put commas between URLs");
  if (text.starts_with("unix:/") || text.starts_with("unixs:/")) {
    const std::string_view scheme = text.substr(0, text.find(':'));
    std::string_view path = text.substr(scheme.size() + 1);
    if (path.starts_with("//")) path.remove_prefix(2);
    if (path.empty() || path.find('\0') != std::string_view::npos) return wrong("has no path; write unix:///PATH");
    if (path.size() > socket_path_bytes_max)
      return wrong("has a path of more than 107 bytes, which no socket can have");
    return Url{std::string(scheme), std::string(path), unix_socket_port};
  }
  const std::size_t scheme_end = text.find("://");
  if (scheme_end == std::string_view::npos) return wrong("is no URL; write http://HOST:PORT");
  Url url;
  url.scheme = text.substr(0, scheme_end);
  if (url.scheme != "http" && url.scheme != "https") return wrong("has a scheme other than http, https, unix or unixs");

  std::string_view rest = text.substr(scheme_end + 3);
  if (rest.find_first_of("/?#") != std::string_view::npos) return wrong("has text after its port; remove it");
  const std::size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos || rest.ends_with(']')) return wrong("has no port; write http://HOST:PORT");
  url.port = to_integer<int>(rest.substr(colon + 1)).value_or(-1);
  if (url.port < 0 || url.port > 65535) return wrong("has a port that is not a number up to 65535");
  std::string_view host = rest.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
    if (host.find(':') == std::string_view::npos)
      return wrong("has brackets around something that is not an IPv6 address");
  } else if (host.find(':') != std::string_view::npos) {
    return wrong("has an IPv6 address without brackets; write http://[ADDRESS]:PORT");
  }
  if (host.empty()) return wrong("has no host; write http://HOST:PORT");
  if (host.find_first_of("@[] \t\"\\<>%") != std::string_view::npos) return wrong("has an invalid host");
  url.host = host;
  return url;
}

std::vector<std::string_view> parts_of(std::string_view list) {
  std::vector<std::string_view> parts;
  for (const std::string_view part : split(list, ',')) {
    if (const std::string_view text = trimmed(part); !text.empty()) parts.push_back(text);
  }
  if (parts.empty()) parts.emplace_back();
  return parts;
}

Result<std::vector<Url>, std::string> parse_urls(std::string_view list) {
  std::vector<Url> urls;
  for (const std::string_view text : parts_of(list)) {
    Result<Url, std::string> url = parse_url(text);
    if (!url) return url.error();
    urls.push_back(std::move(url).value());
  }
  return urls;
}

}  // namespace metastore
