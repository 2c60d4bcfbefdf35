#include "net/tls/self_signed_openssl.h"

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>

#include "core/base/assert.h"

namespace metastore::net {
namespace {

constexpr std::uint64_t seconds_a_year = 365 * 24 * 3'600;
/// Later dates than year 9999 cannot be written.
constexpr std::uint64_t years_max = 7'000;

void extend(X509& certificate, int extension, const std::string& value) {
  X509V3_CTX context;
  X509V3_set_ctx(&context, &certificate, &certificate, nullptr, nullptr, 0);
  X509_EXTENSION* made = X509V3_EXT_conf_nid(nullptr, &context, extension, value.c_str());
  ASSERT(made != nullptr && X509_add_ext(&certificate, made, -1) == 1);
  X509_EXTENSION_free(made);
}

}  // namespace

std::string make_self_signed(const std::vector<std::string>& hosts, std::uint64_t years) {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(EVP_EC_gen("P-256"), EVP_PKEY_free);
  const std::unique_ptr<X509, decltype(&X509_free)> made(X509_new(), X509_free);
  ASSERT(key != nullptr && made != nullptr);
  X509& certificate = *made;
  X509_set_version(&certificate, X509_VERSION_3);
  std::array<unsigned char, 16> serial{};
  ASSERT(RAND_bytes(serial.data(), serial.size()) == 1);
  serial.front() &= 0x7f;
  BIGNUM* number = BN_bin2bn(serial.data(), serial.size(), nullptr);
  BN_to_ASN1_INTEGER(number, X509_get_serialNumber(&certificate));
  BN_free(number);
  X509_gmtime_adj(X509_getm_notBefore(&certificate), 0);
  X509_gmtime_adj(X509_getm_notAfter(&certificate), static_cast<long>(std::min(years, years_max) * seconds_a_year));
  X509_NAME* name = X509_NAME_new();
  X509_NAME_add_entry_by_txt(name, "O", MBSTRING_ASC, reinterpret_cast<const unsigned char*>("etcd"), -1, -1, 0);
  X509_set_subject_name(&certificate, name);
  X509_set_issuer_name(&certificate, name);
  X509_NAME_free(name);
  X509_set_pubkey(&certificate, key.get());
  extend(certificate, NID_key_usage, "critical,digitalSignature,keyEncipherment");
  extend(certificate, NID_ext_key_usage, "serverAuth,clientAuth");
  std::string names;
  for (const std::string& host : hosts) {
    ASN1_OCTET_STRING* address = a2i_IPADDRESS(host.c_str());
    names += (names.empty() ? "" : ",") + std::string(address != nullptr ? "IP:" : "DNS:") + host;
    ASN1_OCTET_STRING_free(address);
  }
  if (!names.empty()) extend(certificate, NID_subject_alt_name, names);
  ASSERT(X509_sign(&certificate, key.get(), EVP_sha256()) > 0);

  const std::unique_ptr<BIO, decltype(&BIO_free_all)> out(BIO_new(BIO_s_mem()), BIO_free_all);
  ASSERT(PEM_write_bio_X509(out.get(), &certificate) == 1);
  ASSERT(PEM_write_bio_PrivateKey(out.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) == 1);
  std::string pem(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), pem.data(), static_cast<int>(pem.size()));
  return pem;
}

}  // namespace metastore::net
