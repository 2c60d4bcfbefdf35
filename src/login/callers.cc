#include "login/callers.h"

#include <algorithm>
#include <utility>

#include "core/auth/accounts.h"
#include "core/base/base64.h"
#include "core/base/integer.h"

namespace metastore::login {
namespace {

using Kind = auth::Caller::Kind;

/// A name that is too long for a user stays so, and does not make log entries large.
auth::Caller named(BytesView user, std::uint64_t revision) {
  if (user.empty()) return {};
  return auth::Caller::user(user.substr(0, auth::name_bytes_max + 1), revision);
}

}  // namespace

std::string token_digest(const port::Hashes& hashes, BytesView secret) { return encode_base64(hashes.sha256(secret)); }

auth::Caller Callers::of(const port::Credentials& credentials) {
  auth::Caller caller = proven_by(credentials);
  caller.address = credentials.address;
  caller.connection = credentials.connection;
  return caller;
}

auth::Caller Callers::proven_by(const port::Credentials& credentials) {
  if (credentials.is_member) return auth::Caller::member();
  if (credentials.auth_revision != 0) return named(credentials.user, credentials.auth_revision);
  if (credentials.token.empty())
    return trusts_common_names_ ? named(credentials.common_name, auth::ageless) : auth::Caller();
  return signer_ != nullptr ? of_signed_token(credentials.token) : of_simple_token(credentials.token);
}

auth::Caller Callers::of_simple_token(BytesView token) const {
  const std::size_t dot = token.find('.');
  if (dot == BytesView::npos) return {Kind::bad_token};
  const auto index = to_integer<std::uint64_t>(token.substr(dot + 1));
  if (!index) return {Kind::bad_token};
  return {Kind::token, Bytes::copy_of(token_digest(hashes_, token.substr(0, dot))), *index};
}

auth::Caller Callers::of_signed_token(BytesView token) {
  const std::string digest = hashes_.sha256(token);
  auto found = verified_.find(digest);
  if (found == verified_.end()) {
    std::optional<port::Claims> claims = signer_->verify(token);
    if (!claims.has_value()) return {Kind::bad_token};
    if (verified_.size() >= tokens_max_) verified_.clear();
    found = verified_.emplace(digest, *std::move(claims)).first;
  }
  const port::Claims& claims = found->second;
  const std::int64_t now = loop_.wall_now().unix_nanoseconds / 1'000'000'000;
  if (now < claims.not_before || now >= claims.expires) return {Kind::bad_token};
  auth::Caller caller = named(claims.user, claims.auth_revision);
  // A stream outlives its token. Thirty years are as good as no end, and do not overflow.
  caller.expires_at = loop_.now() + Duration::seconds(std::min<std::int64_t>(claims.expires - now, 1'000'000'000));
  return caller;
}

}  // namespace metastore::login
