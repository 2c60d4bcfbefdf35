// The names in a certificate, read and matched as Go's crypto/x509 and etcd's client/pkg/transport do it. Nothing
// here checks a signature.
#ifndef METASTORE_NET_TLS_CERTIFICATE_NAMES_OPENSSL_H_
#define METASTORE_NET_TLS_CERTIFICATE_NAMES_OPENSSL_H_

#include <openssl/x509v3.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "net/tls/pem_openssl.h"

namespace metastore::net {

using AlternativeNames = Owned<GENERAL_NAMES, GENERAL_NAMES_free>;
/// Null if the certificate has none, or if they cannot be read.
AlternativeNames alternative_names(const X509& certificate);
std::string_view view_of(const ASN1_STRING& text);

/// The last one, if the subject has several.
std::string common_name(const X509& certificate);
/// In hexadecimal, without a sign.
std::string serial_text(const ASN1_INTEGER& serial);
/// For a log line: its subject, serial number and issuer.
std::string describe(const X509& certificate);

bool is_ip_address(const std::string& host);
/// Whether the certificate is valid for this name or IP address. The common name does not count.
bool is_named(const X509& certificate, const std::string& host);
std::vector<std::string> dns_names(const X509& certificate);
/// Why a peer with this certificate may not call from the IP address `host`, unless DNS ties it to one of dns_names().
std::optional<std::string> judge_caller_address(const X509& certificate, const std::string& host);
/// Whether one of the names resolves to the IP address `host`. It may block for seconds.
bool is_address_of(const std::string& host, const std::vector<std::string>& names);
/// Whether the reverse lookup of `host` gives one of the names. Here a wildcard spans several labels. It may block too.
bool has_reverse_name(const std::string& host, const std::vector<std::string>& names);

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_CERTIFICATE_NAMES_OPENSSL_H_
