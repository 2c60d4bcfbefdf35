// What TLS needs for one purpose, the clients or the peers: this member's certificate, the authorities that it trusts,
// and the rules for the other side's certificate. A context never changes. When a file has new content, TlsContexts
// makes a new one. Both may be used by several threads.
#ifndef METASTORE_NET_TLS_TLS_CONTEXT_OPENSSL_H_
#define METASTORE_NET_TLS_TLS_CONTEXT_OPENSSL_H_

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/host/port/network.h"
#include "net/tls/address_check_posix.h"
#include "net/tls/pem_openssl.h"
#include "net/tls/revocations_openssl.h"
#include "net/tls/tls_settings.h"

struct ssl_st;
struct ssl_ctx_st;
struct x509_store_ctx_st;

namespace metastore::net {

struct SslDeleter {
  void operator()(ssl_st* ssl) const;
};
using SslPointer = std::unique_ptr<ssl_st, SslDeleter>;

/// Why the handshake has refused the other side's certificate. Empty if it has not.
const std::string& certificate_refusal(const ssl_st* ssl);

/// The common name in the other side's certificate. Empty unless the handshake has verified one.
std::string verified_common_name(ssl_st* ssl);

/// TlsContext::generation() of the context that has made it.
std::uint64_t generation_of(const ssl_st* ssl);

/// What the other side has presented. Unlike the connection, it may be used by any thread.
struct PresentedChain {
  std::vector<Certificate> certificates;
  bool is_from_caller = false;
};
PresentedChain presented_chain(const ssl_st* ssl);

struct AddressVerdict {
  std::string refusal;                             ///< Empty if the caller is accepted.
  std::shared_ptr<const AddressCheck> check = {};  ///< If there is one, its success lifts the refusal.
};

class TlsContext {
 public:
  /// The content of the files that the settings name.
  struct Files {
    std::string certificate;
    std::string key;
    std::string client_certificate;
    std::string client_key;
    std::string authorities;
    std::string revocations;
    bool operator==(const Files&) const = default;
  };
  /// Errors: a sentence that names the file.
  static Result<Files, std::string> read(const TlsSettings& settings);
  static Result<std::shared_ptr<const TlsContext>, std::string> make(const TlsSettings& settings, const Files& files,
                                                                     std::uint64_t generation = 0);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  /// Counts the changes of the files.
  std::uint64_t generation() const { return generation_; }
  const std::vector<port::CertificateExpiry>& expiries() const { return expiries_; }

  /// For a connection that was accepted. The context must outlive the handshake, as below.
  SslPointer accept() const;
  /// For a connection to `host`, which the other side's certificate must name.
  SslPointer connect(const std::string& host) const;

  /// Judges the certificate of an open connection, which another context has accepted. Returns why it is refused now.
  /// Its dates do not count: they limit when a certificate opens connections. May block.
  std::optional<std::string> judge_again(const PresentedChain& chain) const;
  /// Refuses a connection that was accepted from `address` ("127.0.0.1:2380") if its certificate names other hosts.
  AddressVerdict judge_address(ssl_st* ssl, std::string_view address) const;

 private:
  explicit TlsContext(const TlsSettings& settings) : settings_(settings) {}

  /// OpenSSL calls it in place of its own verification.
  static int on_certificates(x509_store_ctx_st* check, void* context);

  const TlsSettings settings_;
  ssl_ctx_st* server_ = nullptr;  ///< Null if there is no certificate: then nothing can be accepted.
  ssl_ctx_st* client_ = nullptr;
  Revocations revocations_;
  std::uint64_t generation_ = 0;
  std::vector<port::CertificateExpiry> expiries_;
  mutable AddressChecks address_checks_;
};

/// The newest context. Files are compared by content, because links to them may be replaced.
class TlsContexts {
 public:
  static Result<std::unique_ptr<TlsContexts>, std::string> open(const TlsSettings& settings);

  /// Reads the files again. May block.
  std::shared_ptr<const TlsContext> current();
  /// Why new content was not taken, once for each. The former context stays in force. May block.
  std::vector<std::string> take_warnings();

 private:
  explicit TlsContexts(const TlsSettings& settings) : settings_(settings) {}

  const TlsSettings settings_;
  std::mutex mutex_;
  // Under the mutex:
  std::shared_ptr<const TlsContext> context_;
  TlsContext::Files files_;
  std::string last_warning_;
  std::vector<std::string> warnings_;
};

}  // namespace metastore::net

#endif  // METASTORE_NET_TLS_TLS_CONTEXT_OPENSSL_H_
