#include "login/jwt_openssl.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "core/base/base64.h"
#include "core/base/saved_text.h"
#include "net/tls/pem_openssl.h"

namespace metastore::login {
namespace {

using net::bytes_of;
using net::Key;
using net::Owned;

enum class Family : std::uint8_t { hmac, rsa, rsa_pss, ecdsa, eddsa };

struct SignMethod {
  std::string_view name;
  Family family;
  const char* digest;
  const char* key_type = nullptr;
  int curve_bits = 0;
};

constexpr SignMethod sign_methods[] = {
    {"HS256", Family::hmac, "SHA256"},
    {"HS384", Family::hmac, "SHA384"},
    {"HS512", Family::hmac, "SHA512"},
    {"RS256", Family::rsa, "SHA256", "RSA"},
    {"RS384", Family::rsa, "SHA384", "RSA"},
    {"RS512", Family::rsa, "SHA512", "RSA"},
    {"PS256", Family::rsa_pss, "SHA256", "RSA"},
    {"PS384", Family::rsa_pss, "SHA384", "RSA"},
    {"PS512", Family::rsa_pss, "SHA512", "RSA"},
    {"ES256", Family::ecdsa, "SHA256", "EC", 256},
    {"ES384", Family::ecdsa, "SHA384", "EC", 384},
    {"ES512", Family::ecdsa, "SHA512", "EC", 521},
    {"EdDSA", Family::eddsa, nullptr, "ED25519"},
};

/// OpenSSL keeps errors in a list for each thread, where TLS would take them for its own.
struct ErrorScope {
  ~ErrorScope() { ERR_clear_error(); }
};

unsigned char* writable(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

/// A JWT has the two numbers of an ECDSA signature side by side, each `width` bytes long. OpenSSL has them in DER.
std::string from_der(const std::string& der, int width) {
  const unsigned char* in = bytes_of(der);
  const Owned<ECDSA_SIG, ECDSA_SIG_free> numbers(d2i_ECDSA_SIG(nullptr, &in, static_cast<long>(der.size())));
  ASSERT(numbers != nullptr);
  std::string pair(2 * static_cast<std::size_t>(width), '\0');
  ASSERT(BN_bn2binpad(ECDSA_SIG_get0_r(numbers.get()), writable(pair), width) == width);
  ASSERT(BN_bn2binpad(ECDSA_SIG_get0_s(numbers.get()), writable(pair) + width, width) == width);
  return pair;
}

std::string to_der(const std::string& pair, int width) {
  if (pair.size() != 2 * static_cast<std::size_t>(width)) return "";
  const Owned<ECDSA_SIG, ECDSA_SIG_free> numbers(ECDSA_SIG_new());
  ASSERT(ECDSA_SIG_set0(numbers.get(), BN_bin2bn(bytes_of(pair), width, nullptr),
                        BN_bin2bn(bytes_of(pair) + width, width, nullptr)) == 1);
  std::string der(static_cast<std::size_t>(i2d_ECDSA_SIG(numbers.get(), nullptr)), '\0');
  unsigned char* out = writable(der);
  ASSERT(i2d_ECDSA_SIG(numbers.get(), &out) > 0);
  return der;
}

/// An empty object if the part is anything but an object.
nlohmann::json object_in(BytesView part) {
  nlohmann::json parsed = nlohmann::json::parse(decode_base64(part).value_or(""), nullptr, false);
  return parsed.is_object() ? std::move(parsed) : nlohmann::json::object();
}

std::optional<port::Claims> claims_in(BytesView part) {
  nlohmann::json payload = object_in(part);
  const auto take = [&](const char* name, auto& out) {
    if (!payload[name].is_number()) return payload[name].is_null();
    out = static_cast<std::int64_t>(std::clamp(payload[name].get<double>(), 0.0, 9e18));
    return true;
  };
  if (!payload["username"].is_string() || !payload["revision"].is_number()) return std::nullopt;
  port::Claims claims{payload["username"].get<std::string>()};
  if (!take("revision", claims.auth_revision) || !take("exp", claims.expires) || !take("nbf", claims.not_before))
    return std::nullopt;
  return claims;
}

class JwtSigner final : public port::TokenSigner {
 public:
  JwtSigner(const SignMethod& method, Key key, bool is_private)
      : method_(method), key_(std::move(key)), is_private_(is_private) {}

  std::optional<std::string> sign(const port::Claims& claims) const override {
    const nlohmann::json header = {{"alg", method_.name}, {"typ", "JWT"}};
    const nlohmann::json payload = {
        {"username", claims.user}, {"revision", claims.auth_revision}, {"exp", claims.expires}};
    const std::string text = encode_base64_url(header.dump()) + "." + encode_base64_url(payload.dump());
    const std::optional<std::string> signature = is_private_ ? signature_of(text) : std::nullopt;
    if (!signature.has_value()) return std::nullopt;
    return text + "." + encode_base64_url(*signature);
  }

  std::optional<port::Claims> verify(BytesView token) const override {
    if (std::ranges::count(token, '.') != 2) return std::nullopt;
    const std::string text(token.substr(0, token.rfind('.')));
    const std::optional<std::string> signature = decode_base64(token.substr(text.size() + 1));
    if (!signature.has_value() || !is_signed(text, *signature)) return std::nullopt;
    const std::size_t dot = text.find('.');
    if (object_in(text.substr(0, dot))["alg"] != std::string(method_.name)) return std::nullopt;
    return claims_in(text.substr(dot + 1));
  }

 private:
  using Context = Owned<EVP_MD_CTX, EVP_MD_CTX_free>;

  int curve_bytes() const { return (method_.curve_bits + 7) / 8; }

  Context begin(decltype(EVP_DigestSignInit_ex) init, int pss_salt_bytes) const {
    Context context(EVP_MD_CTX_new());
    EVP_PKEY_CTX* options = nullptr;
    if (init(context.get(), &options, method_.digest, nullptr, nullptr, key_.get(), nullptr) != 1) return nullptr;
    if (method_.family != Family::rsa_pss) return context;
    if (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) <= 0 ||
        EVP_PKEY_CTX_set_rsa_pss_saltlen(options, pss_salt_bytes) <= 0)
      return nullptr;
    return context;
  }

  std::optional<std::string> signature_of(const std::string& text) const {
    const ErrorScope errors;
    const Context context = begin(EVP_DigestSignInit_ex, RSA_PSS_SALTLEN_DIGEST);
    auto size = static_cast<std::size_t>(std::max(EVP_PKEY_get_size(key_.get()), EVP_MAX_MD_SIZE));
    std::string signature(size, '\0');
    if (context == nullptr ||
        EVP_DigestSign(context.get(), writable(signature), &size, bytes_of(text), text.size()) != 1)
      return std::nullopt;
    signature.resize(size);
    return method_.family == Family::ecdsa ? from_der(signature, curve_bytes()) : signature;
  }

  bool is_signed(const std::string& text, std::string signature) const {
    if (method_.family == Family::hmac) {
      const std::optional<std::string> own = signature_of(text);
      return own.has_value() && own->size() == signature.size() &&
             CRYPTO_memcmp(own->data(), signature.data(), own->size()) == 0;
    }
    const ErrorScope errors;
    if (method_.family == Family::ecdsa) signature = to_der(signature, curve_bytes());
    const Context context = begin(EVP_DigestVerifyInit_ex, RSA_PSS_SALTLEN_AUTO);
    return context != nullptr &&
           EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text), text.size()) == 1;
  }

