// Requests and answers of the simulator's clients, in types of their own. The oracles use these and never the core's
// types, so that they share no code with what they check. wire.h converts them to and from protobuf messages.
#ifndef METASTORE_SIM_HISTORY_OPERATION_H_
#define METASTORE_SIM_HISTORY_OPERATION_H_

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"
#include "core/base/variant.h"

namespace metastore::sim {

struct KeyValue {
  std::string key;
  std::string value;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  std::int64_t lease = 0;
  bool operator==(const KeyValue&) const = default;
};

/// The keys [begin, end). An empty end means only `begin`; "\0" means all keys from `begin` on.
struct KeyRange {
  std::string begin;
  std::string end;
  bool contains(std::string_view key) const;
  bool operator==(const KeyRange&) const = default;
};
KeyRange all_keys();

enum class SortBy : std::uint8_t { key = 0, version = 1, creation = 2, modification = 3, value = 4 };

struct Get {
  KeyRange keys;
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  bool is_serializable = false;
  bool is_count_only = false;
  bool is_keys_only = false;
  SortBy sorted_by = SortBy::key;
  bool is_descending = false;
  /// Keys created or changed outside of these bounds are left out. 0 means no bound.
  std::int64_t create_revision_min = 0;
  std::int64_t create_revision_max = 0;
  std::int64_t mod_revision_min = 0;
  std::int64_t mod_revision_max = 0;
  bool lacks_order = false;  ///< The request names no order, which means ascending.
  bool is_streamed = false;  ///< By RangeStream.
};
bool has_bounds(const Get& get);

struct Put {
  std::string key;
  std::string value;
  bool wants_previous = false;
  std::int64_t lease = 0;  ///< 0 means none.
  /// The key must exist, and keeps its value or its lease.
  bool keeps_value = false;
  bool keeps_lease = false;
};

struct Delete {
  KeyRange keys;
  bool wants_previous = false;
};

enum class CompareTarget : std::uint8_t { version = 0, create = 1, mod = 2, value = 3, lease = 4 };
enum class CompareResult : std::uint8_t { equal = 0, greater = 1, less = 2, not_equal = 3 };

/// Must hold for every key of the range. If the range is empty, it must hold for a missing key.
struct Comparison {
  KeyRange keys;
  CompareTarget target = CompareTarget::version;
  CompareResult result = CompareResult::equal;
  std::int64_t number = 0;
  std::string value;
};

struct Txn;
/// An operation of a transaction. The vector holds one nested transaction.
using TxnOp = Variant<Get, Put, Delete, std::vector<Txn>>;

struct Txn {
  std::vector<Comparison> comparisons;
  std::vector<TxnOp> success;
  std::vector<TxnOp> failure;
};

struct Compact {
  std::int64_t revision = 0;
  bool is_physical = false;
};

struct Grant {
  std::int64_t id = 0;  ///< 0 lets the member choose.
  std::int64_t ttl_seconds = 0;
};

struct Revoke {
  std::int64_t id = 0;
};

struct TimeToLive {
  std::int64_t id = 0;
  bool wants_keys = false;
};

struct Leases {};

/// Asks for the hash of all keys. Like the requests below, this concerns only the member that receives it.
struct HashKv {
  std::int64_t revision = 0;  ///< 0 means the newest.
};

/// Lists the members that have run out of space, or clears the alarm of one of them.
struct Alarm {
  std::uint64_t disarmed = 0;  ///< The id of the member whose alarm is cleared; 0 only lists.
  /// Only in a sequential scenario: the alarm is raised instead, and it is CORRUPT.
  bool raises = false;
  bool is_corrupt = false;
};

/// Rewrites the member's database file without unused space.
struct Defragment {};

/// Asks for the hash of the member's whole state: keys, leases, members and all.
struct HashState {};

using Request =
    Variant<Get, Put, Delete, Txn, Compact, Grant, Revoke, TimeToLive, Leases, HashKv, Alarm, Defragment, HashState>;

struct GetReply {
  std::vector<KeyValue> kvs;
  bool more = false;
  std::int64_t count = 0;
  bool operator==(const GetReply&) const = default;
};

struct PutReply {
  std::optional<KeyValue> previous;
  bool operator==(const PutReply&) const = default;
};

struct DeleteReply {
  std::int64_t deleted = 0;
  std::vector<KeyValue> previous;
  bool operator==(const DeleteReply&) const = default;
};

struct TxnReply;
using TxnOpReply = Variant<GetReply, PutReply, DeleteReply, std::vector<TxnReply>>;

struct TxnReply {
  bool succeeded = false;
  std::vector<TxnOpReply> replies;
  bool operator==(const TxnReply&) const;
};

struct CompactReply {
  bool operator==(const CompactReply&) const = default;
};

struct GrantReply {
  std::int64_t id = 0;
  std::int64_t ttl_seconds = 0;
  bool operator==(const GrantReply&) const = default;
};

struct RevokeReply {
  bool operator==(const RevokeReply&) const = default;
};

struct TimeToLiveReply {
  std::int64_t remaining_seconds = 0;
  std::int64_t granted_seconds = 0;  ///< 0 if the lease does not exist.
  std::vector<std::string> keys;
  bool operator==(const TimeToLiveReply&) const = default;
};

struct LeasesReply {
  std::vector<std::int64_t> ids;
  bool operator==(const LeasesReply&) const = default;
};

struct HashKvReply {
  std::uint32_t hash = 0;
  std::int64_t compacted = 0;
  std::int64_t revision = 0;
  bool operator==(const HashKvReply&) const = default;
};

struct AlarmReply {
  std::vector<std::uint64_t> members;
  bool operator==(const AlarmReply&) const = default;
};

struct DefragmentReply {
  bool operator==(const DefragmentReply&) const = default;
};

struct HashStateReply {
  std::uint32_t hash = 0;
  bool operator==(const HashStateReply&) const = default;
};

struct Response {
  std::int64_t revision = 0;  ///< From the response header.
  Variant<GetReply, PutReply, DeleteReply, TxnReply, CompactReply, GrantReply, RevokeReply, TimeToLiveReply,
          LeasesReply, HashKvReply, AlarmReply, DefragmentReply, HashStateReply>
      reply;
  bool operator==(const Response&) const = default;
};

/// What the client knows about the outcome.
enum class Ending : std::uint8_t {
  pending,  ///< Not answered yet.
  done,     ///< Answered with a response.
  refused,  ///< Answered with an error that means that nothing happened.
  unknown,  ///< An error that leaves the outcome open, or no answer.
};

struct Operation {
  std::uint64_t id = 0;
  std::uint64_t client = 0;
  std::uint64_t member = 0;  ///< The member that received the request.
  Request request;
  Instant invoked;
  /// never() unless done or refused: an operation with an unknown outcome may still happen.
  Instant returned = Instant::never();
  Ending ending = Ending::pending;
  std::string error;  ///< etcd's text, if refused or unknown.
  Response response;  ///< If done.
  std::uint64_t request_bytes = 0;
};

/// Stands for an error text if HTTP/2 says that a call was not processed.
inline constexpr std::string_view refused_by_connection = "the connection refused it";

/// Whether this error means that the request has changed nothing (etcd: Errors).
bool is_refusal(std::string_view error);
/// Whether this error means that the caller may not make the request.
bool is_denial(std::string_view error);
/// Whether the request may change keys by itself. Keys deleted with a lease do not count, because no reply reports
/// them.
bool is_write(const Request& request);
bool is_about_leases(const Request& request);
/// Whether it concerns members, so that no revision orders it among the other requests.
bool is_about_members(const Request& request);
/// The lease to which a put, or a put in a transaction, attaches its key; 0 if none. The workload names at most one
/// lease in a transaction.
std::int64_t attached_lease(const Request& request);
/// The keys of puts that keep a value or a lease, in all branches of a transaction.
std::vector<std::string> kept_keys(const Request& request);
/// Whether the member may answer from its own state, however old: a serializable read, a list of leases, an empty
/// transaction, and a transaction whose operations are all serializable reads (etcd: Leases, Transactions).
bool may_be_stale(const Request& request);

std::string describe(const Request& request);
std::string describe(const Response& response);
std::string describe(const Operation& operation);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_HISTORY_OPERATION_H_
