// The simple tokens that this member knows, by their digests. The log issues a token on all members, but each member
// forgets it by its own clock, at a restart, and when a snapshot changes the auth revision. So tokens are neither
// stored nor hashed, and no applied entry depends on them.
#ifndef METASTORE_CORE_AUTH_TOKENS_H_
#define METASTORE_CORE_AUTH_TOKENS_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/time.h"

namespace metastore::auth {

class Tokens {
 public:
  Tokens() = default;
  Tokens(Tokens&&) = default;
  Tokens& operator=(Tokens&&) = default;

  void issue(BytesView digest, BytesView user, Instant now);
  /// The token's user. Its time to live starts again.
  std::optional<Bytes> use(BytesView digest, Instant now);
  /// The same without a use. Empty for an unknown token, and for one that was last used before `since`.
  BytesView user_of(BytesView digest, Instant since = Instant::from_nanoseconds(INT64_MIN)) const;
  /// Forgets tokens that were last used before `since`, and the least recently used ones beyond `count_max`.
  void expire(Instant since, std::size_t count_max);
  void revoke(BytesView user);

 private:
  struct Token {
    std::string digest;
    Bytes user;
    Instant used_at;
    METASTORE_FIELDS(digest, user, used_at);
  };
  using Place = std::list<Token>::iterator;
  void add_to_indexes(Place token);
  void forget(Place token);
  void on_loaded();

  std::list<Token> by_use_;  ///< The least recently used one is first.
  // The keys of the indexes point into the tokens.
  std::map<BytesView, Place> by_digest_;
  std::set<std::pair<BytesView, BytesView>> by_user_;  ///< With the digest.
  // Rebuilt: by_digest_, by_user_.
  METASTORE_FIELDS(by_use_);
};

}  // namespace metastore::auth

#endif  // METASTORE_CORE_AUTH_TOKENS_H_
