// Turns the credentials of a call into its caller, which holds no secret. A token takes precedence over a certificate.
// A simple token is its secret, a dot, and the index of the entry that issued it, as in etcd.
#ifndef METASTORE_LOGIN_CALLERS_H_
#define METASTORE_LOGIN_CALLERS_H_

#include <map>
#include <string>

#include "core/auth/caller.h"
#include "core/host/port/credentials.h"
#include "core/host/port/crypto.h"
#include "core/host/port/loop.h"

namespace metastore::login {

/// How the core knows a simple token. It is text, because etcd's entries have a string in its place.
std::string token_digest(const port::Hashes& hashes, BytesView secret);

class Callers {
 public:
  /// `trusts_common_names`: the common name of a certificate is a user (--client-cert-auth).
  Callers(const port::Hashes& hashes, const port::TokenSigner* signer, const port::Loop& loop, bool trusts_common_names,
          std::uint64_t tokens_max)
      : hashes_(hashes),
        signer_(signer),
        loop_(loop),
        trusts_common_names_(trusts_common_names),
        tokens_max_(tokens_max) {}

  auth::Caller of(const port::Credentials& credentials);

 private:
  auth::Caller proven_by(const port::Credentials& credentials);
  auth::Caller of_simple_token(BytesView token) const;
  auth::Caller of_signed_token(BytesView token);

  const port::Hashes& hashes_;
  const port::TokenSigner* const signer_;
  const port::Loop& loop_;
  const bool trusts_common_names_;
  const std::uint64_t tokens_max_;
  /// By the token's digest, because checking a signature costs more than a put.
  std::map<std::string, port::Claims> verified_;
};

}  // namespace metastore::login

#endif  // METASTORE_LOGIN_CALLERS_H_
