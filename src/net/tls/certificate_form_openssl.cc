#include "net/tls/certificate_form_openssl.h"

#include <openssl/core_names.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string>

#include "core/base/text.h"
#include "net/tls/certificate_names_openssl.h"

namespace metastore::net {
namespace {

using Constraints = Owned<NAME_CONSTRAINTS, NAME_CONSTRAINTS_free>;

bool is_among(int value, std::initializer_list<int> all) { return std::ranges::contains(all, value); }
bool is_known_to_go(const GENERAL_NAME& name) { return is_among(name.type, {GEN_DNS, GEN_IPADD, GEN_EMAIL, GEN_URI}); }
bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](unsigned char byte) { return byte < 0x80; });
}

/// Requires: is_known_to_go().
std::string_view value_of(const GENERAL_NAME& name) {
  return view_of(*static_cast<const ASN1_STRING*>(GENERAL_NAME_get0_value(&name, nullptr)));
}

Constraints constraints_of(const X509& certificate) {
  return Constraints(
      static_cast<NAME_CONSTRAINTS*>(X509_get_ext_d2i(&certificate, NID_name_constraints, nullptr, nullptr)));
}

bool is_well_formed(const X509_NAME* name) {
  constexpr std::string_view printable = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 '()+,-./:=?*&";
  for (int i = 0; i < X509_NAME_entry_count(name); ++i) {
    const ASN1_STRING& value = *X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, i));
    const std::string_view text = view_of(value);
    const int type = ASN1_STRING_type(&value);
    const bool is_valid = is_among(type, {V_ASN1_UTF8STRING, V_ASN1_T61STRING, V_ASN1_BMPSTRING}) ||
                          (type == V_ASN1_IA5STRING && is_ascii(text)) ||
                          (type == V_ASN1_PRINTABLESTRING && text.find_first_not_of(printable) == text.npos) ||
                          (type == V_ASN1_NUMERICSTRING && text.find_first_not_of("0123456789 ") == text.npos);
    if (!is_valid) return false;
  }
  return true;
}

bool is_handled_by_go(const X509& certificate, int extension) {
  if (extension == NID_subject_alt_name) {
    const AlternativeNames names = alternative_names(certificate);
    for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
      if (is_known_to_go(*sk_GENERAL_NAME_value(names.get(), i))) return true;
    }
    return false;
  }
  if (extension == NID_name_constraints) {
    const Constraints constraints = constraints_of(certificate);
    if (constraints == nullptr) return false;
    for (const auto* subtrees : {constraints->permittedSubtrees, constraints->excludedSubtrees}) {
      for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
        if (!is_known_to_go(*sk_GENERAL_SUBTREE_value(subtrees, i)->base)) return false;
      }
    }
    return true;
  }
  return is_among(extension,
                  {NID_key_usage, NID_basic_constraints, NID_crl_distribution_points, NID_policy_constraints,
                   NID_ext_key_usage, NID_certificate_policies, NID_policy_mappings, NID_inhibit_any_policy});
}

/// Go compares only names whose labels it can tell apart, and only URIs with a host.
bool can_be_constrained(const GENERAL_NAME& name) {
  if (name.type == GEN_URI) return value_of(name).contains("://");
  if (name.type != GEN_DNS || value_of(name).empty()) return true;
  const std::string dotted = "." + std::string(value_of(name)) + ".";
  const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~'; };
  return !dotted.contains("..") && std::ranges::all_of(dotted, is_visible);
}

/// For Go, a wildcard is excluded if it matches an excluded name. An excluded domain takes in its subdomains also in
/// mail addresses and URIs.
bool is_excluded(const GENERAL_NAME& name, const GENERAL_NAME& excluded) {
  if (name.type != excluded.type || !is_among(name.type, {GEN_DNS, GEN_EMAIL, GEN_URI})) return false;
  const std::string text = lower_case(value_of(name));
  const std::string domain = lower_case(value_of(excluded));
  if (name.type != GEN_DNS) return text.contains("." + domain);
  const auto parent_of = [](const std::string& host) { return host.substr(std::min(host.find('.'), host.size())); };
  return text.starts_with('*') && parent_of(text) == parent_of(domain);
}

}  // namespace

bool has_supported_key(const X509& certificate) {
  constexpr int rsa_bits_max = 8192;
  const EVP_PKEY* key = X509_get0_pubkey(&certificate);
  if (key == nullptr) return false;
  if (EVP_PKEY_get_base_id(key) == EVP_PKEY_RSA) return EVP_PKEY_get_bits(key) <= rsa_bits_max;
  if (EVP_PKEY_get_base_id(key) != EVP_PKEY_EC) return EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519;
  char curve[64] = {};
  int is_explicit = 0;
  EVP_PKEY_get_int_param(key, OSSL_PKEY_PARAM_EC_DECODED_FROM_EXPLICIT_PARAMS, &is_explicit);
  return is_explicit == 0 && EVP_PKEY_get_group_name(key, curve, sizeof curve, nullptr) == 1 &&
         is_among(OBJ_txt2nid(curve), {NID_secp224r1, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1});
}

