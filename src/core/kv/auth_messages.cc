#include "core/kv/auth_messages.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

/// The field numbers of a request. No field has the number 0.
struct Layout {
  Method method;
  std::uint32_t command = 0;
  std::uint32_t user = 0;
  std::uint32_t role = 0;
  std::uint32_t password = 0;
  std::uint32_t hash = 0;
  std::uint32_t options = 0;
  std::uint32_t permission = 0;
  std::uint32_t key = 0;
  std::uint32_t range_end = 0;
};

constexpr Layout layouts[] = {
    {.method = Method::auth_enable, .command = proto::InternalRaftRequest::auth_enable},
    {.method = Method::auth_disable, .command = proto::InternalRaftRequest::auth_disable},
    {.method = Method::auth_status},
    {.method = Method::authenticate,
     .command = proto::InternalRaftRequest::authenticate,
     .user = proto::InternalAuthenticateRequest::name,
     .password = proto::InternalAuthenticateRequest::password,
     .hash = proto::InternalAuthenticateRequest::simple_token},
    {.method = Method::user_add,
     .command = proto::InternalRaftRequest::auth_user_add,
     .user = proto::AuthUserAddRequest::name,
     .password = proto::AuthUserAddRequest::password,
     .hash = proto::AuthUserAddRequest::hashedPassword,
     .options = proto::AuthUserAddRequest::options},
    {.method = Method::user_get, .user = proto::AuthUserGetRequest::name},
    {.method = Method::user_list},
    {.method = Method::user_delete,
     .command = proto::InternalRaftRequest::auth_user_delete,
     .user = proto::AuthUserDeleteRequest::name},
    {.method = Method::user_change_password,
     .command = proto::InternalRaftRequest::auth_user_change_password,
     .user = proto::AuthUserChangePasswordRequest::name,
     .password = proto::AuthUserChangePasswordRequest::password,
     .hash = proto::AuthUserChangePasswordRequest::hashedPassword},
    {.method = Method::user_grant_role,
     .command = proto::InternalRaftRequest::auth_user_grant_role,
     .user = proto::AuthUserGrantRoleRequest::user,
     .role = proto::AuthUserGrantRoleRequest::role},
    {.method = Method::user_revoke_role,
     .command = proto::InternalRaftRequest::auth_user_revoke_role,
     .user = proto::AuthUserRevokeRoleRequest::name,
     .role = proto::AuthUserRevokeRoleRequest::role},
    {.method = Method::role_add,
     .command = proto::InternalRaftRequest::auth_role_add,
     .role = proto::AuthRoleAddRequest::name},
    {.method = Method::role_get, .role = proto::AuthRoleGetRequest::role},
    {.method = Method::role_list},
    {.method = Method::role_delete,
     .command = proto::InternalRaftRequest::auth_role_delete,
     .role = proto::AuthRoleDeleteRequest::role},
    {.method = Method::role_grant_permission,
     .command = proto::InternalRaftRequest::auth_role_grant_permission,
     .role = proto::AuthRoleGrantPermissionRequest::name,
     .permission = proto::AuthRoleGrantPermissionRequest::perm},
    {.method = Method::role_revoke_permission,
     .command = proto::InternalRaftRequest::auth_role_revoke_permission,
     .role = proto::AuthRoleRevokePermissionRequest::role,
     .key = proto::AuthRoleRevokePermissionRequest::key,
     .range_end = proto::AuthRoleRevokePermissionRequest::range_end},
};

const Layout& layout_of(Method method) {
  const Layout* found = std::ranges::find(layouts, method, &Layout::method);
  ASSERT(found != std::end(layouts));
  return *found;
}

}  // namespace

bool read(BytesView message, AuthRequest& out) {
  const Layout& at = layout_of(out.method);
  const auto options = [&](BytesView bytes) {
    return read_fields(bytes, field(proto::UserAddOptions::no_password, out.has_no_password));
  };
  const auto permission = [&](BytesView bytes) {
    out.access = out.access.value_or(auth::Access::read);
    return read_fields(bytes, field(proto::Permission::permType, *out.access),
                       field(proto::Permission::key, out.range.key),
                       field(proto::Permission::range_end, out.range.end));
  };
  return read_fields(message, field(at.user, out.user), field(at.role, out.role), field(at.password, out.password),
                     field(at.hash, out.hash), part(at.options, options), part(at.permission, permission),
                     field(at.key, out.range.key), field(at.range_end, out.range.end)) &&
         is_utf8(out.user) && is_utf8(out.role);
}

bool has_password(Method method) { return is_auth(method) && layout_of(method).password != 0; }

Bytes encode_without_password(const AuthRequest& request) {
  const Layout& at = layout_of(request.method);
  return build_message([&](auto& out) {
    out.text(at.user, request.user);
    if (request.has_no_password) out.message(at.options, [&] { out.varint(proto::UserAddOptions::no_password, true); });
    out.text(at.hash, request.hash);
  });
}

std::uint32_t auth_command_field(Method method) { return layout_of(method).command; }

std::optional<Method> auth_method_of(std::uint32_t command_tag) {
  for (const Layout& layout : layouts) {
    if (bytes_tag(layout.command) == command_tag) return layout.method;
  }
  return std::nullopt;
}

Bytes encode_user(BytesView name, const auth::User& user) {
  return build_message([&](auto& out) {
    out.text(proto::User::name, name);
    out.text(proto::User::password, user.password_hash);
    for (const std::string& role : user.roles) out.part(proto::User::roles, role);
    out.message(proto::User::options, [&] { out.varint(proto::UserAddOptions::no_password, user.has_no_password); });
  });
}

Bytes encode_permission(const auth::Permission& permission) {
  return build_message([&](auto& out) {
    out.varint(proto::Permission::permType, permission.access);
    out.text(proto::Permission::key, permission.key);
    out.text(proto::Permission::range_end, permission.range_end);
  });
}

Bytes encode_role(BytesView name, const auth::Role& role) {
  return build_message([&](auto& out) {
    out.text(proto::Role::name, name);
    for (const auth::Permission& permission : role.permissions())
      out.part(proto::Role::keyPermission, encode_permission(permission).view());
  });
}

std::optional<auth::User> decode_user(BytesView message) {
  auth::User user;
  const auto role = [&](BytesView name) {
    user.roles.emplace(name);
    return true;
  };
  const auto options = [&](BytesView bytes) {
    return read_fields(bytes, field(proto::UserAddOptions::no_password, user.has_no_password));
  };
  if (!read_fields(message, field(proto::User::password, user.password_hash), part(proto::User::roles, role),
                   part(proto::User::options, options)))
    return std::nullopt;
  return user;
}

std::optional<auth::Role> decode_role(BytesView message) {
  std::vector<auth::Permission> permissions;
  const auto permission = [&](BytesView bytes) {
    auth::Permission& out = permissions.emplace_back();
    return read_fields(bytes, field(proto::Permission::permType, out.access), field(proto::Permission::key, out.key),
                       field(proto::Permission::range_end, out.range_end));
  };
  if (!read_fields(message, part(proto::Role::keyPermission, permission))) return std::nullopt;
  return auth::Role(std::move(permissions));
}

}  // namespace metastore::kv
