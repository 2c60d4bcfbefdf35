#include "net/tls/tls_context_openssl.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"
#include "core/base/urls.h"
#include "net/tls/pem_openssl.h"

namespace metastore::net {
namespace {

using RevocationList = Owned<X509_CRL, X509_CRL_free>;
using Names = Owned<GENERAL_NAMES, GENERAL_NAMES_free>;

/// ALPN's identifiers, each behind its length. HTTP/2 comes first, because some gRPC clients offer both.
constexpr std::string_view protocols = "\x02h2\x08http/1.1";

/// OpenSSL's words for the newest error, which it forgets.
std::string last_error() {
  const unsigned long code = ERR_peek_last_error();
  ERR_clear_error();
  const char* reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "it cannot be read" : reason;
}

Status<std::string> read_file(const std::string& path, std::string& content) {
  Status<std::string> status = read_key_file(path, content);
  content = plain_text(std::move(content));
  return status;
}

Status<std::string> use_certificate(SSL_CTX& context, const std::string& pem, const std::string& path,
                                    const std::string& key_pem, const std::string& key_path) {
  const std::vector<Certificate> chain = certificates_in(pem);
  if (chain.empty()) return path + " has no certificate in PEM format";
  if (SSL_CTX_use_certificate(&context, chain.front().get()) != 1) return path + ": " + last_error();
  for (std::size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(&context, chain[i].get()) != 1) return path + ": " + last_error();
  }
  const Key key = private_key_in(key_pem);
  if (key == nullptr) return key_path + " has no private key in PEM format without a password: " + last_error();
  if (SSL_CTX_use_PrivateKey(&context, key.get()) != 1) {
    ERR_clear_error();
    return key_path + " is not the key of " + path;
  }
  return Done{};
}

Status<std::string> use_authorities(SSL_CTX& context, const TlsSettings& settings, const std::string& pem) {
  X509_STORE* store = SSL_CTX_get_cert_store(&context);
  // As in Go, any certificate of the file is trusted, not only those that have signed themselves.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  if (settings.authorities_file.empty()) {
    SSL_CTX_set_default_verify_paths(&context);
    return Done{};
  }
  const std::vector<Certificate> authorities = certificates_in(pem);
  if (authorities.empty()) return settings.authorities_file + " has no certificate in PEM format";
  for (const Certificate& authority : authorities) {
    const bool is_added =
        X509_STORE_add_cert(store, authority.get()) == 1 && SSL_CTX_add_client_CA(&context, authority.get()) == 1;
    if (!is_added) return settings.authorities_file + ": " + last_error();
  }
  return Done{};
}

std::string serial_number(const X509_REVOKED& revoked) {
  const Owned<BIGNUM, BN_free> number(ASN1_INTEGER_to_BN(X509_REVOKED_get0_serialNumber(&revoked), nullptr));
  const Owned<char, [](char* text) { OPENSSL_free(text); }> text(BN_bn2hex(number.get()));
  return text.get();
}

std::string serial_number(const X509& certificate) {
  const Owned<BIGNUM, BN_free> number(ASN1_INTEGER_to_BN(X509_get0_serialNumber(&certificate), nullptr));
  const Owned<char, [](char* text) { OPENSSL_free(text); }> text(BN_bn2hex(number.get()));
  return text.get();
}

/// In PEM or, as etcd wants it, in DER.
Status<std::string> read_revocations(const std::string& content, const std::string& path, std::set<std::string>& all) {
  std::vector<RevocationList> lists;
  const Bio bio = reader(content);
  while (X509_CRL* next = PEM_read_bio_X509_CRL(bio.get(), nullptr, give_no_password, nullptr)) {
    lists.emplace_back(next);
  }
  const unsigned char* bytes = bytes_of(content);
  if (lists.empty()) lists.emplace_back(d2i_X509_CRL(nullptr, &bytes, static_cast<long>(content.size())));
  ERR_clear_error();
  for (const RevocationList& list : lists) {
    if (list == nullptr) return path + " is no list of revoked certificates";
    STACK_OF(X509_REVOKED)* revoked = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(revoked); ++i) {
      all.insert(serial_number(*sk_X509_REVOKED_value(revoked, i)));
    }
  }
  return Done{};
}

