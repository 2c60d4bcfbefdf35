#include "net/tls/certificate_names_openssl.h"

#include <arpa/inet.h>
#include <netdb.h>

#include <algorithm>
#include <vector>

#include "core/base/text.h"

namespace metastore::net {
namespace {

std::vector<std::string> names_of_type(const X509& certificate, int wanted) {
  std::vector<std::string> texts;
  const AlternativeNames names = alternative_names(certificate);
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type == wanted) texts.emplace_back(view_of(*static_cast<const ASN1_STRING*>(value)));
  }
  return texts;
}

/// ::ffff:127.0.0.1 is 127.0.0.1. A socket that listens on [::] reports its IPv4 callers so.
std::string unmapped(std::string bytes) {
  constexpr std::string_view prefix("\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
  if (bytes.size() == sizeof(in6_addr) && bytes.starts_with(prefix)) bytes.erase(0, prefix.size());
  return bytes;
}

/// 4 or 16 bytes. Empty if `host` is no IP address.
std::string address_bytes(std::string host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  char bytes[sizeof(in6_addr)] = {};
  if (inet_pton(AF_INET, host.c_str(), bytes) == 1) return {bytes, sizeof(in_addr)};
  return inet_pton(AF_INET6, host.c_str(), bytes) == 1 ? unmapped({bytes, sizeof bytes}) : "";
}

int family_of(const std::string& bytes) { return bytes.size() == sizeof(in_addr) ? AF_INET : AF_INET6; }

std::string address_text(const std::string& bytes) {
  char text[INET6_ADDRSTRLEN] = {};
  if (bytes.size() != sizeof(in_addr) && bytes.size() != sizeof(in6_addr)) return "?";
  return inet_ntop(family_of(bytes), bytes.data(), text, sizeof text);
}

/// Requires: lower case.
bool is_host_name(std::string_view name) {
  const std::string dotted = "." + std::string(name) + ".";
  return dotted.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == std::string::npos &&
         !dotted.contains("..") && !dotted.contains(".-");
}

/// An asterisk is a wildcard only as the whole first label, and stands for one label. Requires: lower case.
bool matches(std::string_view pattern, std::string_view host) {
  const std::string_view plain = host.ends_with('.') ? host.substr(0, host.size() - 1) : host;
  const bool is_wildcard = pattern.starts_with("*.");
  if (!is_host_name(plain) || !is_host_name(pattern.substr(is_wildcard ? 2 : 0))) {
    return pattern == host && !plain.empty();
  }
  if (!is_wildcard) return pattern == plain;
  const std::size_t dot = plain.find('.');
  return dot != std::string_view::npos && plain.substr(dot) == pattern.substr(1);
}

/// The reverse look-up, with the aliases of /etc/hosts.
std::vector<std::string> names_at(const std::string& address) {
  std::vector<char> buffer(64 << 10);
  hostent entry{};
  hostent* found = nullptr;
  int error = 0;
  gethostbyaddr_r(address.data(), static_cast<socklen_t>(address.size()), family_of(address), &entry, buffer.data(),
                  buffer.size(), &found, &error);
  if (found == nullptr) return {};
  std::vector<std::string> names = {entry.h_name};
  for (char** alias = entry.h_aliases; *alias != nullptr; ++alias) names.emplace_back(*alias);
  for (std::string& name : names) name = lower_case(name.substr(0, name.find_last_not_of('.') + 1));
  return names;
}

bool resolves_to(const std::string& name, const std::string& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (name.contains('\0') || getaddrinfo(name.c_str(), nullptr, &hints, &first) != 0) return false;
  const Owned<addrinfo, freeaddrinfo> found(first);
  for (const addrinfo* next = first; next != nullptr; next = next->ai_next) {
    char text[NI_MAXHOST] = {};
    const int status = getnameinfo(next->ai_addr, next->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST);
    if (status == 0 && address_bytes(text) == address) return true;
  }
  return false;
}

std::string name_text(const X509_NAME* name) {
  constexpr std::size_t bytes_max = 256;
  const Bio bio(BIO_new(BIO_s_mem()));
  X509_NAME_print_ex(bio.get(), name, 0, XN_FLAG_RFC2253);
  char* text = nullptr;
  const auto size = static_cast<std::size_t>(BIO_get_mem_data(bio.get(), &text));
  return size == 0 ? "" : std::string(text, std::min(size, bytes_max));
}

}  // namespace

