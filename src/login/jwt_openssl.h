// JSON Web Tokens (RFC 7519) with etcd's claims, signed by the methods of RFC 7518 and by EdDSA. The configuration
// decides the method; a token that names another one is refused. No JSON is parsed before the signature is checked.
#ifndef METASTORE_LOGIN_JWT_OPENSSL_H_
#define METASTORE_LOGIN_JWT_OPENSSL_H_

#include <memory>
#include <string>

#include "core/base/result.h"
#include "core/host/port/crypto.h"

namespace metastore::login {

/// `method` is a name such as "RS256". Keys are PEM, except the secret of HS256, HS384 and HS512. One key may be empty.
/// Errors: a sentence that says what is wrong with them.
Result<std::unique_ptr<port::TokenSigner>, std::string> make_jwt_signer(const std::string& method,
                                                                        const std::string& public_key,
                                                                        const std::string& private_key);
/// The same with the paths of the keys.
Result<std::unique_ptr<port::TokenSigner>, std::string> open_jwt_signer(const std::string& method,
                                                                        const std::string& public_path,
                                                                        const std::string& private_path);

}  // namespace metastore::login

#endif  // METASTORE_LOGIN_JWT_OPENSSL_H_
