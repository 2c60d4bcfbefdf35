// Decodes the messages of requests by their field numbers.
#include <cstddef>
#include <vector>

#include "core/base/utf8.h"
#include "core/kv/fields.h"
#include "core/kv/request.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

/// Txns nested deeper than this are refused, to bound the stack. The budget of txn_ops_max refuses them much earlier.
constexpr std::size_t txn_depth_max = 1'000;

/// One kind of operand of a comparison. The last operand in the message counts, and determines the target.
template <CompareTarget target, typename Value>
struct OperandField {
  std::uint32_t number;
  Compare& out;

  bool take(const WireReader& reader) const {
    Value value{};
    const std::uint32_t tag = std::is_same_v<Value, BytesView> ? bytes_tag(number) : varint_tag(number);
    if (reader.tag() != tag) return true;
    field(number, value).take(reader);
    out.operand_target = target;
    out.operand = value;
    return true;
  }
};

bool read(BytesView message, Compare& out) {
  using F = proto::Compare;
  return read_fields(message, field(F::result, out.result), field(F::target, out.target), field(F::key, out.range.key),
                     OperandField<CompareTarget::version, std::int64_t>{F::version, out},
                     OperandField<CompareTarget::create, std::int64_t>{F::create_revision, out},
                     OperandField<CompareTarget::mod, std::int64_t>{F::mod_revision, out},
                     OperandField<CompareTarget::value, BytesView>{F::value, out},
                     OperandField<CompareTarget::lease, std::int64_t>{F::lease, out},
                     field(F::range_end, out.range.end));
}

bool read_txn(BytesView message, TxnRequest& out, std::size_t depth);

/// If a oneof occurs twice, the same member is merged and a different member replaces the first one, as in protobuf.
template <typename Member>
Member& choose(Operation& out) {
  if (!holds_alternative<Member>(out.request)) out.request.emplace<Member>();
  return *get_if<Member>(&out.request);
}

bool read_operation(BytesView message, Operation& out, std::size_t depth) {
  using F = proto::RequestOp;
  return read_fields(
      message, part(F::request_range, [&](BytesView bytes) { return read(bytes, choose<RangeRequest>(out)); }),
      part(F::request_put, [&](BytesView bytes) { return read(bytes, choose<PutRequest>(out)); }),
      part(F::request_delete_range, [&](BytesView bytes) { return read(bytes, choose<DeleteRangeRequest>(out)); }),
      part(F::request_txn, [&](BytesView bytes) { return read_txn(bytes, choose<TxnRequest>(out), depth + 1); }));
}

/// Counts the elements of each list first, so that none of them has to move.
void make_room(BytesView message, TxnRequest& out) {
  std::size_t compares = 0;
  std::size_t successes = 0;
  std::size_t failures = 0;
  for (WireReader reader(message); reader.next();) {
    compares += reader.tag() == bytes_tag(proto::TxnRequest::compare);
    successes += reader.tag() == bytes_tag(proto::TxnRequest::success);
    failures += reader.tag() == bytes_tag(proto::TxnRequest::failure);
  }
  out.compare.reserve(compares);
  out.success.reserve(successes);
  out.failure.reserve(failures);
}

bool read_txn(BytesView message, TxnRequest& out, std::size_t depth) {
  using F = proto::TxnRequest;
  if (depth > txn_depth_max) return false;
  make_room(message, out);
  return read_fields(
      message, part(F::compare, [&](BytesView bytes) { return read(bytes, out.compare.emplace_back()); }),
      part(F::success, [&](BytesView bytes) { return read_operation(bytes, out.success.emplace_back(), depth); }),
      part(F::failure, [&](BytesView bytes) { return read_operation(bytes, out.failure.emplace_back(), depth); }));
}

/// Reads one element of a list of strings. Each must be valid UTF-8, because it is written into JSON later.
auto text(std::uint32_t number, std::vector<BytesView>& out) {
  return part(number, [&out](BytesView bytes) {
    out.push_back(bytes);
    return is_utf8(bytes);
  });
}

}  // namespace

bool read(BytesView message, TxnRequest& out) { return read_txn(message, out, 0); }

