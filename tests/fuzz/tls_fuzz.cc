// Fuzzes the files that the flags for TLS name: a byte that selects the file, then its content. The other files are
// valid.
#include <cstdint>
#include <string>

#include "net/tls/self_signed_openssl.h"
#include "net/tls/tls_context_openssl.h"
#include "tests/fuzz/property.h"

using metastore::net::TlsContext;
using metastore::net::TlsSettings;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const std::string pem = metastore::net::make_self_signed({"localhost"}, 1);
  if (size == 0) return 0;
  const std::string content(metastore::fuzz::view(data + 1, size - 1));
  TlsSettings settings;
  settings.certificate_file = "certificate";
  settings.key_file = "key";
  settings.authorities_file = "authorities";
  TlsContext::Files files = {.certificate = pem, .key = pem, .authorities = pem};
  std::string* const chosen[] = {&files.certificate, &files.key, &files.authorities, &files.revocations};
  const std::string names[] = {"certificate", "key", "authorities", "revocations"};
  const std::size_t at = data[0] % std::size(names);
  *chosen[at] = content;
  // There is no list that is always valid, so the setting is only there for its own content.
  if (chosen[at] == &files.revocations) settings.revocations_file = names[at];
  const auto context = TlsContext::make(settings, files);
  // The error names the file.
  if (!context) PROPERTY(context.error().contains(names[at]));
  return 0;
}
