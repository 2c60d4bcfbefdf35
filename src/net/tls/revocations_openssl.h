// The certificates that a file of revocation lists names. As in etcd, the signatures of the lists are not checked.
#ifndef METASTORE_NET_TLS_REVOCATIONS_OPENSSL_H_
#define METASTORE_NET_TLS_REVOCATIONS_OPENSSL_H_

#include <map>
#include <memory>
#include <string>

#include "core/base/result.h"

struct x509_st;
struct X509_crl_st;

namespace metastore::net {

class Revocations {
 public:
  /// In PEM or, as etcd wants it, in DER. Errors: a sentence that names `path`.
  static Result<Revocations, std::string> read(const std::string& content, const std::string& path);

  /// etcd's rule for the certificates that are presented: the issuer does not matter.
  bool has_serial_of(const x509_st& certificate) const;
  bool has_serial_and_issuer_of(const x509_st& certificate) const;

 private:
  std::multimap<std::string, std::shared_ptr<const X509_crl_st>> lists_;  ///< By serial number.
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_REVOCATIONS_OPENSSL_H_