Status<std::string> use_ciphers(SSL_CTX& context, const std::vector<std::string>& names) {
  std::string known;
  for (const std::string& name : names) {
    // Go has two such names without the hash.
    const bool is_short = name.ends_with("_CHACHA20_POLY1305");
    const std::string cipher = OPENSSL_cipher_name((name + (is_short ? "_SHA256" : "")).c_str());
    if (cipher == "(NONE)") return "unexpected TLS cipher suite \"" + name + "\"";
    // Those of TLS 1.3 have the same name for OpenSSL, and cannot be chosen, as in Go.
    if (cipher != name) known += (known.empty() ? "" : ":") + cipher;
  }
  if (names.empty()) return Done{};
  if (known.empty()) SSL_CTX_set_min_proto_version(&context, TLS1_3_VERSION);
  if (known.empty() || SSL_CTX_set_cipher_list(&context, known.c_str()) == 1) return Done{};
  return "this build has none of the cipher suites " + known + ": " + last_error();
}

int version_of(std::string_view text) {
  if (text.empty()) return 0;
  return text == "TLS1.3" ? TLS1_3_VERSION : TLS1_2_VERSION;
}

int choose_protocol(SSL*, const unsigned char** out, unsigned char* size, const unsigned char* offered,
                    unsigned int offered_size, void*) {
  unsigned char* chosen = nullptr;
  const int result = SSL_select_next_proto(&chosen, size, reinterpret_cast<const unsigned char*>(protocols.data()),
                                           static_cast<unsigned int>(protocols.size()), offered, offered_size);
  *out = chosen;
  return result == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

SSL_CTX* new_context(const SSL_METHOD* method) {
  SSL_CTX* context = SSL_CTX_new(method);
  ASSERT(context != nullptr);
  // A resumed session would not check certificates again.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  return context;
}

SslPointer begin(SSL_CTX* context) {
  SslPointer ssl(SSL_new(context));
  ASSERT(ssl != nullptr);
  SSL_set_bio(ssl.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  return ssl;
}

bool is_named(X509& certificate, const std::string& host) {
  if (X509_check_ip_asc(&certificate, host.c_str(), 0) == 1) return true;
  return X509_check_host(&certificate, host.data(), host.size(), X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr) == 1;
}

std::string common_name(X509& certificate) {
  X509_NAME* subject = X509_get_subject_name(&certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0) return {};
  unsigned char* text = nullptr;
  const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return {};
  std::string name(reinterpret_cast<const char*>(text), static_cast<std::size_t>(size));
  OPENSSL_free(text);
  return name;
}

std::string text_of(const ASN1_OCTET_STRING& address) {
  char text[INET6_ADDRSTRLEN] = {};
  const int family = ASN1_STRING_length(&address) == sizeof(in_addr) ? AF_INET : AF_INET6;
  return inet_ntop(family, ASN1_STRING_get0_data(&address), text, sizeof text) == nullptr ? "" : text;
}

struct Hosts {
  std::vector<std::string> names;
  std::string addresses;  ///< "127.0.0.1, 10.0.0.1".
};

Hosts hosts_of(X509& certificate) {
  Hosts hosts;
  const Names names(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(&certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type == GEN_IPADD) hosts.addresses += (hosts.addresses.empty() ? "" : ", ") + text_of(*name->d.iPAddress);
    if (name->type != GEN_DNS) continue;
    hosts.names.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(name->d.dNSName)),
                             static_cast<std::size_t>(ASN1_STRING_length(name->d.dNSName)));
  }
  return hosts;
}

using Addresses = Owned<addrinfo, freeaddrinfo>;

Addresses look_up(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_flags = flags;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return nullptr;
  return Addresses(found);
}

std::string text_of(const addrinfo& address, int flags) {
  char text[NI_MAXHOST] = {};
  const int status = getnameinfo(address.ai_addr, address.ai_addrlen, text, sizeof text, nullptr, 0, flags);
  return status == 0 ? text : "";
}

/// By the name that the address has, and by the addresses that the names have. Both as etcd does.
bool is_at(const std::string& host, const std::vector<std::string>& names) {
  const Addresses address = look_up(host, AI_NUMERICHOST);
  if (address == nullptr) return false;
  const std::string own = text_of(*address, NI_NAMEREQD);
  const std::string number = text_of(*address, NI_NUMERICHOST);
  return std::any_of(names.begin(), names.end(), [&](const std::string& name) {
    if (name.starts_with("*.")) return own.ends_with(name.substr(1));
    if (own == name) return true;
    const Addresses found = look_up(name, 0);
    for (const addrinfo* next = found.get(); next != nullptr; next = next->ai_next) {
      if (text_of(*next, NI_NUMERICHOST) == number) return true;
    }
    return false;
  });
}

/// "127.0.0.1" of "127.0.0.1:2380", and "::1" of "[::1]:2380".
std::string host_of(std::string_view address) {
  address = address.substr(0, address.rfind(':'));
  if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
  return std::string(address);
}

}  // namespace

