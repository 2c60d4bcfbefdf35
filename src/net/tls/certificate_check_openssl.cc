#include "net/tls/certificate_check_openssl.h"

#include <openssl/err.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "net/tls/certificate_form_openssl.h"
#include "net/tls/certificate_names_openssl.h"

namespace metastore::net {
namespace {

using Chain = std::vector<X509*>;
using Verdict = std::optional<CertificateRefusal>;
using Check = Owned<X509_STORE_CTX, X509_STORE_CTX_free>;
void free_certificates(STACK_OF(X509) * all) { sk_X509_pop_free(all, X509_free); }
using Certificates = Owned<STACK_OF(X509), free_certificates>;

/// Go's limit on the issuers that are tried for one certificate and those above it.
constexpr int candidates_max = 100;
/// OpenSSL's level of 112 bits: RSA keys have 2,048 bits or more.
constexpr int strength_level = 2;

CertificateRefusal refuse(int verdict, std::string_view reason, const X509& certificate) {
  return {verdict, std::string(reason) + " (" + describe(certificate) + ")"};
}

CertificateRefusal refuse_flaw(std::string_view flaw, const X509& certificate) {
  return refuse(X509_V_ERR_CERT_REJECTED, "x509: " + std::string(flaw), certificate);
}

CertificateRefusal refuse_revoked(const X509& certificate) {
  const std::string serial = serial_text(*X509_get0_serialNumber(&certificate));
  return refuse(X509_V_ERR_CERT_REVOKED, "transport: certificate serial " + serial + " revoked", certificate);
}

/// Byte for byte. OpenSSL's comparison ignores case and spaces.
bool is_same_name(const X509_NAME* one, const X509_NAME* other) {
  const auto encoded = [](const X509_NAME* name) {
    const unsigned char* bytes = nullptr;
    std::size_t size = 0;
    ASSERT(X509_NAME_get0_der(name, &bytes, &size) == 1);
    return std::string_view(reinterpret_cast<const char*>(bytes), size);
  };
  return encoded(one) == encoded(other);
}

/// OpenSSL's callback for each objection. OpenSSL has no authorities, so the first one is that it finds no issuer.
/// Then it gets our chain, and validates that.
int on_objection(int is_valid, X509_STORE_CTX* check) {
  const int verdict = X509_STORE_CTX_get_error(check);
  auto& chain = *static_cast<Certificates*>(X509_STORE_CTX_get_app_data(check));
  if (is_valid == 1) return 1;
  if (chain != nullptr) {
    const bool lacks_issuer =
        verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;
    if (lacks_issuer) X509_STORE_CTX_set0_verified_chain(check, chain.release());
    return lacks_issuer ? 1 : 0;
  }
  // A trusted certificate of version 1 may sign others, even if it has not signed itself.
  if (verdict != X509_V_ERR_INVALID_CA) return 0;
  const bool is_last = X509_STORE_CTX_get_error_depth(check) + 1 == sk_X509_num(X509_STORE_CTX_get0_chain(check));
  return is_last && X509_get_version(X509_STORE_CTX_get_current_cert(check)) == X509_VERSION_1 ? 1 : 0;
}

/// Signatures, validity, the strength of keys, basic constraints, name constraints and policies. It sets no purpose,
/// because OpenSSL would then demand a key usage of the first certificate, and Go does not.
Verdict validate_by_openssl(const Chain& chain, bool checks_dates) {
  Certificates stack(sk_X509_new_null());
  for (X509* certificate : chain) ASSERT(X509_add_cert(stack.get(), certificate, X509_ADD_FLAG_UP_REF) == 1);
  const Check check(X509_STORE_CTX_new());
  ASSERT(check != nullptr && X509_STORE_CTX_init(check.get(), nullptr, chain.front(), nullptr) == 1);
  X509_STORE_CTX_set_app_data(check.get(), &stack);
  X509_STORE_CTX_set_verify_cb(check.get(), on_objection);
  X509_VERIFY_PARAM* parameters = X509_STORE_CTX_get0_param(check.get());
  // flaw_in_use() judges the critical extensions.
  X509_VERIFY_PARAM_set_flags(parameters,
                              X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK | X509_V_FLAG_IGNORE_CRITICAL);
  if (!checks_dates) X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_NO_CHECK_TIME);
  X509_VERIFY_PARAM_add0_policy(parameters, OBJ_nid2obj(NID_any_policy));
  X509_VERIFY_PARAM_set_hostflags(parameters, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  X509_VERIFY_PARAM_set_auth_level(parameters, strength_level);
  if (X509_verify_cert(check.get()) == 1 && stack == nullptr) return std::nullopt;
  const int verdict = X509_STORE_CTX_get_error(check.get());
  X509* culprit = X509_STORE_CTX_get_current_cert(check.get());
  const bool is_out_of_date = verdict == X509_V_ERR_CERT_HAS_EXPIRED || verdict == X509_V_ERR_CERT_NOT_YET_VALID;
  const std::string reason =
      is_out_of_date ? "certificate has expired or is not yet valid" : X509_verify_cert_error_string(verdict);
  return refuse(verdict, "x509: " + reason, culprit != nullptr ? *culprit : *chain.front());
}

Verdict judge_chain(const Chain& chain, const CertificateRules& rules) {
  for (std::size_t i = 0; i < chain.size(); ++i) {
    X509& certificate = *chain[i];
    Flaw flaw = flaw_in_form(certificate);
    if (!flaw) flaw = flaw_in_use(certificate, rules.is_from_caller ? XKU_SSL_CLIENT : XKU_SSL_SERVER);
    if (!flaw && i + 1 < chain.size()) flaw = flaw_in_signature(certificate);
    if (!flaw && i > 0) flaw = flaw_in_authority(certificate, static_cast<long>(i) - 1);
    for (std::size_t above = i + 1; !flaw && above < chain.size(); ++above) {
      flaw = flaw_in_names(certificate, *chain[above]);
    }
    if (flaw) return refuse_flaw(*flaw, certificate);
  }
  if (rules.revocations.has_serial_and_issuer_of(*chain.back())) return refuse_revoked(*chain.back());
  return validate_by_openssl(chain, rules.checks_dates);
}

/// Tries every chain from the presented certificate to an authority, until one is valid.
class ChainSearch {
 public:
  ChainSearch(const Chain& presented, const CertificateRules& rules) : presented_(presented), rules_(rules) {
    ASSERT(lookup_ != nullptr && X509_STORE_CTX_init(lookup_.get(), &rules.authorities, nullptr, nullptr) == 1);
  }

