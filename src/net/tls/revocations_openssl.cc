#include "net/tls/revocations_openssl.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <algorithm>
#include <vector>

#include "net/tls/certificate_names_openssl.h"

namespace metastore::net {

Result<Revocations, std::string> Revocations::read(const std::string& content, const std::string& path) {
  std::vector<std::shared_ptr<X509_CRL>> lists;
  const Bio bio = reader(content);
  while (X509_CRL* next = PEM_read_bio_X509_CRL(bio.get(), nullptr, give_no_password, nullptr)) {
    lists.emplace_back(next, X509_CRL_free);
  }
  if (!has_read_all(content, "X509 CRL", lists.size())) return path + " has a damaged list of revoked certificates";
  const unsigned char* bytes = bytes_of(content);
  if (lists.empty()) lists.emplace_back(d2i_X509_CRL(nullptr, &bytes, std::ssize(content)), X509_CRL_free);
  ERR_clear_error();
  Revocations all;
  for (const auto& list : lists) {
    if (list == nullptr) return path + " is no list of revoked certificates";
    const STACK_OF(X509_REVOKED)* revoked = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(revoked); ++i) {
      all.lists_.emplace(serial_text(*X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(revoked, i))), list);
    }
  }
  return all;
}

bool Revocations::has_serial_of(const X509& certificate) const {
  return lists_.contains(serial_text(*X509_get0_serialNumber(&certificate)));
}

bool Revocations::has_serial_and_issuer_of(const X509& certificate) const {
  const auto [first, end] = lists_.equal_range(serial_text(*X509_get0_serialNumber(&certificate)));
  return std::any_of(first, end, [&](const auto& entry) {
    return X509_NAME_cmp(X509_CRL_get_issuer(entry.second.get()), X509_get_issuer_name(&certificate)) == 0;
  });
}

}  // namespace metastore::net
