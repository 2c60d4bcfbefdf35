// Fuzzes signed tokens and their keys. The input is tried as a key, as a token, and as the claims of a token with a
// valid signature, because claims are read only after the signature is checked.
#include <openssl/hmac.h>

#include <cstdint>
#include <string>

#include "core/base/base64.h"
#include "login/jwt_openssl.h"
#include "net/tls/self_signed_openssl.h"
#include "tests/fuzz/property.h"

using metastore::encode_base64_url;
using metastore::login::make_jwt_signer;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const auto by_secret = make_jwt_signer("HS256", "", "secret").value();
  static const auto by_curve = make_jwt_signer("ES256", "", metastore::net::make_self_signed({"localhost"}, 1)).value();
  const std::string input(metastore::fuzz::view(data, size));
  if (input.starts_with('-')) {
    const auto signer = make_jwt_signer("ES256", input, input.ends_with('!') ? input : "");
    PROPERTY(signer ? !signer.value()->verify("a.b.c") : !signer.error().empty());
  }
  PROPERTY(!by_secret->verify(input) && !by_curve->verify(input));

  const std::string text = encode_base64_url(R"({"alg":"HS256"})") + "." + encode_base64_url(input);
  std::uint8_t signature[32];
  HMAC(EVP_sha256(), "secret", 6, reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), signature, nullptr);
  const auto claims =
      by_secret->verify(text + "." + encode_base64_url(metastore::fuzz::view(signature, sizeof signature)));
  if (!claims) return 0;
  const auto again = by_curve->verify(*by_curve->sign(*claims));
  PROPERTY(again && again->user == claims->user && again->auth_revision == claims->auth_revision);
  return 0;
}
