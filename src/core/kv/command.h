// The contents of a normal log entry: etcd's InternalRaftRequest, written around the received request bytes, which are
// not encoded again. A change here changes the disk format.
#ifndef METASTORE_CORE_KV_COMMAND_H_
#define METASTORE_CORE_KV_COMMAND_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/auth/caller.h"
#include "core/base/bytes.h"
#include "core/base/ids.h"
#include "core/base/tagged.h"
#include "core/base/variant.h"
#include "core/kv/method.h"
#include "core/kv/request.h"
#include "core/lease/lessor.h"

namespace metastore::kv {

/// A member publishes its name, its client URLs, its data id and the version of the API that it supports.
struct MemberAttributes {
  MemberId member;
  std::string name;
  std::vector<std::string> client_urls;
  DataId data_id;            ///< In a field that etcd does not have.
  std::string version = {};  ///< In a field that etcd does not have.
  bool operator==(const MemberAttributes&) const = default;
};

/// The version of the API that the whole cluster supports.
struct ClusterVersion {
  std::string version;
  std::string baseline = {};  ///< Rows (replica/maintenance/state_baseline.h), in a field that etcd does not have.
  bool operator==(const ClusterVersion&) const = default;
};

/// The point of the log at which every member hashes its state, so that the hashes can be compared.
struct StateHashPoint {
  bool operator==(const StateHashPoint&) const = default;
};

/// The remaining times of leases, from which the next leader counts down.
struct LeaseCheckpoint {
  std::vector<lease::Remaining> leases;
  bool operator==(const LeaseCheckpoint&) const = default;
};

/// Skips the revisions that clients may have seen in a lost history, and compacts there (replica/stored/raise.h).
struct RevisionRaise {
  std::int64_t by = 0;  ///< Counts only if the revision has reached `to`. At most mvcc::raised_revision_max.
  Revision to;
  bool operator==(const RevisionRaise&) const = default;
};

/// How a txn is judged when it is applied. Its entry says so, and keeps its verdict in every version.
enum class TxnRule : std::uint8_t {
  bounded,  ///< By txn_bounds.h.
  /// As in etcd. The entry has its id in the field ID, and none in its header. etcd reads it there, too.
  unbounded,
};

struct Command {
  std::uint64_t id = 0;
  Variant<PutRequest, DeleteRangeRequest, TxnRequest, CompactionRequest, LeaseGrantRequest, LeaseRevokeRequest,
          AlarmRequest, ClusterVersion, MemberAttributes, StateHashPoint, LeaseCheckpoint, AuthRequest, RevisionRaise>
      body;
  auth::Caller caller = {};
  TxnRule rule = TxnRule::bounded;
};

/// The size of the command around a request of `message_size` bytes. It does not depend on the id.
std::size_t command_size(Method method, std::size_t message_size);

/// Requires: bit 63 of `id` is set, so that every id is a varint of ten bytes and sizes do not depend on it. The method
/// is proposed.   Ensures: for an anonymous caller, the result has command_size() bytes.
Bytes encode_command(std::uint64_t id, Method method, BytesView message, const auth::Caller& caller = {},
                     TxnRule rule = TxnRule::bounded);
Bytes encode_member_attributes(std::uint64_t id, const MemberAttributes& attributes);
/// For a lease that has expired, without a client's request.
Bytes encode_lease_revoke(std::uint64_t id, LeaseId lease);
/// For an automatic compaction.
Bytes encode_compaction(std::uint64_t id, Revision revision);
/// For an alarm that a member raises or clears by itself.
Bytes encode_alarm(std::uint64_t id, const Alarm& alarm, AlarmAction action = AlarmAction::activate,
                   bool is_for_memory = false);
/// Adds the proposer's decisions to a LeaseGrantRequest, so that the flags of other members have no effect when it is
/// applied: an id if the client left the choice to the server, and a longer time to live. 0 keeps the requested value.
Bytes with_lease(BytesView message, LeaseId lease, std::int64_t ttl_seconds);
Bytes encode_cluster_version(std::uint64_t id, std::string_view version, BytesView baseline = {});
/// etcd takes these two for commands without an effect.
Bytes encode_state_hash_point(std::uint64_t id);
Bytes encode_lease_checkpoint(std::uint64_t id, const std::vector<lease::Remaining>& leases);
/// Of command level 8. etcd must never get it.
Bytes encode_revision_raise(std::uint64_t id, const RevisionRaise& raise);

/// Adds the caller to a message that the leader judges, in a field that other readers skip.
Bytes with_caller(BytesView message, const auth::Caller& caller);
/// The caller that was added last. An earlier one may come from the client.
auth::Caller caller_of(BytesView message);

/// The command in `data`, as views of its bytes. Returns none if it is damaged or of a kind that we do not write.
std::optional<Command> decode_command(BytesView data);
/// See first_key.h.
BytesView first_key_of_command(BytesView data);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_COMMAND_H_