Flaw flaw_in_form(X509& certificate) {
  if (ASN1_STRING_type(X509_get0_serialNumber(&certificate)) == V_ASN1_NEG_INTEGER) return "negative serial number";
  if (!is_well_formed(X509_get_subject_name(&certificate)) || !is_well_formed(X509_get_issuer_name(&certificate))) {
    return "invalid RDNSequence: a name has characters that its type of string does not allow";
  }
  if ((X509_get_extension_flags(&certificate) & EXFLAG_INVALID) != 0) return "malformed or duplicate extension";
  std::set<std::string_view> seen;
  for (int i = 0; i < X509_get_ext_count(&certificate); ++i) {
    auto* extension = X509_get_ext(&certificate, i);
    const ASN1_OBJECT* id = X509_EXTENSION_get_object(extension);
    if (!seen.emplace(reinterpret_cast<const char*>(OBJ_get0_data(id)), OBJ_length(id)).second) {
      return "certificate contains duplicate extension";
    }
    if (X509_EXTENSION_get_critical(extension) == 1 &&
        is_among(OBJ_obj2nid(id), {NID_authority_key_identifier, NID_subject_key_identifier, NID_info_access})) {
      return "an extension is incorrectly marked critical";
    }
  }
  const AlternativeNames names = alternative_names(certificate);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME& name = *sk_GENERAL_NAME_value(names.get(), i);
    if (!is_known_to_go(name)) continue;
    const std::string_view value = value_of(name);
    if (name.type == GEN_IPADD ? value.size() != 4 && value.size() != 16 : !is_ascii(value)) {
      return "a subject alternative name is malformed";
    }
  }
  return std::nullopt;
}

Flaw flaw_in_use(X509& certificate, unsigned purpose) {
  if (!has_supported_key(certificate)) return "unsupported type of public key";
  for (int i = -1; (i = X509_get_ext_by_critical(&certificate, 1, i)) >= 0;) {
    const int extension = OBJ_obj2nid(X509_EXTENSION_get_object(X509_get_ext(&certificate, i)));
    if (!is_handled_by_go(certificate, extension)) return "unhandled critical extension";
  }
  // Without the extension, all bits are set.
  if ((X509_get_extended_key_usage(&certificate) & (purpose | XKU_ANYEKU)) == 0) {
    return "certificate specifies an incompatible key usage";
  }
  return std::nullopt;
}

Flaw flaw_in_signature(X509& certificate) {
  int digest = 0;
  int key = 0;
  std::uint32_t flags = 0;
  X509_get_signature_info(&certificate, &digest, &key, nullptr, &flags);
  // For RSA-PSS the flag says that the salt is as long as the digest.
  const bool has_good_digest =
      is_among(digest, {NID_sha256, NID_sha384, NID_sha512}) && (flags & X509_SIG_INFO_TLS) != 0;
  if (key == EVP_PKEY_ED25519 || has_good_digest) return std::nullopt;
  return "cannot verify signature: insecure or unsupported algorithm";
}

Flaw flaw_in_authority(X509& authority, long below) {
  if (X509_get_version(&authority) == X509_VERSION_3 && (X509_get_extension_flags(&authority) & EXFLAG_CA) == 0) {
    return "certificate is not authorized to sign other certificates";
  }
  // OpenSSL does not count an authority that has its issuer's name.
  const long below_max = X509_get_pathlen(&authority);
  if (below_max >= 0 && below > below_max) return "too many intermediates for path length constraint";
  return std::nullopt;
}

Flaw flaw_in_names(X509& certificate, X509& authority) {
  constexpr std::string_view flaw = "a root or intermediate certificate is not authorized to sign for this name";
  const Constraints constraints = constraints_of(authority);
  const AlternativeNames names = alternative_names(certificate);
  if (constraints == nullptr || names == nullptr) return std::nullopt;
  // OpenSSL leaves out a certificate that has its issuer's name. This call also bounds the work of the loops below.
  if (NAME_CONSTRAINTS_check(&certificate, constraints.get()) != X509_V_OK) return flaw;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    if (!can_be_constrained(*sk_GENERAL_NAME_value(names.get(), i))) return flaw;
    for (int k = 0; k < sk_GENERAL_SUBTREE_num(constraints->excludedSubtrees); ++k) {
      const GENERAL_NAME& excluded = *sk_GENERAL_SUBTREE_value(constraints->excludedSubtrees, k)->base;
      if (is_excluded(*sk_GENERAL_NAME_value(names.get(), i), excluded)) return flaw;
    }
  }
  return std::nullopt;
}

}  // namespace metastore::net
