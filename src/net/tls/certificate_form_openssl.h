// Certificates that OpenSSL accepts and Go's crypto/x509 does not. A Flaw is the reason, or nothing.
#ifndef METASTORE_NET_TLS_CERTIFICATE_FORM_OPENSSL_H_
#define METASTORE_NET_TLS_CERTIFICATE_FORM_OPENSSL_H_

#include <openssl/x509.h>

#include <optional>
#include <string_view>

namespace metastore::net {

using Flaw = std::optional<std::string_view>;

bool has_supported_key(const X509& certificate);
/// What Go's parser refuses, and so in every certificate that is presented.
Flaw flaw_in_form(X509& certificate);
/// What Go refuses in a certificate of a chain: its key, its critical extensions, and a purpose that it rules out.
/// `purpose`: XKU_SSL_CLIENT or XKU_SSL_SERVER.
Flaw flaw_in_use(X509& certificate, unsigned purpose);
/// Not for the last certificate of a chain, whose signature does not matter.
Flaw flaw_in_signature(X509& certificate);
/// `below`: the number of authorities between this one and the first certificate of the chain.
Flaw flaw_in_authority(X509& authority, long below);
/// Where Go reads the name constraints of `authority` more strictly than OpenSSL.
Flaw flaw_in_names(X509& certificate, X509& authority);

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_CERTIFICATE_FORM_OPENSSL_H_