std::string verified_common_name(ssl_st* ssl) {
  X509* certificate = SSL_get0_peer_certificate(ssl);
  return certificate != nullptr && SSL_get_verify_result(ssl) == X509_V_OK ? common_name(*certificate) : "";
}

std::string describe_refusal(long verdict) {
  switch (verdict) {
    case X509_V_ERR_CERT_REJECTED:
      return "client certificate authentication failed";
    case X509_V_ERR_CERT_REVOKED:
      return "transport: certificate revoked";
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "x509: certificate has expired or is not yet valid";
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "x509: certificate is valid for other hosts, not for the one in the URL";
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return "x509: certificate signed by unknown authority";
    case X509_V_ERR_INVALID_PURPOSE:
      return "x509: certificate specifies an incompatible key usage";
    default:
      return std::string("x509: ") + X509_verify_cert_error_string(verdict);
  }
}

void SslDeleter::operator()(ssl_st* ssl) const { SSL_free(ssl); }

TlsContext::~TlsContext() {
  SSL_CTX_free(server_);
  SSL_CTX_free(client_);
}

Result<TlsContext::Files, std::string> TlsContext::read(const TlsSettings& settings) {
  Files files;
  for (const auto& status :
       {read_file(settings.certificate_file, files.certificate), read_file(settings.key_file, files.key),
        read_file(settings.client_certificate_file, files.client_certificate),
        read_file(settings.client_key_file, files.client_key), read_file(settings.authorities_file, files.authorities),
        read_file(settings.revocations_file, files.revocations)}) {
    if (!status) return status.error();
  }
  if (!settings.generated.empty()) files.certificate = files.key = settings.generated;
  return files;
}

Result<std::shared_ptr<const TlsContext>, std::string> TlsContext::make(const TlsSettings& settings,
                                                                        const Files& files) {
  const std::shared_ptr<TlsContext> made(new TlsContext(settings));
  made->client_ = new_context(TLS_client_method());
  std::vector<SSL_CTX*> contexts = {made->client_};
  if (settings.has_certificate()) contexts.push_back(made->server_ = new_context(TLS_server_method()));
  for (SSL_CTX* context : contexts) {
    SSL_CTX_set_min_proto_version(context, version_of(settings.version_min));
    SSL_CTX_set_max_proto_version(context, version_of(settings.version_max));
    if (const auto status = use_ciphers(*context, settings.cipher_suites); !status) return status.error();
    if (const auto status = use_authorities(*context, settings, files.authorities); !status) return status.error();
    const bool has_other = context == made->client_ && !settings.client_certificate_file.empty();
    if (!settings.has_certificate() && !has_other) continue;
    const auto status =
        has_other
            ? use_certificate(*context, files.client_certificate, settings.client_certificate_file, files.client_key,
                              settings.client_key_file)
            : use_certificate(*context, files.certificate, settings.certificate_file, files.key, settings.key_file);
    if (!status) return status.error();
  }
  for (SSL_CTX* context : contexts) SSL_CTX_set_app_data(context, made.get());
  SSL_CTX_set_verify(made->client_, settings.trusts_any_server ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, on_verified);
  if (made->server_ != nullptr) {
    SSL_CTX_set_alpn_select_cb(made->server_, choose_protocol, nullptr);
    if (settings.demands_certificate) {
      SSL_CTX_set_verify(made->server_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, on_verified);
    }
  }
  if (!settings.revocations_file.empty()) {
    const auto status = read_revocations(files.revocations, settings.revocations_file, made->revoked_);
    if (!status) return status.error();
  }
  return std::shared_ptr<const TlsContext>(made);
}

SslPointer TlsContext::accept() const {
  ASSERT(server_ != nullptr);
  SslPointer ssl = begin(server_);
  SSL_set_accept_state(ssl.get());
  return ssl;
}

SslPointer TlsContext::connect(const std::string& called) const {
  const std::string& host = settings_.server_name.empty() ? called : settings_.server_name;
  SslPointer ssl = begin(client_);
  SSL_set_connect_state(ssl.get());
  constexpr unsigned char http2[] = {2, 'h', '2'};
  if (settings_.offers_http2) ASSERT(SSL_set_alpn_protos(ssl.get(), http2, sizeof http2) == 0);
  X509_VERIFY_PARAM* rules = SSL_get0_param(ssl.get());
  X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  if (X509_VERIFY_PARAM_set1_ip_asc(rules, host.c_str()) == 1) return ssl;
  ERR_clear_error();
  ASSERT(X509_VERIFY_PARAM_set1_host(rules, host.data(), host.size()) == 1);
  SSL_set_tlsext_host_name(ssl.get(), host.c_str());
  return ssl;
}

