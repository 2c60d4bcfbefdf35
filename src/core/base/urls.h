// The URLs of members and clients: a scheme, a host and a port, or the path of a unix socket (etcd: Flags).
// Source: Go's url.Parse, and NewURLs in etcd's urls.go.
#ifndef METASTORE_CORE_BASE_URLS_H_
#define METASTORE_CORE_BASE_URLS_H_

#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace metastore {

/// In place of a port: the host is the path of a unix socket. port::Network takes such addresses too.
inline constexpr int unix_socket_port = -1;
/// The remote address of a connection through a unix socket.
inline constexpr std::string_view unix_socket_address = "unix socket";

struct Url {
  std::string scheme;  ///< "http", "https", "unix" or "unixs".
  std::string host;    ///< Without the brackets of an IPv6 address, which may have a zone: "fe80::1%eth0".
  int port = 0;        ///< An empty port is 0.

  bool is_unix() const { return port == unix_socket_port; }
  bool is_encrypted() const { return scheme.ends_with('s'); }
  bool operator==(const Url&) const = default;
};

std::string to_string(const Url& url);
/// The form that etcd stores, and from which it derives ids: as written, but with the scheme in lower case.
std::string stored_url(std::string_view text);
/// "127.0.0.1:2379", "[::1]:2379", or the path of a unix socket.
std::string address_text(std::string_view host, int port);
/// The host that a server's certificate must name. For a unix socket called HOST:PORT it is HOST, for others localhost.
std::string certified_host(std::string_view host, int port);

/// Any bytes as text that is safe in a URL, in JSON and on a terminal: all but letters, digits and -._~/:@ become %XX.
std::string url_encoded(std::string_view bytes);

/// The trimmed parts of a comma-separated list. Extra commas are ignored. An empty list gives one empty part.
std::vector<std::string_view> parts_of(std::string_view list);

/// Errors: a clause that quotes the URL and says what is wrong with it; callers put the flag's name in front.
Result<Url, std::string> parse_url(std::string_view text);
/// A comma-separated list of at least one URL.
Result<std::vector<Url>, std::string> parse_urls(std::string_view list);

/// Whether a server can listen on `host` without a name lookup.
bool is_address(std::string_view host);
inline bool is_loopback(std::string_view host) {
  return host == "localhost" || host == "::1" || host == "[::1]" || (host.starts_with("127.") && is_address(host));
}
inline bool is_wildcard(std::string_view host) { return host.empty() || host == "0.0.0.0" || host == "::"; }

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_URLS_H_
