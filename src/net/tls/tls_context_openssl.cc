#include "net/tls/tls_context_openssl.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "core/base/assert.h"
#include "core/base/urls.h"
#include "net/tls/certificate_check_openssl.h"
#include "net/tls/certificate_form_openssl.h"
#include "net/tls/certificate_names_openssl.h"
#include "net/tls/tls_input_openssl.h"
#include "net/tls/tls_output_openssl.h"

namespace metastore::net {
namespace {

/// Go's default for TLS 1.2. All have forward secrecy.
constexpr const char* default_ciphers = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES+SHA1";
/// In Go's order. OpenSSL would prefer AES-256, which has 14 rounds instead of 10.
constexpr const char* tls13_ciphers = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
/// ALPN's identifiers, each behind its length. HTTP/2 comes first, because some gRPC clients offer both.
constexpr std::string_view protocols = "\x02h2\x08http/1.1";

/// OpenSSL's words for the newest error, which it forgets.
std::string last_error() {
  const unsigned long code = ERR_peek_last_error();
  ERR_clear_error();
  const char* reason = code == 0 ? nullptr : ERR_reason_error_string(code);
  return reason == nullptr ? "it cannot be read" : reason;
}

Status<std::string> use_certificate(SSL_CTX& context, const std::string& pem, const std::string& path,
                                    const std::string& key_pem, const std::string& key_path) {
  const std::vector<Certificate> chain = TRY(certificates_in(pem, path));
  if (SSL_CTX_use_certificate(&context, chain.front().get()) != 1) return path + ": " + last_error();
  for (std::size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(&context, chain[i].get()) != 1) return path + ": " + last_error();
  }
  const Key key = private_key_in(key_pem);
  if (key == nullptr) return key_path + " has no private key in PEM format without a password: " + last_error();
  // OpenSSL keeps a pair for each type of key, so it would take a key of another type without a word.
  if (X509_check_private_key(chain.front().get(), key.get()) != 1 || SSL_CTX_use_PrivateKey(&context, key.get()) != 1) {
    ERR_clear_error();
    return key_path + " is not the key of " + path;
  }
  // Intermediate certificates from the file of authorities are sent too, if there are any. The root is not: its serial
  // number may equal that of a revoked certificate.
  SSL_CTX_set_mode(&context, SSL_MODE_NO_AUTO_CHAIN);
  if (chain.size() == 1) SSL_CTX_build_cert_chain(&context, SSL_BUILD_CHAIN_FLAG_NO_ROOT);
  ERR_clear_error();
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
  const auto authorities = TRY(certificates_in(pem, settings.authorities_file));
  for (const Certificate& authority : authorities) {
    if (const Flaw flaw = flaw_in_form(*authority)) {
      return settings.authorities_file + ": x509: " + std::string(*flaw) + " (" + describe(*authority) + ")";
    }
    const bool is_added =
        X509_STORE_add_cert(store, authority.get()) == 1 && SSL_CTX_add_client_CA(&context, authority.get()) == 1;
    if (!is_added) return settings.authorities_file + ": " + last_error();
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
  if (names.empty()) known = default_ciphers;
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
  ASSERT(SSL_CTX_set_ciphersuites(context, tls13_ciphers) == 1);
  // A resumed session would not check certificates again.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION | SSL_OP_CIPHER_SERVER_PREFERENCE);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  return context;
}

/// What a connection carries to the check of the certificate, and back.
struct Call {
  std::string host;  ///< Empty if the connection was accepted.
  std::uint64_t generation;
  std::string refusal;
};

Call& call_of(const SSL* ssl) { return *static_cast<Call*>(SSL_get_app_data(ssl)); }

SslPointer begin(SSL_CTX* context, const std::string& host, std::uint64_t generation) {
  SslPointer ssl(SSL_new(context));
  ASSERT(ssl != nullptr);
  SSL_set_app_data(ssl.get(), (new Call{host, generation}));
  SSL_set_bio(ssl.get(), TlsInput::new_bio(), new_output());
  return ssl;
}

/// `others` may begin with `own`.
std::vector<X509*> all_presented(X509* own, const STACK_OF(X509) * others) {
  std::vector<X509*> all = {own};
  for (int i = 0; i < sk_X509_num(others); ++i) {
    if (sk_X509_value(others, i) != own) all.push_back(sk_X509_value(others, i));
  }
  return all;
}

/// "127.0.0.1" of "127.0.0.1:2380", and "fe80::1" of "[fe80::1%eth0]:2380". A certificate names no zone.
std::string host_of(std::string_view address) {
  address = address.substr(0, address.rfind(':'));
  if (address.starts_with('[') && address.ends_with(']')) address = address.substr(1, address.size() - 2);
  return std::string(address.substr(0, address.find('%')));
}

WallTime first_expiry(const std::vector<Certificate>& certificates) {
  constexpr std::int64_t second = 1'000'000'000;
  // A certificate may be valid until the year 9999, and a WallTime ends in 2262.
  std::int64_t seconds = INT64_MAX / second;
  for (const Certificate& certificate : certificates) {
    std::tm time{};
    const bool is_read = ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &time) == 1;
    seconds = std::clamp<std::int64_t>(is_read ? timegm(&time) : 0, 0, seconds);
  }
  return {seconds * second};
}

}  // namespace

