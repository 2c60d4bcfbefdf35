// The errors that a client can receive: etcd's gRPC codes and exact texts, one row each (etcd: Errors).
// A row exists only if the code uses it. Only a caller's mistake or the state of the cluster is reported this way. Our
// own bugs are an ASSERT, and a broken machine is a StorageError.
#ifndef METASTORE_CORE_BASE_ERROR_H_
#define METASTORE_CORE_BASE_ERROR_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace metastore {

/// gRPC's status codes, with their numbers on the wire.
enum class StatusCode : std::uint8_t {
  ok = 0,
  canceled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

/// What is known about a request that did not succeed (law 5).
enum class Outcome : std::uint8_t {
  refused,  ///< It did not happen and never will.
  unknown,  ///< It may have happened, or may still happen.
};

/// name, wire code, text, outcome.
#define METASTORE_ERRORS(X)                                                                                         \
  X(empty_key, invalid_argument, "etcdserver: key is not provided", refused)                                        \
  X(key_not_found, invalid_argument, "etcdserver: key not found", refused)                                          \
  X(value_provided, invalid_argument, "etcdserver: value is provided", refused)                                     \
  X(lease_provided, invalid_argument, "etcdserver: lease is provided", refused)                                     \
  X(too_many_ops, invalid_argument, "etcdserver: too many operations in txn request", refused)                      \
  X(reply_lost, resource_exhausted, "metastore: the request was executed, but its reply is too large or too slow",  \
    unknown)                                                                                                        \
  X(txn_too_large, invalid_argument, "metastore: a txn reads at most 100000 keys and 32 MiB", refused)              \
  X(duplicate_key, invalid_argument, "etcdserver: duplicate key given in txn request", refused)                     \
  X(invalid_sort_option, invalid_argument, "etcdserver: invalid sort option", refused)                              \
  X(compacted, out_of_range, "etcdserver: mvcc: required revision has been compacted", refused)                     \
  X(future_revision, out_of_range, "etcdserver: mvcc: required revision is a future revision", refused)             \
  X(no_space, resource_exhausted, "etcdserver: mvcc: database space exceeded", refused)                             \
  X(corrupt, data_loss, "etcdserver: corrupt cluster", refused)                                                     \
  X(lease_not_found, not_found, "etcdserver: requested lease not found", refused)                                   \
  X(lease_exists, failed_precondition, "etcdserver: lease already exists", refused)                                 \
  X(lease_ttl_too_large, out_of_range, "etcdserver: too large lease TTL", refused)                                  \
  X(request_too_large, invalid_argument, "etcdserver: request is too large", refused)                               \
  /* etcd maps this one to a type without a gRPC status: Unknown on the wire (etcd: Errors). */                     \
  X(too_many_requests, unknown, "etcdserver: too many requests", refused)                                           \
  X(no_leader, unavailable, "etcdserver: no leader", refused)                                                       \
  X(transfer_timeout, unknown, "etcdserver: request timed out, leader transfer took too long", unknown)             \
  X(learner, failed_precondition, "etcdserver: rpc not supported for learner", refused)                             \
  X(not_leader, failed_precondition, "etcdserver: not leader", refused)                                             \
  X(bad_leader_transferee, failed_precondition, "etcdserver: bad leader transferee", refused)                       \
  X(wrong_downgrade_version_format, invalid_argument, "etcdserver: wrong downgrade target version format", refused) \
  X(invalid_downgrade_target_version, invalid_argument, "etcdserver: invalid downgrade target version", refused)    \
  X(cluster_version_unavailable, failed_precondition, "etcdserver: cluster version not found during downgrade",     \
    refused)                                                                                                        \
  X(unknown_method, unknown, "etcdserver: unknown method", refused)                                                 \
  X(not_defragmented, unknown, "etcdserver: cannot defragment; this member's log says why", refused)                \
  X(member_exists, failed_precondition, "etcdserver: member ID already exist", refused)                             \
  X(peer_url_exists, failed_precondition, "etcdserver: Peer URLs already exists", refused)                          \
  X(member_bad_urls, invalid_argument, "etcdserver: given member URLs are invalid", refused)                        \
  X(member_not_found, not_found, "etcdserver: member not found", refused)                                           \
  X(member_not_learner, failed_precondition, "etcdserver: can only promote a learner member", refused)              \
  X(learner_not_ready, failed_precondition,                                                                         \
    "etcdserver: can only promote a learner member which is in sync with leader", refused)                          \
  X(too_many_learners, failed_precondition, "etcdserver: too many learner members in cluster", refused)             \
  /* Like too_many_requests. */                                                                                     \
  X(not_enough_started, unknown, "etcdserver: re-configuration failed due to not enough started members", refused)  \
  X(unhealthy, unavailable, "etcdserver: unhealthy cluster", refused)                                               \
  X(leader_changed, unavailable, "etcdserver: leader changed", unknown)                                             \
  X(stopped, unavailable, "etcdserver: server stopped", unknown)                                                    \
  X(timeout, unavailable, "etcdserver: request timed out", unknown)                                                 \
  X(leader_failed, unavailable, "etcdserver: request timed out, possibly due to previous leader failure", unknown)  \
  X(connection_lost, unavailable, "etcdserver: request timed out, possibly due to connection lost", unknown)        \
  X(deadline_exceeded, deadline_exceeded, "context deadline exceeded", unknown)                                     \
  X(range_stream_sorted, unimplemented, "RangeStream does not support custom sort orders", refused)                 \
  X(range_stream_filtered, unimplemented, "RangeStream does not support revision filters", refused)                 \
  X(reply_too_large, resource_exhausted, "grpc: trying to send message larger than max", refused)                   \
  X(undecodable, internal, "grpc: error unmarshalling request: the message is not valid protobuf", refused)         \
  X(not_capable, failed_precondition, "etcdserver: not capable", refused)                                           \
  X(root_user_missing, failed_precondition, "etcdserver: root user does not exist", refused)                        \
  X(root_role_missing, failed_precondition, "etcdserver: root user does not have root role", refused)               \
  X(user_exists, failed_precondition, "etcdserver: user name already exists", refused)                              \
  X(user_empty, invalid_argument, "etcdserver: user name is empty", refused)                                        \
  X(user_not_found, failed_precondition, "etcdserver: user name not found", refused)                                \
  X(role_exists, failed_precondition, "etcdserver: role name already exists", refused)                              \
  X(role_not_found, failed_precondition, "etcdserver: role name not found", refused)                                \
  X(role_empty, invalid_argument, "etcdserver: role name is empty", refused)                                        \
  X(name_too_long, invalid_argument, "metastore: the name of a user or role has at most 500 bytes", refused)        \
  X(auth_failed, invalid_argument, "etcdserver: authentication failed, invalid user ID or password", refused)       \
  X(permission_not_given, invalid_argument, "etcdserver: permission not given", refused)                            \
  X(permission_denied, permission_denied, "etcdserver: permission denied", refused)                                 \
  X(role_not_granted, failed_precondition, "etcdserver: role is not granted to the user", refused)                  \
  X(permission_not_granted, failed_precondition, "etcdserver: permission is not granted to the role", refused)      \
  X(auth_not_enabled, failed_precondition, "etcdserver: authentication is not enabled", refused)                    \
  X(invalid_auth_token, unauthenticated, "etcdserver: invalid auth token", refused)                                 \
  X(invalid_auth_management, invalid_argument, "etcdserver: invalid auth management", refused)                      \
  X(auth_old_revision, invalid_argument, "etcdserver: revision of auth store is old", refused)                      \
  X(no_password_user, unknown, "auth: authentication failed, password was given for no password user", refused)     \
  X(password_too_long, unknown, "bcrypt: password length exceeds 72 bytes", refused)                                \
  X(password_has_zero, invalid_argument, "metastore: a password cannot contain a zero byte", refused)               \
  X(verify_only, unknown, "auth: token signing attempted with verify-only key", refused)                            \
  X(session_expired, unknown, "mutex: session is expired", refused)                                                 \
  X(session_not_found, unknown, "etcdserver: requested lease not found", refused)                                   \
  X(election_not_leader, unknown, "election: not leader", refused)                                                  \
  X(election_no_leader, unknown, "election: no leader", refused)                                                    \
  X(leader_key_missing, unknown, "\"leader\" field must be provided", refused)                                      \
  X(unknown_service, not_found, "unknown service", refused)                                                         \
  X(downgrade_needs_revert, invalid_argument,                                                                       \
    "etcdserver: invalid downgrade target version; the way back to etcd is 'metastore revert'", refused)            \
  X(prefix_full, resource_exhausted, "metastore: prefix quota exceeded", refused)                                   \
  X(unreadable_database, data_loss, "metastore: this member cannot read its database", refused)                     \
  X(differs, unavailable, "metastore: this member's data differs from its peers', so it serves no keys", refused)   \
  /* The same for a write. Only after this text does clientv3 send one to its next endpoint (its retry.go). */      \
  X(not_executed, unavailable, "there is no connection available", refused)                                         \
  X(watch_overtaken, unavailable, "metastore: a compaction has overtaken a response of this stream", unknown)

enum class ErrorCode : std::uint8_t {
#define METASTORE_ERROR_NAME(name, code, text, outcome) name,
  METASTORE_ERRORS(METASTORE_ERROR_NAME)
#undef METASTORE_ERROR_NAME
};

StatusCode status_code(ErrorCode code);
std::string_view text(ErrorCode code);
Outcome outcome(ErrorCode code);
/// The enumerator's own name, such as "future_revision"; for transcripts.
std::string_view name(ErrorCode code);
std::optional<ErrorCode> error_named(std::string_view name);

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_ERROR_H_
