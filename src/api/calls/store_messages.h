// The requests that the key API, Lock and Election make for their callers, and views of the responses. They are
// ordinary messages of rpc.proto, so the replica validates and authorizes them like those of any client.
#ifndef METASTORE_API_CALLS_STORE_MESSAGES_H_
#define METASTORE_API_CALLS_STORE_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/error.h"
#include "core/kv/method.h"

namespace metastore::api {

/// The keys from `key` to before `end`; only `key` if `end` is empty.
struct Keys {
  std::string key;
  std::string end = {};
};
Keys with_prefix(BytesView prefix);

/// The numbers are those of SortOrder.
enum class KeyOrder : std::uint8_t { by_key, oldest_first, newest_first };

struct RangeOptions {
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  KeyOrder order = KeyOrder::by_key;
  bool is_serializable = false;
  bool is_keys_only = false;
  std::int64_t create_revision_max = 0;
};

struct StoreRequest {
  kv::Method method = kv::Method::range;
  Bytes message;
};

/// Holds if it holds for every key. A missing key has revision 0. The numbers are those of Compare.
struct Condition {
  enum class Of : std::uint8_t { create_revision = 1, mod_revision = 2 };
  enum class Is : std::uint8_t { equal = 0, greater = 1, not_equal = 3 };
  Keys keys;
  Of of = Of::create_revision;
  Is is = Is::equal;
  std::int64_t revision = 0;
};

StoreRequest range_request(const Keys& keys, const RangeOptions& options);
/// Without a `value` or a `lease`, the key keeps its own.
StoreRequest put_request(BytesView key, std::optional<BytesView> value, std::optional<std::int64_t> lease,
                         bool wants_previous = false);
StoreRequest delete_request(const Keys& keys);
StoreRequest txn_request(const std::vector<Condition>& conditions, const std::vector<StoreRequest>& success,
                         const std::vector<StoreRequest>& failure = {});
StoreRequest watch_request(const Keys& keys, std::int64_t start_revision, bool wants_progress = false);
StoreRequest grant_request(std::int64_t ttl_seconds);
StoreRequest revoke_request(std::int64_t lease);
StoreRequest authenticate_request(BytesView user, BytesView password);

// Views point into the response. Requires: it is the replica's, and therefore valid.

struct KeyValueView {
  BytesView encoded;
  BytesView key;
  BytesView value;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
};

struct HeaderView {
  BytesView encoded;  ///< Empty in the later parts of a large response.
  std::int64_t revision = 0;
};

struct TxnView {
  bool has_succeeded = false;
  std::vector<BytesView> responses;
};

struct EventView {
  bool is_delete = false;
  KeyValueView kv;
};

struct WatchView {
  bool is_created = false;
  std::optional<ErrorCode> error;  ///< Why the watch was canceled.
  std::vector<EventView> events;
};

HeaderView header_of(BytesView response);
KeyValueView view_key_value(BytesView message);
/// Those of a range, or the previous one of a put.
std::vector<KeyValueView> kvs_of(BytesView response);
std::int64_t deleted_of(BytesView delete_response);
std::int64_t lease_of(BytesView grant_response);
/// What stands in place of the token (see Credentials::user).
std::uint64_t auth_revision_of(BytesView authenticate_response);
TxnView view_txn(BytesView response);
WatchView view_watch(BytesView response);

}  // namespace metastore::api

#endif  // METASTORE_API_CALLS_STORE_MESSAGES_H_
