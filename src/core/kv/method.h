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

/// enumerator, kind, gRPC path.
#define METASTORE_METHODS(X)                                                                                       \
  X(range, unary, "/etcdserverpb.KV/Range")                                                                        \
  X(range_stream, unary, "/etcdserverpb.KV/RangeStream")                                                           \
  X(put, unary, "/etcdserverpb.KV/Put")                                                                            \
  X(delete_range, unary, "/etcdserverpb.KV/DeleteRange")                                                           \
  X(txn, unary, "/etcdserverpb.KV/Txn")                                                                            \
  X(compact, unary, "/etcdserverpb.KV/Compact")                                                                    \
  X(watch, stream, "/etcdserverpb.Watch/Watch")                                                                    \
  X(lease_grant, unary, "/etcdserverpb.Lease/LeaseGrant")                                                          \
  X(lease_revoke, unary, "/etcdserverpb.Lease/LeaseRevoke")                                                        \
  X(lease_time_to_live, unary, "/etcdserverpb.Lease/LeaseTimeToLive")                                              \
  X(lease_leases, unary, "/etcdserverpb.Lease/LeaseLeases")                                                        \
  X(lease_keep_alive, stream, "/etcdserverpb.Lease/LeaseKeepAlive")                                                \
  X(member_list, unary, "/etcdserverpb.Cluster/MemberList")                                                        \
  X(member_add, unary, "/etcdserverpb.Cluster/MemberAdd")                                                          \
  X(member_remove, unary, "/etcdserverpb.Cluster/MemberRemove")                                                    \
  X(member_update, unary, "/etcdserverpb.Cluster/MemberUpdate")                                                    \
  X(member_promote, unary, "/etcdserverpb.Cluster/MemberPromote")                                                  \
  X(status, unary, "/etcdserverpb.Maintenance/Status")                                                             \
  X(alarm, unary, "/etcdserverpb.Maintenance/Alarm")                                                               \
  X(defragment, unary, "/etcdserverpb.Maintenance/Defragment")                                                     \
  X(hash, unary, "/etcdserverpb.Maintenance/Hash")                                                                 \
  X(hash_kv, unary, "/etcdserverpb.Maintenance/HashKV")                                                            \
  X(move_leader, unary, "/etcdserverpb.Maintenance/MoveLeader")                                                    \
  X(downgrade, unary, "/etcdserverpb.Maintenance/Downgrade")                                                       \
  X(health_check, unary, "/grpc.health.v1.Health/Check")                                                           \
  X(health_watch, stream, "/grpc.health.v1.Health/Watch")                                                          \
  X(auth_enable, unary, "/etcdserverpb.Auth/AuthEnable")                                                           \
  X(auth_disable, unary, "/etcdserverpb.Auth/AuthDisable")                                                         \
  X(auth_status, unary, "/etcdserverpb.Auth/AuthStatus")                                                           \
  X(authenticate, unary, "/etcdserverpb.Auth/Authenticate")                                                        \
  X(user_add, unary, "/etcdserverpb.Auth/UserAdd")                                                                 \
  X(user_get, unary, "/etcdserverpb.Auth/UserGet")                                                                 \
  X(user_list, unary, "/etcdserverpb.Auth/UserList")                                                               \
  X(user_delete, unary, "/etcdserverpb.Auth/UserDelete")                                                           \
  X(user_change_password, unary, "/etcdserverpb.Auth/UserChangePassword")                                          \
  X(user_grant_role, unary, "/etcdserverpb.Auth/UserGrantRole")                                                    \
  X(user_revoke_role, unary, "/etcdserverpb.Auth/UserRevokeRole")                                                  \
  X(role_add, unary, "/etcdserverpb.Auth/RoleAdd")                                                                 \
  X(role_get, unary, "/etcdserverpb.Auth/RoleGet")                                                                 \
  X(role_list, unary, "/etcdserverpb.Auth/RoleList")                                                               \
  X(role_delete, unary, "/etcdserverpb.Auth/RoleDelete")                                                           \
  X(role_grant_permission, unary, "/etcdserverpb.Auth/RoleGrantPermission")                                        \
  X(role_revoke_permission, unary, "/etcdserverpb.Auth/RoleRevokePermission")                                      \
  /* api/locks/lock_service.h serves these. They travel as streams, because it must learn when a caller leaves. */ \
  X(lock, stream, "/v3lockpb.Lock/Lock")                                                                           \
  X(unlock, stream, "/v3lockpb.Lock/Unlock")                                                                       \
  X(campaign, stream, "/v3electionpb.Election/Campaign")                                                           \
  X(proclaim, stream, "/v3electionpb.Election/Proclaim")                                                           \
  X(leader, stream, "/v3electionpb.Election/Leader")                                                               \
  X(observe, stream, "/v3electionpb.Election/Observe")                                                             \
  X(resign, stream, "/v3electionpb.Election/Resign")                                                               \
  X(snapshot, stream, "/etcdserverpb.Maintenance/Snapshot")

enum class Method : std::uint8_t {
#define METASTORE_METHOD_NAME(name, kind, path) name,
  METASTORE_METHODS(METASTORE_METHOD_NAME)
#undef METASTORE_METHOD_NAME
};

inline constexpr std::size_t method_count = 0
#define METASTORE_METHOD_ONE(name, kind, path) +1
    METASTORE_METHODS(METASTORE_METHOD_ONE)
#undef METASTORE_METHOD_ONE
    ;

constexpr Kind kind(Method method) {
  constexpr Kind kinds[] = {
#define METASTORE_METHOD_KIND(name, kind, path) Kind::kind,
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
