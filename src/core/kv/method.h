// The RPCs that the core serves. Requests and replies are raw protobuf messages, and only the core decodes them. The
// raw bytes of a proposal are embedded unchanged in its log entry.
#ifndef METASTORE_CORE_KV_METHOD_H_
#define METASTORE_CORE_KV_METHOD_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace metastore::kv {

/// Whether each side sends one message or many.
enum class Kind : std::uint8_t {
  /// One ClientRequest and one Reply. An answer that takes more than one step comes as Chunks and a StreamEnd.
  unary,
  stream,  ///< Any number of messages in both directions: StreamOpened, StreamRequest, Chunk, StreamEnd.
};

/// enumerator, kind, gRPC path, the type in request.h (void if another component decodes the request).
/// Traces store the enumerators' numbers, so a new row goes last.
#define METASTORE_METHODS(X)                                                                                       \
  X(range, unary, "/etcdserverpb.KV/Range", RangeRequest)                                                          \
  X(range_stream, unary, "/etcdserverpb.KV/RangeStream", RangeRequest)                                             \
  X(put, unary, "/etcdserverpb.KV/Put", PutRequest)                                                                \
  X(delete_range, unary, "/etcdserverpb.KV/DeleteRange", DeleteRangeRequest)                                       \
  X(txn, unary, "/etcdserverpb.KV/Txn", TxnRequest)                                                                \
  X(compact, unary, "/etcdserverpb.KV/Compact", CompactionRequest)                                                 \
  X(watch, stream, "/etcdserverpb.Watch/Watch", void)                                                              \
  X(lease_grant, unary, "/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest)                                       \
  X(lease_revoke, unary, "/etcdserverpb.Lease/LeaseRevoke", LeaseRevokeRequest)                                    \
  X(lease_time_to_live, unary, "/etcdserverpb.Lease/LeaseTimeToLive", LeaseTimeToLiveRequest)                      \
  X(lease_leases, unary, "/etcdserverpb.Lease/LeaseLeases", LeaseLeasesRequest)                                    \
  X(lease_keep_alive, stream, "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveRequest)                         \
  X(member_list, unary, "/etcdserverpb.Cluster/MemberList", MemberListRequest)                                     \
  X(member_add, unary, "/etcdserverpb.Cluster/MemberAdd", MemberAddRequest)                                        \
  X(member_remove, unary, "/etcdserverpb.Cluster/MemberRemove", MemberRemoveRequest)                               \
  X(member_update, unary, "/etcdserverpb.Cluster/MemberUpdate", MemberUpdateRequest)                               \
  X(member_promote, unary, "/etcdserverpb.Cluster/MemberPromote", MemberPromoteRequest)                            \
  X(status, unary, "/etcdserverpb.Maintenance/Status", StatusRequest)                                              \
  X(alarm, unary, "/etcdserverpb.Maintenance/Alarm", AlarmRequest)                                                 \
  X(defragment, unary, "/etcdserverpb.Maintenance/Defragment", DefragmentRequest)                                  \
  X(hash, unary, "/etcdserverpb.Maintenance/Hash", HashRequest)                                                    \
  X(hash_kv, unary, "/etcdserverpb.Maintenance/HashKV", HashKvRequest)                                             \
  X(move_leader, unary, "/etcdserverpb.Maintenance/MoveLeader", MoveLeaderRequest)                                 \
  X(downgrade, unary, "/etcdserverpb.Maintenance/Downgrade", DowngradeRequest)                                     \
  X(health_check, unary, "/grpc.health.v1.Health/Check", HealthCheckRequest)                                       \
  X(health_watch, stream, "/grpc.health.v1.Health/Watch", HealthCheckRequest)                                      \
  X(auth_enable, unary, "/etcdserverpb.Auth/AuthEnable", AuthRequest)                                              \
  X(auth_disable, unary, "/etcdserverpb.Auth/AuthDisable", AuthRequest)                                            \
  X(auth_status, unary, "/etcdserverpb.Auth/AuthStatus", AuthRequest)                                              \
  X(authenticate, unary, "/etcdserverpb.Auth/Authenticate", AuthRequest)                                           \
  X(user_add, unary, "/etcdserverpb.Auth/UserAdd", AuthRequest)                                                    \
  X(user_get, unary, "/etcdserverpb.Auth/UserGet", AuthRequest)                                                    \
  X(user_list, unary, "/etcdserverpb.Auth/UserList", AuthRequest)                                                  \
  X(user_delete, unary, "/etcdserverpb.Auth/UserDelete", AuthRequest)                                              \
  X(user_change_password, unary, "/etcdserverpb.Auth/UserChangePassword", AuthRequest)                             \
  X(user_grant_role, unary, "/etcdserverpb.Auth/UserGrantRole", AuthRequest)                                       \
  X(user_revoke_role, unary, "/etcdserverpb.Auth/UserRevokeRole", AuthRequest)                                     \
  X(role_add, unary, "/etcdserverpb.Auth/RoleAdd", AuthRequest)                                                    \
  X(role_get, unary, "/etcdserverpb.Auth/RoleGet", AuthRequest)                                                    \
  X(role_list, unary, "/etcdserverpb.Auth/RoleList", AuthRequest)                                                  \
  X(role_delete, unary, "/etcdserverpb.Auth/RoleDelete", AuthRequest)                                              \
  X(role_grant_permission, unary, "/etcdserverpb.Auth/RoleGrantPermission", AuthRequest)                           \
  X(role_revoke_permission, unary, "/etcdserverpb.Auth/RoleRevokePermission", AuthRequest)                         \
  /* api/locks/lock_service.h serves these. They travel as streams, because it must learn when a caller leaves. */ \
  X(lock, stream, "/v3lockpb.Lock/Lock", void)                                                                     \
  X(unlock, stream, "/v3lockpb.Lock/Unlock", void)                                                                 \
  X(campaign, stream, "/v3electionpb.Election/Campaign", void)                                                     \
  X(proclaim, stream, "/v3electionpb.Election/Proclaim", void)                                                     \
  X(leader, stream, "/v3electionpb.Election/Leader", void)                                                         \
  X(observe, stream, "/v3electionpb.Election/Observe", void)                                                       \
  X(resign, stream, "/v3electionpb.Election/Resign", void)                                                         \
  X(snapshot, stream, "/etcdserverpb.Maintenance/Snapshot", SnapshotRequest)

enum class Method : std::uint8_t {
#define METASTORE_METHOD_NAME(name, kind, ...) name,
  METASTORE_METHODS(METASTORE_METHOD_NAME)
#undef METASTORE_METHOD_NAME
};

inline constexpr std::size_t method_count = 0
#define METASTORE_METHOD_ONE(name, kind, ...) +1
    METASTORE_METHODS(METASTORE_METHOD_ONE)
#undef METASTORE_METHOD_ONE
    ;

constexpr Kind kind(Method method) {
  constexpr Kind kinds[] = {
#define METASTORE_METHOD_KIND(name, kind, ...) Kind::kind,
      METASTORE_METHODS(METASTORE_METHOD_KIND)
#undef METASTORE_METHOD_KIND
  };
  return kinds[static_cast<std::size_t>(method)];
}
/// Whether the method belongs to the Auth service.
constexpr bool is_auth(Method method) {
  return method >= Method::auth_enable && method <= Method::role_revoke_permission;
}
std::string_view path(Method method);
std::string_view name(Method method);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_METHOD_H_
