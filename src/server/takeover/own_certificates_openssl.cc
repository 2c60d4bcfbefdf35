#include "server/takeover/own_certificates_openssl.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "net/tls/certificate_names_openssl.h"
#include "net/tls/pem_openssl.h"

namespace metastore::server {
namespace {

bool has_weak_key(const net::Certificate& certificate) {
  constexpr int rsa_bits_min = 2'048;
  const EVP_PKEY* key = X509_get0_pubkey(certificate.get());
  return key != nullptr && EVP_PKEY_is_a(key, "RSA") == 1 && EVP_PKEY_get_bits(key) < rsa_bits_min;
}

std::string weakness(const std::string& path, const X509& certificate) {
  return path + " has an RSA key of fewer than 2048 bits (" + net::describe(certificate) +
         "), which MetaStore refuses; replace it first";
}

Result<std::vector<net::Certificate>, std::string> read_certificates(const std::string& path,
                                                                     std::vector<std::string>& notes) {
  if (path.empty()) return std::vector<net::Certificate>();
  std::string content;
  TRY(net::read_pem_file(path, content));
  auto all = net::certificates_in(content, path);
  if (!all) return all;
  for (const net::Certificate& one : all.value()) {
    if (X509_cmp_timeframe(nullptr, X509_get0_notBefore(one.get()), X509_get0_notAfter(one.get())) == 0) continue;
    notes.push_back(path + " has a certificate that has expired or is not yet valid (" + net::describe(*one) + ").");
  }
  return all;
}

}  // namespace

Status<std::string> check_own_certificates(const net::TlsSettings& settings, std::vector<std::string>& notes) {
  std::vector<net::Certificate> own;
  for (const std::string& path : {settings.certificate_file, settings.client_certificate_file}) {
    auto chain = TRY(read_certificates(path, notes));
    for (net::Certificate& certificate : chain) {
      if (has_weak_key(certificate)) return weakness(path, *certificate);
      own.push_back(std::move(certificate));
    }
  }
  const auto authorities = TRY(read_certificates(settings.authorities_file, notes));
  for (const net::Certificate& authority : authorities) {
    if (!has_weak_key(authority)) continue;
    const auto is_issued = [&](const net::Certificate& one) {
      return X509_check_issued(authority.get(), one.get()) == X509_V_OK;
    };
    std::string sentence = weakness(settings.authorities_file, *authority);
    if (std::ranges::any_of(own, is_issued) || std::ranges::all_of(authorities, has_weak_key)) return sentence;
    notes.push_back(sentence + ", if it is in use.");
  }
  return Done{};
}

}  // namespace metastore::server
