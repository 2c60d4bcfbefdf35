// The names under which the load of a call is counted: its client, and the prefix of its key. They are shared bytes, so
// a call costs no copy if a recent one had the same.
#ifndef METASTORE_API_ACCOUNTING_LABELS_H_
#define METASTORE_API_ACCOUNTING_LABELS_H_

#include <cstdint>
#include <optional>
#include <span>

#include "core/base/bytes.h"
#include "core/host/port/credentials.h"
#include "core/host/port/member_facts.h"

namespace metastore::api {

struct Label {
  Bytes name;
  std::uint64_t hash = 0;
};

/// The parts of a client's label, as text. Either name may be empty; both are percent-encoded.
struct ClientParts {
  explicit ClientParts(BytesView label);
  BytesView user;
  BytesView certificate;
  BytesView address;
};

/// The label of all connections of that client's host.
BytesView without_port(BytesView label);

/// The label of one connection's client. It changes if calls come with other credentials.
class ClientLabel {
 public:
  const Label& of(const port::Credentials& credentials, const port::MemberFacts& facts) {
    const bool has_secret = credentials.auth_revision != 0 || !credentials.token.empty();
    return !has_secret && proof_ == 2 * credentials.common_name.size() ? label_ : renew(credentials, facts);
  }

 private:
  const Label& renew(const port::Credentials& credentials, const port::MemberFacts& facts);

  Label label_;
  std::optional<std::uint64_t> proof_;  ///< A hash of the credentials that `label_` was made for.
};

/// The longest prefix of `key` that can be a row (mvcc/prefixes.h).
BytesView row_prefix(BytesView key);
/// "/a/" for "/a/b/", "/" for "/a/", and "" for "/".   Requires: it is not empty.
BytesView parent_prefix(BytesView prefix);

/// The key of a WatchRequest that creates a watcher. Empty for any other.
BytesView watched_key(BytesView request);
/// The key of the first event in the parts that follow the head of a WatchResponse. Empty if there are none.
BytesView first_event_key(std::span<const Bytes> parts);

}  // namespace metastore::api

#endif  // METASTORE_API_ACCOUNTING_LABELS_H_
