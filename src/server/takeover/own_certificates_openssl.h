// Looks at a member's own certificates and authorities before it takes etcd's place. etcd accepts keys that are too
// weak for MetaStore, and a start would not notice that: only the handshakes fail.
#ifndef METASTORE_SERVER_TAKEOVER_OWN_CERTIFICATES_OPENSSL_H_
#define METASTORE_SERVER_TAKEOVER_OWN_CERTIFICATES_OPENSSL_H_

#include <string>
#include <vector>

#include "core/base/result.h"
#include "net/tls/tls_settings.h"

namespace metastore::server {

/// Errors: a sentence that names the file. What may be harmless, or fails under etcd too, gets a note.
Status<std::string> check_own_certificates(const net::TlsSettings& settings, std::vector<std::string>& notes);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TAKEOVER_OWN_CERTIFICATES_OPENSSL_H_