bool read(BytesView message, RangeRequest& out) {
  using F = proto::RangeRequest;
  return read_fields(message, field(F::key, out.range.key), field(F::range_end, out.range.end),
                     field(F::limit, out.limit), field(F::revision, out.revision), field(F::sort_order, out.sort_order),
                     field(F::sort_target, out.sort_target), field(F::serializable, out.serializable),
                     field(F::keys_only, out.keys_only), field(F::count_only, out.count_only),
                     field(F::min_mod_revision, out.min_mod_revision), field(F::max_mod_revision, out.max_mod_revision),
                     field(F::min_create_revision, out.min_create_revision),
                     field(F::max_create_revision, out.max_create_revision));
}

bool read(BytesView message, PutRequest& out) {
  using F = proto::PutRequest;
  return read_fields(message, field(F::key, out.key), field(F::value, out.value), field(F::lease, out.lease),
                     field(F::prev_kv, out.prev_kv), field(F::ignore_value, out.ignore_value),
                     field(F::ignore_lease, out.ignore_lease));
}

bool read(BytesView message, DeleteRangeRequest& out) {
  using F = proto::DeleteRangeRequest;
  return read_fields(message, field(F::key, out.range.key), field(F::range_end, out.range.end),
                     field(F::prev_kv, out.prev_kv));
}

bool read(BytesView message, CompactionRequest& out) {
  return read_fields(message, field(proto::CompactionRequest::revision, out.revision),
                     field(proto::CompactionRequest::physical, out.physical));
}

bool read(BytesView message, LeaseGrantRequest& out) {
  return read_fields(message, field(proto::LeaseGrantRequest::TTL, out.ttl_seconds),
                     field(proto::LeaseGrantRequest::ID, out.id));
}

bool read(BytesView message, LeaseTimeToLiveRequest& out) {
  return read_fields(message, field(proto::LeaseTimeToLiveRequest::ID, out.id),
                     field(proto::LeaseTimeToLiveRequest::keys, out.keys));
}

bool read(BytesView message, LeaseRevokeRequest& out) {
  return read_fields(message, field(proto::LeaseRevokeRequest::ID, out.id));
}
bool read(BytesView message, LeaseKeepAliveRequest& out) {
  return read_fields(message, field(proto::LeaseKeepAliveRequest::ID, out.id));
}
bool read(BytesView message, LeaseLeasesRequest&) { return read_fields(message); }

bool read(BytesView message, MemberListRequest& out) {
  return read_fields(message, field(proto::MemberListRequest::linearizable, out.linearizable));
}

bool read(BytesView message, MemberAddRequest& out) {
  return read_fields(message, text(proto::MemberAddRequest::peerURLs, out.peer_urls),
                     field(proto::MemberAddRequest::isLearner, out.is_learner));
}

bool read(BytesView message, MemberRemoveRequest& out) {
  return read_fields(message, field(proto::MemberRemoveRequest::ID, out.id));
}

bool read(BytesView message, MemberUpdateRequest& out) {
  return read_fields(message, field(proto::MemberUpdateRequest::ID, out.id),
                     text(proto::MemberUpdateRequest::peerURLs, out.peer_urls));
}

bool read(BytesView message, MemberPromoteRequest& out) {
  return read_fields(message, field(proto::MemberPromoteRequest::ID, out.id));
}

bool read(BytesView message, AlarmRequest& out) {
  using F = proto::AlarmRequest;
  return read_fields(message, field(F::action, out.action), field(F::memberID, out.alarm.member),
                     field(F::alarm, out.alarm.type), field(AlarmRequest::memory_field, out.is_for_memory));
}

bool read(BytesView message, StatusRequest&) { return read_fields(message); }
bool read(BytesView message, DefragmentRequest&) { return read_fields(message); }
bool read(BytesView message, SnapshotRequest&) { return read_fields(message); }
bool read(BytesView message, HashRequest&) { return read_fields(message); }
bool read(BytesView message, HealthCheckRequest& out) {
  return read_fields(message, field(proto::HealthCheckRequest::service, out.service));
}
bool read(BytesView message, HashKvRequest& out) {
  return read_fields(message, field(proto::HashKVRequest::revision, out.revision));
}
bool read(BytesView message, MoveLeaderRequest& out) {
  return read_fields(message, field(proto::MoveLeaderRequest::targetID, out.target));
}

bool read(BytesView message, DowngradeRequest& out) {
  return read_fields(message, field(proto::DowngradeRequest::action, out.action),
                     field(proto::DowngradeRequest::version, out.version));
}

}  // namespace metastore::kv
