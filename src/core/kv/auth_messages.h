// The protobuf messages of the Auth service: its requests, and users and roles as etcd stores them. All requests have a
// few names and little else, so one struct serves them all.
#ifndef METASTORE_CORE_KV_AUTH_MESSAGES_H_
#define METASTORE_CORE_KV_AUTH_MESSAGES_H_

#include <cstdint>
#include <optional>

#include "core/auth/accounts.h"
#include "core/base/bytes.h"
#include "core/kv/method.h"
#include "core/mvcc/key_range.h"

namespace metastore::kv {

struct AuthRequest {
  Method method = Method::auth_status;
  BytesView user = {};
  BytesView role = {};
  BytesView password = {};  ///< Always empty in the core: login/authenticator.h takes it out.
  BytesView hash = {};      ///< The password's bcrypt hash in base64. In the entry of a login: the token's digest.
  bool has_no_password = false;
  std::optional<auth::Access> access = {};  ///< Of a permission to grant.
  mvcc::KeyRange range = {};                ///< Of a permission to grant or revoke.
};

/// Requires: `out.method` is set.
bool read(BytesView message, AuthRequest& out);
/// Whether requests of this method come with a password.
bool has_password(Method method);
/// Requires: has_password(request.method).
Bytes encode_without_password(const AuthRequest& request);

/// The method's field in InternalRaftRequest; 0 if it only reads. Requires: is_auth(method).
std::uint32_t auth_command_field(Method method);
std::optional<Method> auth_method_of(std::uint32_t command_tag);

/// authpb.User, authpb.Role and authpb.Permission.
Bytes encode_user(BytesView name, const auth::User& user);
Bytes encode_role(BytesView name, const auth::Role& role);
Bytes encode_permission(const auth::Permission& permission);
std::optional<auth::User> decode_user(BytesView message);
std::optional<auth::Role> decode_role(BytesView message);

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_AUTH_MESSAGES_H_
