#include "core/kv/auth_messages.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "core/kv/fields.h"
#include "core/kv/message.h"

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
    {.method = Method::auth_enable, .command = 1000},
    {.method = Method::auth_disable, .command = 1011},
    {.method = Method::auth_status},
    {.method = Method::authenticate, .command = 1012, .user = 1, .password = 2, .hash = 3},
    {.method = Method::user_add, .command = 1100, .user = 1, .password = 2, .hash = 4, .options = 3},
    {.method = Method::user_get, .user = 1},
    {.method = Method::user_list},
    {.method = Method::user_delete, .command = 1101, .user = 1},
    {.method = Method::user_change_password, .command = 1103, .user = 1, .password = 2, .hash = 3},
    {.method = Method::user_grant_role, .command = 1104, .user = 1, .role = 2},
    {.method = Method::user_revoke_role, .command = 1105, .user = 1, .role = 2},
    {.method = Method::role_add, .command = 1200, .role = 1},
    {.method = Method::role_get, .role = 1},
    {.method = Method::role_list},
    {.method = Method::role_delete, .command = 1201, .role = 1},
    {.method = Method::role_grant_permission, .command = 1203, .role = 1, .permission = 2},
    {.method = Method::role_revoke_permission, .command = 1204, .role = 1, .key = 2, .range_end = 3},
};

const Layout& layout_of(Method method) {
  const Layout* found = std::ranges::find(layouts, method, &Layout::method);
  ASSERT(found != std::end(layouts));
  return *found;
}

}  // namespace

bool read(BytesView message, AuthRequest& out) {
  const Layout& at = layout_of(out.method);
  const auto options = [&](BytesView bytes) { return read_fields(bytes, field(1, out.has_no_password)); };
  const auto permission = [&](BytesView bytes) {
    out.access = out.access.value_or(auth::Access::read);
    return read_fields(bytes, field(1, *out.access), field(2, out.range.key), field(3, out.range.end));
  };
  return read_fields(message, field(at.user, out.user), field(at.role, out.role), field(at.password, out.password),
                     field(at.hash, out.hash), part(at.options, options), part(at.permission, permission),
                     field(at.key, out.range.key), field(at.range_end, out.range.end)) &&
         is_utf8(out.user) && is_utf8(out.role);
}

bool has_password(Method method) { return is_auth(method) && layout_of(method).password != 0; }

Bytes encode_without_password(const AuthRequest& request) {
  const Layout& at = layout_of(request.method);
  constexpr BytesView no_password_option = "\x08\x01";
  return build_message([&](auto& out) {
    out.text(at.user, request.user);
    if (request.has_no_password) out.part(at.options, no_password_option);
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
    out.text(1, name);
    out.text(2, user.password_hash);
    for (const std::string& role : user.roles) out.part(3, role);
    out.message(4, [&] { out.varint(1, user.has_no_password); });
  });
}

Bytes encode_permission(const auth::Permission& permission) {
  return build_message([&](auto& out) {
    out.varint(1, permission.access);
    out.text(2, permission.key);
    out.text(3, permission.range_end);
  });
}

Bytes encode_role(BytesView name, const auth::Role& role) {
  return build_message([&](auto& out) {
    out.text(1, name);
    for (const auth::Permission& permission : role.permissions()) out.part(2, encode_permission(permission).view());
  });
}

std::optional<auth::User> decode_user(BytesView message) {
  auth::User user;
  const auto role = [&](BytesView name) {
    user.roles.emplace(name);
    return true;
  };
  const auto options = [&](BytesView bytes) { return read_fields(bytes, field(1, user.has_no_password)); };
  if (!read_fields(message, field(2, user.password_hash), part(3, role), part(4, options))) return std::nullopt;
  return user;
}

std::optional<auth::Role> decode_role(BytesView message) {
  std::vector<auth::Permission> permissions;
  const auto permission = [&](BytesView bytes) {
    auth::Permission& out = permissions.emplace_back();
    return read_fields(bytes, field(1, out.access), field(2, out.key), field(3, out.range_end));
  };
  if (!read_fields(message, part(2, permission))) return std::nullopt;
  return auth::Role(std::move(permissions));
}

}  // namespace metastore::kv