AlternativeNames alternative_names(const X509& certificate) {
  return AlternativeNames(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
}

std::string_view view_of(const ASN1_STRING& text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(&text)),
          static_cast<std::size_t>(ASN1_STRING_length(&text))};
}

std::string common_name(const X509& certificate) {
  const X509_NAME* subject = X509_get_subject_name(&certificate);
  int last = -1;
  for (int next = -1; (next = X509_NAME_get_index_by_NID(subject, NID_commonName, next)) >= 0;) last = next;
  if (last < 0) return {};
  const ASN1_STRING* value = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last));
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, value);
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  // Go drops the terminator that some programs write into this type.
  if (ASN1_STRING_type(value) == V_ASN1_BMPSTRING && name.ends_with('\0')) name.pop_back();
  return name;
}

std::string serial_text(const ASN1_INTEGER& serial) {
  const Owned<BIGNUM, BN_free> number(ASN1_INTEGER_to_BN(&serial, nullptr));
  BN_set_negative(number.get(), 0);
  char* digits = BN_bn2hex(number.get());
  std::string text = lower_case(digits);
  OPENSSL_free(digits);
  return text;
}

std::string describe(const X509& certificate) {
  constexpr std::size_t digits_max = 64;
  return "subject \"" + name_text(X509_get_subject_name(&certificate)) + "\", serial " +
         serial_text(*X509_get0_serialNumber(&certificate)).substr(0, digits_max) + ", issuer \"" +
         name_text(X509_get_issuer_name(&certificate)) + "\"";
}

bool is_ip_address(const std::string& host) { return !address_bytes(host).empty(); }

bool is_named(const X509& certificate, const std::string& host) {
  const std::string address = address_bytes(host);
  if (!address.empty()) {
    return std::ranges::any_of(names_of_type(certificate, GEN_IPADD),
                               [&](const std::string& named) { return unmapped(named) == address; });
  }
  return std::ranges::any_of(names_of_type(certificate, GEN_DNS), [&](const std::string& pattern) {
    return matches(lower_case(pattern), lower_case(host));
  });
}

std::vector<std::string> dns_names(const X509& certificate) { return names_of_type(certificate, GEN_DNS); }

bool is_address_of(const std::string& host, const std::vector<std::string>& names) {
  const std::string address = address_bytes(host);
  return !address.empty() && std::ranges::any_of(names, [&](const std::string& name) {
    return !name.starts_with("*.") && resolves_to(name, address);
  });
}

bool has_reverse_name(const std::string& host, const std::vector<std::string>& names) {
  if (!is_ip_address(host)) return false;
  for (const std::string& own : names_at(address_bytes(host))) {
    for (const std::string& name : names) {
      if (name.starts_with("*.") ? own.ends_with(name.substr(1)) : own == name) return true;
    }
  }
  return false;
}

std::optional<std::string> judge_caller_address(const X509& certificate, const std::string& host) {
  const std::vector<std::string> names = dns_names(certificate);
  const std::vector<std::string> addresses = names_of_type(certificate, GEN_IPADD);
  if ((names.empty() && addresses.empty()) || is_named(certificate, host)) return std::nullopt;
  std::string list;
  if (names.empty()) {
    for (const std::string& address : addresses) list += (list.empty() ? "" : ", ") + address_text(address);
    return "x509: certificate is valid for " + list + ", not " + host;
  }
  for (const std::string& name : names) list += (list.empty() ? "\"" : " \"") + name + "\"";
  return "tls: \"" + host + "\" does not match any of DNSNames [" + list + "]";
}

}  // namespace metastore::net
