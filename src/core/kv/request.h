// Decoded client requests: plain values that view the received bytes, and etcd's checks of a single request. The store
// is not used here.
#ifndef METASTORE_CORE_KV_REQUEST_H_
#define METASTORE_CORE_KV_REQUEST_H_

#include <cstdint>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/result.h"
#include "core/base/variant.h"
#include "core/kv/alarms.h"
#include "core/kv/auth_messages.h"
#include "core/kv/method.h"
#include "core/mvcc/key_range.h"

namespace metastore::kv {

/// These enumerations hold any number that the client sent. Where a value matters, it is checked.
enum class SortOrder : std::int32_t { none = 0, ascend = 1, descend = 2 };
enum class SortTarget : std::int32_t { key = 0, version = 1, create = 2, mod = 3, value = 4 };
enum class CompareResult : std::int32_t { equal = 0, greater = 1, less = 2, not_equal = 3 };
enum class CompareTarget : std::int32_t { version = 0, create = 1, mod = 2, value = 3, lease = 4 };

struct RangeRequest {
  mvcc::KeyRange range;
  std::int64_t limit = 0;     ///< 0 or less: unlimited.
  std::int64_t revision = 0;  ///< 0: the current revision.
  SortOrder sort_order = SortOrder::none;
  SortTarget sort_target = SortTarget::key;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  std::int64_t min_mod_revision = 0;  ///< 0: no filter. The same applies to the next three fields.
  std::int64_t max_mod_revision = 0;
  std::int64_t min_create_revision = 0;
  std::int64_t max_create_revision = 0;
  // The owner of the keys saves the range.
  METASTORE_FIELDS(limit, revision, sort_order, sort_target, serializable, keys_only, count_only, min_mod_revision,
                   max_mod_revision, min_create_revision, max_create_revision);
};

struct PutRequest {
  BytesView key;
  BytesView value;
  std::int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

struct DeleteRangeRequest {
  mvcc::KeyRange range;
  bool prev_kv = false;
};

struct Compare {
  CompareResult result = CompareResult::equal;
  CompareTarget target = CompareTarget::version;
  mvcc::KeyRange range;
  /// The member of target_union that was sent. If it does not belong to the target, it counts as 0 or empty, as if it
  /// were absent.
  Variant<Nothing, std::int64_t, BytesView> operand;
  CompareTarget operand_target = CompareTarget::version;
};

struct Operation;

struct TxnRequest {
  std::vector<Compare> compare;
  std::vector<Operation> success;
  std::vector<Operation> failure;
};

struct Operation {
  Variant<Nothing, RangeRequest, PutRequest, DeleteRangeRequest, TxnRequest> request;
};

struct CompactionRequest {
  std::int64_t revision = 0;
  bool physical = false;
};

struct LeaseGrantRequest {
  std::int64_t ttl_seconds = 0;
  std::int64_t id = 0;  ///< 0: the server chooses an id before it proposes the request.
};

struct LeaseRevokeRequest {
  std::int64_t id = 0;
};

struct LeaseTimeToLiveRequest {
  std::int64_t id = 0;
  bool keys = false;
};

struct LeaseLeasesRequest {};

/// One message of a keep-alive stream.
struct LeaseKeepAliveRequest {
  std::int64_t id = 0;
};

struct MemberListRequest {
  bool linearizable = false;
};

struct MemberAddRequest {
  std::vector<BytesView> peer_urls;
  bool is_learner = false;
};

struct MemberRemoveRequest {
  MemberId id;
};

struct MemberUpdateRequest {
  MemberId id;
  std::vector<BytesView> peer_urls;
};

struct MemberPromoteRequest {
  MemberId id;
};

struct StatusRequest {};

enum class AlarmAction : std::int32_t { get = 0, activate = 1, deactivate = 2 };

struct AlarmRequest {
  AlarmAction action = AlarmAction::get;
  Alarm alarm;
  bool is_for_memory = false;  ///< No part of the state. In a field that etcd skips.
  static constexpr std::uint32_t memory_field = 2000;
};

struct DefragmentRequest {};

struct HashRequest {};

struct SnapshotRequest {};
/// gRPC's own health check. The member as a whole is the service "", and no other is known.
struct HealthCheckRequest {
  BytesView service;
};

struct HashKvRequest {
  std::int64_t revision = 0;  ///< 0: the current revision.
};

struct MoveLeaderRequest {
  MemberId target;
};

enum class DowngradeAction : std::int32_t { validate = 0, enable = 1, cancel = 2 };

struct DowngradeRequest {
  DowngradeAction action = DowngradeAction::validate;
  BytesView version;
};

/// What must happen before a request may be answered.
enum class Consistency : std::uint8_t {
  local,         ///< Nothing. It is answered from this member's own state, which may be stale.
  linearizable,  ///< The leader must be confirmed, and everything that it had committed must be applied.
  proposed,      ///< It must be committed as a log entry.
  configured,    ///< It must be committed as a configuration change, if the leader accepts it.
};

/// A decoded and checked request. It owns the bytes that its fields view.
class Request {
 public:
  using Body = Variant<RangeRequest, PutRequest, DeleteRangeRequest, TxnRequest, CompactionRequest, LeaseGrantRequest,
                       LeaseRevokeRequest, LeaseTimeToLiveRequest, LeaseLeasesRequest, LeaseKeepAliveRequest,
                       MemberListRequest, MemberAddRequest, MemberRemoveRequest, MemberUpdateRequest,
                       MemberPromoteRequest, StatusRequest, AlarmRequest, DefragmentRequest, HashRequest, HashKvRequest,
                       MoveLeaderRequest, DowngradeRequest, HealthCheckRequest, AuthRequest, SnapshotRequest>;

