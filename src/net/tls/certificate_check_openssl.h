// Decides whether the other side's certificate is accepted, as Go decides it for etcd. This code picks the chains, and
// OpenSSL validates each one. tests/certificates compares the verdicts with those of Go.
#ifndef METASTORE_NET_TLS_CERTIFICATE_CHECK_OPENSSL_H_
#define METASTORE_NET_TLS_CERTIFICATE_CHECK_OPENSSL_H_

#include <openssl/x509.h>

#include <optional>
#include <string>
#include <vector>

#include "net/tls/revocations_openssl.h"
#include "net/tls/tls_settings.h"

namespace metastore::net {

struct CertificateRules {
  X509_STORE& authorities;
  const Revocations& revocations;
  const TlsSettings& settings;
  bool is_from_caller;
  std::string host;  ///< If not empty, the certificate must name it.
  bool checks_dates = true;
};

struct CertificateRefusal {
  int verdict;         ///< X509_V_ERR_*. It chooses the alert.
  std::string reason;  ///< In Go's words, which people search logs for. It also names the certificate.
};

/// `presented`: the other side's own certificate, then any others that it has sent.
std::optional<CertificateRefusal> judge_certificates(const std::vector<X509*>& presented,
                                                     const CertificateRules& rules);

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_CERTIFICATE_CHECK_OPENSSL_H_
