// One handshake on standard input, a socket, with MetaStore's rules. Prints "accepted USER" or "refused REASON".
// Usage: judge CERTIFICATE_AND_KEY AUTHORITIES REVOCATIONS COMMON_NAME ALLOWED_HOST SERVER
// Empty arguments are not set. With SERVER it connects to that host, else it accepts.
#include <openssl/ssl.h>

#include <cstdio>
#include <string>
#include <vector>

#include "net/tls/tls_context_openssl.h"

namespace metastore::net {
namespace {

std::string verdict(const std::vector<std::string>& words) {
  TlsSettings settings{.certificate_file = words[0],
                       .key_file = words[0],
                       .authorities_file = words[1],
                       .revocations_file = words[2],
                       .demands_certificate = true};
  if (!words[3].empty()) settings.common_names = {words[3]};
  if (!words[4].empty()) settings.hosts = {words[4]};
  const auto contexts = TlsContexts::open(settings);
  if (!contexts) return "refused " + contexts.error();
  const auto context = contexts.value()->current();
  const SslPointer ssl = words[5].empty() ? context->accept() : context->connect(words[5]);
  SSL_set_fd(ssl.get(), 0);
  if (SSL_do_handshake(ssl.get()) != 1) return "refused " + certificate_refusal(ssl.get());
  // Open connections are judged again when the files change.
  if (const auto refusal = context->judge_again(presented_chain(ssl.get()))) return "inconsistent " + *refusal;
  return "accepted " + verified_common_name(ssl.get());
}

}  // namespace
}  // namespace metastore::net

int main(int argc, char** argv) {
  if (argc != 7) return 2;
  const std::string verdict = metastore::net::verdict({argv + 1, argv + argc});
  return std::fwrite(verdict.data(), 1, verdict.size(), stdout) == verdict.size() ? 0 : 1;
}
