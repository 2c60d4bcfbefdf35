// The flags about TLS as settings, with etcd's checks. Files are read later, where they are used.
#ifndef METASTORE_SERVER_FLAGS_TLS_FLAGS_H_
#define METASTORE_SERVER_FLAGS_TLS_FLAGS_H_

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/urls.h"
#include "net/tls/tls_settings.h"
#include "server/flags/flags.h"

namespace metastore::server {

struct TlsPlan {
  net::TlsSettings settings;
  bool makes_certificate = false;  ///< --auto-tls or --peer-auto-tls, and no certificate was given.
  bool operator==(const TlsPlan&) const = default;
};

/// Errors: a sentence that says what to change, as below.
Result<TlsPlan, std::string> client_tls_of(const Flags& flags);
Result<TlsPlan, std::string> peer_tls_of(const Flags& flags, const std::vector<Url>& urls);

/// Checks that there is a certificate if one of `urls` has https. `needed`: the sentence if there is none.
Status<std::string> check_certificate(const TlsPlan& plan, const std::vector<Url>& urls, const std::string& needed);

/// What is to be logged: suites of --cipher-suites that are left out.
std::vector<std::string> cipher_warnings(const Flags& flags);
/// What is to be logged: URLs that are not encrypted although certificates are given, and peers that prove nothing.
std::vector<std::string> tls_warnings(const Flags& flags, const std::vector<Url>& client_urls,
                                      const std::vector<Url>& peer_urls);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_FLAGS_TLS_FLAGS_H_
