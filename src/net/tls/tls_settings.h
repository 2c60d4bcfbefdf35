// How connections are encrypted, and whose certificates are accepted: for clients, or for peers.
#ifndef METASTORE_NET_TLS_TLS_SETTINGS_H_
#define METASTORE_NET_TLS_TLS_SETTINGS_H_

#include <string>
#include <vector>

namespace metastore::net {

struct TlsSettings {
  std::string certificate_file;
  std::string key_file;
  std::string client_certificate_file;  ///< For connections that this member opens. Empty: certificate_file.
  std::string client_key_file;
  std::string authorities_file;            ///< Empty: the system's authorities.
  std::string revocations_file;            ///< Empty: nothing is revoked.
  std::string generated;                   ///< Certificate and key as PEM, in place of their files.
  bool demands_certificate = false;        ///< From those that connect.
  bool trusts_any_server = false;          ///< Where members have signed their certificates themselves.
  bool checks_address = false;             ///< A caller's certificate must name the host that it calls from.
  std::vector<std::string> common_names;   ///< If there are any, the other side must have one of them.
  std::vector<std::string> hosts;          ///< The same, for the names and addresses in its certificate.
  std::vector<std::string> cipher_suites;  ///< Go's names, for TLS 1.2. Empty: Go's default.
  std::string version_min = "TLS1.2";
  std::string version_max;    ///< Empty: the newest.
  std::string server_name;    ///< What the certificates of servers must name. Empty: the host that is called.
  bool offers_http2 = false;  ///< To servers, by ALPN.
  bool serves_http2 = true;   ///< To callers that offer it.

  bool has_certificate() const { return !certificate_file.empty() || !generated.empty(); }
  bool operator==(const TlsSettings&) const = default;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_SETTINGS_H_
