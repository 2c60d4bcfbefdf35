#include "core/base/urls.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

namespace metastore {
namespace {

constexpr std::string_view spaces = " \t\r\n";
/// Stands between an IPv6 address and its interface. Source: RFC 6874.
constexpr std::string_view zone_mark = "%25";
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

Result<std::string, std::string_view> parse_host(std::string_view host) {
  std::string zone;
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
    if (const std::size_t at = host.find('%'); at != std::string_view::npos) {
      const std::string_view name = host.substr(std::min(at + zone_mark.size(), host.size()));
      if (!host.substr(at).starts_with(zone_mark) || name.empty() || name.contains('%'))
        return std::string_view("has an invalid zone; write http://[ADDRESS%25INTERFACE]:PORT");
      zone.assign("%").append(name);
      host = host.substr(0, at);
    }
    if (!host.contains(':')) return std::string_view("has brackets around something that is not an IPv6 address");
  } else if (host.contains('@')) {
    return std::string_view("has a user name; remove it");
  } else if (host.contains(':')) {
    return std::string_view("has an IPv6 address without brackets; write http://[ADDRESS]:PORT");
  }
  if (host.empty()) return std::string_view("has no host; write http://HOST:PORT");
  if (host.find_first_of("@[]\\<>%") != std::string_view::npos) return std::string_view("has an invalid host");
  return std::string(host) + zone;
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

std::string to_string(const Url& url) {
  std::string address = address_text(url.host, url.port);
  if (const std::size_t zone = address.find('%'); !url.is_unix() && zone != std::string::npos)
    address.replace(zone, 1, zone_mark);
  return url.scheme + "://" + address;
}

std::string stored_url(std::string_view text) {
  text = trimmed(text);
  const std::string_view scheme = text.substr(0, text.find(':'));
  return lower_case(scheme).append(text.substr(scheme.size()));
}

std::string address_text(std::string_view host, int port) {
  std::string text(host);
  if (port == unix_socket_port) return text;
  const bool is_ipv6 = host.contains(':');
  return (is_ipv6 ? "[" + text + "]" : text) + ":" + std::to_string(port);
}

std::string certified_host(std::string_view host, int port) {
  if (port != unix_socket_port) return std::string(host.substr(0, host.find('%')));
  const Result<Url, std::string> named = parse_url("http://" + std::string(host.substr(host.rfind('/') + 1)));
  return named ? named.value().host : "localhost";
}

bool is_address(std::string_view host) {
  // IPv6 addresses are not checked here: listening on a malformed one fails.
  return host == "localhost" || is_ipv4(host) || (host.contains(':') && has_only(host, "0123456789abcdefABCDEF:."));
}

Result<Url, std::string> parse_url(std::string_view text) {
  text = trimmed(text);
  if (!is_utf8(text)) return std::string("a URL has bytes that are no UTF-8");
  const auto wrong = [&](std::string_view what) { return "'" + std::string(text) + "' " + std::string(what); };
  if (text.find_first_of("\"'") != std::string_view::npos) return wrong("has a quotation mark; leave it out");
  if (text.find_first_of(spaces) != std::string_view::npos) return wrong("has a space; put commas between URLs");
  const std::size_t scheme_end = text.find(':');
  const std::string scheme = scheme_end == std::string_view::npos ? "" : lower_case(text.substr(0, scheme_end));
  std::string_view rest = text.substr(scheme_end + 1);
  const bool has_slashes = rest.starts_with("//");
  if (has_slashes) rest.remove_prefix(2);
  if (scheme == "unix" || scheme == "unixs") {
    if (rest.empty() || rest.contains('\0')) return wrong("has no path; write unix:///PATH");
    if (rest.size() > socket_path_bytes_max)
      return wrong("has a path of more than 107 bytes, which no socket can have");
    return Url{scheme, std::string(rest), unix_socket_port};
  }
  if (!has_slashes) return wrong("is no URL; write http://HOST:PORT");
  if (scheme != "http" && scheme != "https") return wrong("has a scheme other than http, https, unix or unixs");

  rest = rest.substr(0, rest.find_first_of("?#"));
  if (rest.contains('/')) return wrong("has text after its port; remove it");
  const std::size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos || rest.ends_with(']')) return wrong("has no port; write http://HOST:PORT");
  const auto port = colon + 1 == rest.size() ? 0 : to_integer<std::uint16_t>(rest.substr(colon + 1));
  if (!port) return wrong("has a port that is not a number up to 65535");
  const auto host = parse_host(rest.substr(0, colon));
  if (!host) return wrong(host.error());
  return Url{scheme, host.value(), *port};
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
    Url url = TRY(parse_url(text));
    urls.push_back(std::move(url));
  }
  return urls;
}

}  // namespace metastore