  Verdict run() {
    X509* own = presented_.front();
    const Certificates alike(X509_STORE_CTX_get1_certs(lookup_.get(), X509_get_subject_name(own)));
    for (int i = 0; i < sk_X509_num(alike.get()); ++i) {
      if (X509_cmp(sk_X509_value(alike.get(), i), own) == 0) return judge_chain({own}, rules_);
    }
    if (finds_valid_chain({own})) return std::nullopt;
    if (first_refusal_) return first_refusal_;
    return refuse(X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, "x509: certificate signed by unknown authority", *own);
  }

 private:
  bool finds_valid_chain(const Chain& start) {
    const Certificates trusted(X509_STORE_CTX_get1_certs(lookup_.get(), X509_get_issuer_name(start.back())));
    for (int i = 0; i < sk_X509_num(trusted.get()); ++i) {
      const Chain chain = extended(start, sk_X509_value(trusted.get(), i));
      if (chain.empty()) continue;
      // This checks the signature too, which is the most costly part.
      Verdict refusal = judge_chain(chain, rules_);
      if (!refusal) return true;
      if (!first_refusal_ && has_signed(*chain.back(), *start.back())) first_refusal_ = std::move(refusal);
    }
    return std::any_of(presented_.begin() + 1, presented_.end(), [&](X509* issuer) {
      const Chain chain = extended(start, issuer);
      return !chain.empty() && has_signed(*issuer, *start.back()) && finds_valid_chain(chain);
    });
  }

  static bool has_signed(const X509& issuer, X509& certificate) {
    return X509_verify(&certificate, X509_get0_pubkey(&issuer)) == 1;
  }

  /// Empty unless the last certificate names `issuer`, and that is new to the chain.
  Chain extended(Chain chain, X509* issuer) {
    const X509_NAME* name = X509_get_subject_name(issuer);
    if (!is_same_name(name, X509_get_issuer_name(chain.back())) || ++candidates_ > candidates_max) return {};
    if (!has_supported_key(*issuer)) return {};
    const bool is_repeated = std::ranges::any_of(chain, [&](const X509* other) {
      return is_same_name(name, X509_get_subject_name(other)) && names_text(*other) == names_text(*issuer) &&
             X509_PUBKEY_eq(X509_get_X509_PUBKEY(other), X509_get_X509_PUBKEY(issuer)) == 1;
    });
    if (is_repeated) return {};
    chain.push_back(issuer);
    return chain;
  }

  static std::string_view names_text(const X509& certificate) {
    auto* names = X509_get_ext(&certificate, X509_get_ext_by_NID(&certificate, NID_subject_alt_name, -1));
    return names == nullptr ? "" : view_of(*X509_EXTENSION_get_data(names));
  }

  const Chain& presented_;
  const CertificateRules& rules_;
  const Check lookup_{X509_STORE_CTX_new()};
  int candidates_ = 0;
  Verdict first_refusal_;
};

Verdict judge_presented(const Chain& presented, const CertificateRules& rules) {
  for (X509* certificate : presented) {
    if (const Flaw flaw = flaw_in_form(*certificate)) return refuse_flaw(*flaw, *certificate);
    if (rules.revocations.has_serial_of(*certificate)) return refuse_revoked(*certificate);
  }
  if (Verdict refusal = ChainSearch(presented, rules).run()) return refusal;
  const X509& own = *presented.front();
  if (!rules.host.empty() && !is_named(own, rules.host)) {
    return refuse(X509_V_ERR_HOSTNAME_MISMATCH, "x509: certificate is valid for other hosts, not " + rules.host, own);
  }
  const std::vector<std::string>& names = rules.settings.common_names;
  const std::vector<std::string>& hosts = rules.settings.hosts;
  const auto is_own = [&](const std::string& host) { return is_named(own, host); };
  const bool has_name = names.empty() || std::ranges::contains(names, common_name(own));
  if (has_name && (hosts.empty() || std::ranges::any_of(hosts, is_own))) return std::nullopt;
  return refuse(X509_V_ERR_CERT_REJECTED, "client certificate authentication failed", own);
}

}  // namespace

Verdict judge_certificates(const Chain& presented, const CertificateRules& rules) {
  // An issuer that does not fit leaves errors behind, and the handshake would take them for its own.
  ERR_set_mark();
  Verdict verdict = judge_presented(presented, rules);
  ERR_pop_to_mark();
  return verdict;
}

}  // namespace metastore::net