  const SignMethod& method_;
  const Key key_;
  const bool is_private_;
};

Result<Key, std::string> key_for(const SignMethod& method, const std::string& public_pem,
                                 const std::string& private_pem) {
  if (private_pem.empty() && (public_pem.empty() || method.family == Family::hmac))
    return std::string("auth: missing key data");
  if (method.family == Family::hmac)
    return Key(EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, nullptr, bytes_of(private_pem), private_pem.size()));
  const std::optional<std::string> public_text = decode_saved_text(public_pem);
  const std::optional<std::string> private_text = decode_saved_text(private_pem);
  if (!public_text || !private_text)
    return std::string(public_text ? "priv-key" : "pub-key") + " is not valid UTF-16; save it as UTF-8";
  Key public_key = net::public_key_in(*public_text);
  Key private_key = net::private_key_in(*private_text);
  if (!public_pem.empty() && public_key == nullptr)
    return std::string("pub-key has no public key or certificate in PEM format");
  if (!private_pem.empty() && private_key == nullptr)
    return std::string("priv-key has no private key in PEM format without a password");
  if (public_key != nullptr && private_key != nullptr && EVP_PKEY_eq(public_key.get(), private_key.get()) != 1) {
    return std::string("auth: public and private keys don't match");
  }
  Key key = std::move(private_key != nullptr ? private_key : public_key);
  if (EVP_PKEY_is_a(key.get(), method.key_type) != 1 ||
      (method.curve_bits != 0 && EVP_PKEY_get_bits(key.get()) != method.curve_bits)) {
    return "the key does not fit sign-method=" + std::string(method.name);
  }
  return key;
}

}  // namespace

Result<std::unique_ptr<port::TokenSigner>, std::string> make_jwt_signer(const std::string& method,
                                                                        const std::string& public_key,
                                                                        const std::string& private_key) {
  const ErrorScope errors;
  const SignMethod* found = std::ranges::find(sign_methods, method, &SignMethod::name);
  if (found == std::end(sign_methods)) {
    return std::string(
        "auth: invalid auth signature method; sign-method is EdDSA, or RS, PS, ES or HS with 256, 384 or 512");
  }
  Key key = TRY(key_for(*found, public_key, private_key));
  std::unique_ptr<port::TokenSigner> signer = std::make_unique<JwtSigner>(*found, std::move(key), !private_key.empty());
  if (!private_key.empty() && !signer->sign({}).has_value()) return "the key cannot sign by " + method;
  return signer;
}

Result<std::unique_ptr<port::TokenSigner>, std::string> open_jwt_signer(const std::string& method,
                                                                        const std::string& public_path,
                                                                        const std::string& private_path) {
  std::string public_key;
  std::string private_key;
  TRY(net::read_key_file(public_path, public_key));
  TRY(net::read_key_file(private_path, private_key));
  return make_jwt_signer(method, public_key, private_key);
}

}  // namespace metastore::login