std::uint64_t generation_of(const ssl_st* ssl) { return call_of(ssl).generation; }

PresentedChain presented_chain(const ssl_st* ssl) {
  PresentedChain chain{{}, SSL_is_server(ssl) == 1};
  X509* own = SSL_get0_peer_certificate(ssl);
  if (own == nullptr) return chain;
  for (X509* certificate : all_presented(own, SSL_get_peer_cert_chain(ssl))) {
    ASSERT(X509_up_ref(certificate) == 1);
    chain.certificates.emplace_back(certificate);
  }
  return chain;
}

std::string verified_common_name(ssl_st* ssl) {
  X509* certificate = SSL_get0_peer_certificate(ssl);
  return certificate != nullptr && SSL_get_verify_result(ssl) == X509_V_OK ? common_name(*certificate) : "";
}

const std::string& certificate_refusal(const ssl_st* ssl) { return call_of(ssl).refusal; }

void SslDeleter::operator()(ssl_st* ssl) const {
  delete &call_of(ssl);
  SSL_free(ssl);
}

TlsContext::~TlsContext() {
  SSL_CTX_free(server_);
  SSL_CTX_free(client_);
}

Result<TlsContext::Files, std::string> TlsContext::read(const TlsSettings& settings) {
  Files files;
  for (const auto& status :
       {read_pem_file(settings.certificate_file, files.certificate), read_pem_file(settings.key_file, files.key),
        read_pem_file(settings.client_certificate_file, files.client_certificate),
        read_pem_file(settings.client_key_file, files.client_key),
        read_pem_file(settings.authorities_file, files.authorities),
        read_pem_file(settings.revocations_file, files.revocations)}) {
    TRY(status);
  }
  if (!settings.generated.empty()) files.certificate = files.key = settings.generated;
  return files;
}

