// The sender of a request, as the core sees it. It holds no secret: a token is represented by its SHA-256.
#ifndef METASTORE_CORE_AUTH_CALLER_H_
#define METASTORE_CORE_AUTH_CALLER_H_

#include <cstdint>
#include <limits>
#include <string>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/base/time.h"

namespace metastore::auth {

/// The auth revision of a proof that does not get old, such as a certificate.
inline constexpr std::uint64_t ageless = std::numeric_limits<std::uint64_t>::max();

struct Caller {
  enum class Kind : std::uint8_t {
    anonymous,
    member,  ///< A member on its own behalf. No request of a client has this kind.
    user,    ///< Proven by a certificate, a JWT or a known simple token.
    token,   ///< A simple token that has not been looked up yet.
    bad_token,
  };
  Kind kind = Kind::anonymous;
  Bytes name = {};  ///< The user's name, or the token's digest.
  /// A user: the auth revision at which it was proven. A token: the index of the entry that issued it.
  std::uint64_t proven_at = 0;
  Instant expires_at = Instant::never();
  Bytes address = {};  ///< Of the client's connection, for people: "127.0.0.1:52812". Empty if it is not known.
  std::uint64_t connection = 0;  ///< Its number. Long answers are fair between connections.

  static Caller member() { return {.kind = Kind::member}; }
  static Caller user(BytesView name, std::uint64_t revision = ageless) {
    return {Kind::user, Bytes::copy_of(name), revision};
  }
  /// Whether its proof rests on a password, and not on a certificate.
  bool has_logged_in() const { return kind == Kind::token || (kind == Kind::user && proven_at != ageless); }
  /// Whether both have the same proof, from whichever address.
  bool operator==(const Caller& other) const {
    return kind == other.kind && name == other.name && proven_at == other.proven_at && expires_at == other.expires_at;
  }
  // No decision depends on address. The recorder saves it apart.
  METASTORE_FIELDS(kind, name, proven_at, expires_at, connection);
};

}  // namespace metastore::auth

#endif  // METASTORE_CORE_AUTH_CALLER_H_
