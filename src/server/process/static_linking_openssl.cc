// Adapts the server to its host if it is linked statically, as in a release. Such a program cannot use the host's
// plugins for glibc and OpenSSL, because they are built for other versions. Nothing else may depend on this file.
#include <nss.h>
#include <openssl/crypto.h>
#include <sys/auxv.h>
#include <unistd.h>

#include <cstdlib>
#include <initializer_list>

#include "core/base/assert.h"

namespace {

/// OpenSSL knows only where the system that built it keeps its authorities. Go, and so etcd, looks for these files.
void find_system_authorities() {
  for (const char* path : {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                           "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"}) {
    // A variable that is set keeps its value, so the user's file or the first one counts.
    if (::access(path, R_OK) == 0) ASSERT(::setenv("SSL_CERT_FILE", path, 0) == 0);
  }
  ASSERT(::setenv("SSL_CERT_DIR", "/etc/ssl/certs:/etc/pki/tls/certs", 0) == 0);
}

[[gnu::constructor]] void adapt_static_program() {
  const bool has_dynamic_loader = ::getauxval(AT_BASE) != 0;
  if (has_dynamic_loader) return;
  // These two sources are part of glibc. /etc/nsswitch.conf and openssl.cnf may name plugins.
  ASSERT(::__nss_configure_lookup("hosts", "files dns") == 0);
  ASSERT(::__nss_configure_lookup("passwd", "files") == 0);
  ASSERT(::OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr) == 1);
  find_system_authorities();
}

}  // namespace