  Request() = default;
  Request(Method method, Bytes message, Body body)
      : method_(method), message_(std::move(message)), body_(std::move(body)) {}

  Method method() const { return method_; }
  const Body& body() const { return body_; }
  BytesView message() const { return message_.view(); }
  std::uint64_t message_bytes() const { return message_.size(); }
  Consistency consistency() const;

 private:
  void on_loaded();

  Method method_ = Method::range;
  Bytes message_;
  Body body_;
  // Rebuilt: body_.
  METASTORE_FIELDS(method_, message_);
};

/// Decodes and checks a client's request.
/// Errors: undecodable, and all errors that can be found without the store.
Result<Request> decode(Method method, Bytes message, const Limits& limits);

/// That of a request that need not be valid. With an empty message, that of most requests of the method.
Consistency consistency_of(Method method, BytesView message);

/// Merges the fields of `message` into `out`, as protobuf does. Returns false if it is damaged. `out` views bytes of
/// `message`.
bool read(BytesView message, RangeRequest& out);
bool read(BytesView message, PutRequest& out);
bool read(BytesView message, DeleteRangeRequest& out);
bool read(BytesView message, TxnRequest& out);
bool read(BytesView message, CompactionRequest& out);
bool read(BytesView message, LeaseGrantRequest& out);
bool read(BytesView message, LeaseRevokeRequest& out);
bool read(BytesView message, LeaseTimeToLiveRequest& out);
bool read(BytesView message, LeaseLeasesRequest& out);
bool read(BytesView message, LeaseKeepAliveRequest& out);
bool read(BytesView message, MemberListRequest& out);
bool read(BytesView message, MemberAddRequest& out);
bool read(BytesView message, MemberRemoveRequest& out);
bool read(BytesView message, MemberUpdateRequest& out);
bool read(BytesView message, MemberPromoteRequest& out);
bool read(BytesView message, StatusRequest& out);
bool read(BytesView message, AlarmRequest& out);
bool read(BytesView message, DefragmentRequest& out);
bool read(BytesView message, HashRequest& out);
bool read(BytesView message, SnapshotRequest& out);
bool read(BytesView message, HealthCheckRequest& out);
bool read(BytesView message, HashKvRequest& out);
bool read(BytesView message, MoveLeaderRequest& out);
bool read(BytesView message, DowngradeRequest& out);

/// Whether the txn only reads: both branches contain only ranges. A nested txn counts as a write, as in etcd.
bool is_read_only(const TxnRequest& txn);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_REQUEST_H_