Result<std::shared_ptr<const TlsContext>, std::string> TlsContext::make(const TlsSettings& settings, const Files& files,
                                                                        std::uint64_t generation) {
  const std::shared_ptr<TlsContext> made(new TlsContext(settings));
  made->client_ = new_context(TLS_client_method());
  std::vector<SSL_CTX*> contexts = {made->client_};
  if (settings.has_certificate()) contexts.push_back(made->server_ = new_context(TLS_server_method()));
  for (SSL_CTX* context : contexts) {
    SSL_CTX_set_min_proto_version(context, version_of(settings.version_min));
    SSL_CTX_set_max_proto_version(context, version_of(settings.version_max));
    TRY(use_ciphers(*context, settings.cipher_suites));
    TRY(use_authorities(*context, settings, files.authorities));
    const bool has_other = context == made->client_ && !settings.client_certificate_file.empty();
    if (!settings.has_certificate() && !has_other) continue;
    const auto status =
        has_other
            ? use_certificate(*context, files.client_certificate, settings.client_certificate_file, files.client_key,
                              settings.client_key_file)
            : use_certificate(*context, files.certificate, settings.certificate_file, files.key, settings.key_file);
    TRY(status);
  }
  for (SSL_CTX* context : contexts) SSL_CTX_set_cert_verify_callback(context, on_certificates, made.get());
  SSL_CTX_set_verify(made->client_, settings.trusts_any_server ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
  if (made->server_ != nullptr) {
    if (settings.serves_http2) SSL_CTX_set_alpn_select_cb(made->server_, choose_protocol, nullptr);
    if (settings.demands_certificate) {
      SSL_CTX_set_verify(made->server_, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
    }
  }
  if (!settings.revocations_file.empty()) {
    made->revocations_ = TRY(Revocations::read(files.revocations, settings.revocations_file));
  }
  made->generation_ = generation;
  for (const auto& [kind, pem] :
       {std::pair("server", &files.certificate), std::pair("client", &files.client_certificate),
        std::pair("ca", &files.authorities)}) {
    if (pem->empty()) continue;
    const auto certificates = TRY(certificates_in(*pem, kind));
    made->expiries_.push_back({kind, first_expiry(certificates)});
  }
  return std::shared_ptr<const TlsContext>(made);
}

SslPointer TlsContext::accept() const {
  ASSERT(server_ != nullptr);
  SslPointer ssl = begin(server_, "", generation_);
  SSL_set_accept_state(ssl.get());
  return ssl;
}

SslPointer TlsContext::connect(const std::string& called) const {
  const std::string& host = settings_.server_name.empty() ? called : settings_.server_name;
  SslPointer ssl = begin(client_, host, generation_);
  SSL_set_connect_state(ssl.get());
  constexpr unsigned char http2[] = {2, 'h', '2'};
  if (settings_.offers_http2) ASSERT(SSL_set_alpn_protos(ssl.get(), http2, sizeof http2) == 0);
  const std::string without_dot = host.substr(0, host.find_last_not_of('.') + 1);
  if (!is_ip_address(host)) SSL_set_tlsext_host_name(ssl.get(), without_dot.c_str());
  return ssl;
}

int TlsContext::on_certificates(x509_store_ctx_st* check, void* context) {
  const auto& self = *static_cast<const TlsContext*>(context);
  const auto* ssl = static_cast<const SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto refusal =
      judge_certificates(all_presented(X509_STORE_CTX_get0_cert(check), X509_STORE_CTX_get0_untrusted(check)),
                         {*X509_STORE_CTX_get0_store(check), self.revocations_, self.settings_, SSL_is_server(ssl) == 1,
                          call_of(ssl).host});
  if (!refusal) return 1;
  call_of(ssl).refusal = refusal->reason;
  X509_STORE_CTX_set_error(check, refusal->verdict);
  return 0;
}

std::optional<std::string> TlsContext::judge_again(const PresentedChain& chain) const {
  const SSL_CTX* context = chain.is_from_caller ? server_ : client_;
  if (chain.certificates.empty() || context == nullptr || SSL_CTX_get_verify_mode(context) == SSL_VERIFY_NONE) {
    return std::nullopt;
  }
  std::vector<X509*> presented(chain.certificates.size());
  std::ranges::transform(chain.certificates, presented.begin(), [](const Certificate& one) { return one.get(); });
  CertificateRules rules{*SSL_CTX_get_cert_store(context), revocations_, settings_, chain.is_from_caller};
  rules.checks_dates = false;
  const auto refusal = judge_certificates(presented, rules);
  return refusal ? std::optional(refusal->reason) : std::nullopt;
}

AddressVerdict TlsContext::judge_address(ssl_st* ssl, std::string_view address) const {
  const X509* certificate = SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr || !settings_.checks_address || address == unix_socket_address) return {};
  const auto reason = judge_caller_address(*certificate, host_of(address));
  if (!reason) return {};
  AddressVerdict verdict{*reason + " (" + describe(*certificate) + ")"};
  const std::vector<std::string> names = dns_names(*certificate);
  if (names.empty()) return verdict;
  verdict.check = address_checks_.begin(host_of(address), names);
  if (verdict.check == nullptr) verdict.refusal = "tls: no thread is free to look up the caller's names";
  return verdict;
}

Result<std::unique_ptr<TlsContexts>, std::string> TlsContexts::open(const TlsSettings& settings) {
  std::unique_ptr<TlsContexts> contexts(new TlsContexts(settings));
  auto files = TRY(TlsContext::read(settings));
  auto context = TRY(TlsContext::make(settings, files));
  contexts->files_ = std::move(files);
  contexts->context_ = std::move(context);
  return contexts;
}

std::shared_ptr<const TlsContext> TlsContexts::current() {
  const std::lock_guard lock(mutex_);
  auto files = TlsContext::read(settings_);
  std::string warning;
  if (!files) {
    warning = files.error();
  } else if (files.value() != files_) {
    auto context = TlsContext::make(settings_, files.value(), context_->generation() + 1);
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