int TlsContext::on_verified(int is_valid, x509_store_ctx_st* check) {
  if (is_valid != 1) return is_valid;
  const void* ssl = X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
  const auto& self =
      *static_cast<const TlsContext*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(static_cast<const SSL*>(ssl))));
  X509& certificate = *X509_STORE_CTX_get_current_cert(check);
  if (self.revoked_.contains(serial_number(certificate))) {
    X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REVOKED);
    return 0;
  }
  if (X509_STORE_CTX_get_error_depth(check) > 0) return 1;
  const std::vector<std::string>& names = self.settings_.common_names;
  const std::vector<std::string>& hosts = self.settings_.hosts;
  const bool has_name = names.empty() || std::find(names.begin(), names.end(), common_name(certificate)) != names.end();
  const bool has_host = hosts.empty() || std::any_of(hosts.begin(), hosts.end(), [&](const std::string& host) {
                          return is_named(certificate, host);
                        });
  if (has_name && has_host) return 1;
  X509_STORE_CTX_set_error(check, X509_V_ERR_CERT_REJECTED);
  return 0;
}

std::optional<std::string> TlsContext::judge_again(ssl_st* ssl) const {
  const Certificate certificate(SSL_get1_peer_certificate(ssl));
  const bool is_accepted = SSL_is_server(ssl) == 1;
  SSL_CTX* context = is_accepted ? server_ : client_;
  if (certificate == nullptr || context == nullptr || SSL_CTX_get_verify_mode(context) == SSL_VERIFY_NONE) {
    return std::nullopt;
  }
  const Owned<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  const SslPointer rules(SSL_new(context));
  ASSERT(check != nullptr && rules != nullptr);
  ASSERT(X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context), certificate.get(),
                             SSL_get_peer_cert_chain(ssl)) == 1);
  X509_STORE_CTX_set_default(check.get(), is_accepted ? "ssl_client" : "ssl_server");
  X509_STORE_CTX_set_ex_data(check.get(), SSL_get_ex_data_X509_STORE_CTX_idx(), rules.get());
  X509_STORE_CTX_set_verify_cb(check.get(), on_verified);
  if (X509_verify_cert(check.get()) == 1) return std::nullopt;
  return describe_refusal(X509_STORE_CTX_get_error(check.get()));
}

std::optional<std::string> TlsContext::judge_address(ssl_st* ssl, std::string_view address) const {
  const Certificate certificate(SSL_get1_peer_certificate(ssl));
  if (certificate == nullptr || !settings_.checks_address || address == unix_socket_address) return std::nullopt;
  const Hosts hosts = hosts_of(*certificate);
  const std::string host = host_of(address);
  if (hosts.names.empty() && hosts.addresses.empty()) return std::nullopt;
  if (!hosts.addresses.empty() && is_named(*certificate, host)) return std::nullopt;
  if (hosts.names.empty()) return "x509: certificate is valid for " + hosts.addresses + ", not " + host;
  if (is_at(host, hosts.names)) return std::nullopt;
  std::string names;
  for (const std::string& name : hosts.names) names += (names.empty() ? "\"" : " \"") + name + "\"";
  return "tls: \"" + host + "\" does not match any of DNSNames [" + names + "]";
}

Result<std::unique_ptr<TlsContexts>, std::string> TlsContexts::open(const TlsSettings& settings) {
  std::unique_ptr<TlsContexts> contexts(new TlsContexts(settings));
  auto files = TlsContext::read(settings);
  if (!files) return files.error();
  auto context = TlsContext::make(settings, files.value());
  if (!context) return context.error();
  contexts->files_ = std::move(files).value();
  contexts->context_ = std::move(context).value();
  return contexts;
}

std::shared_ptr<const TlsContext> TlsContexts::current() {
  const std::lock_guard lock(mutex_);
  auto files = TlsContext::read(settings_);
  std::string warning;
  if (!files) {
    warning = files.error();
  } else if (files.value() != files_) {
    auto context = TlsContext::make(settings_, files.value());
    if (context) {
      context_ = std::move(context).value();
      files_ = std::move(files).value();
    } else {
      warning = context.error();
    }
  }
  if (!warning.empty() && warning != last_warning_) warnings_.push_back(warning);
  last_warning_ = warning;
  return context_;
}

std::vector<std::string> TlsContexts::take_warnings() {
  const std::lock_guard lock(mutex_);
  return std::exchange(warnings_, {});
}

}  // namespace metastore::net
