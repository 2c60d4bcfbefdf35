#include "core/kv/auth_service.h"

#include <string>
#include <utility>

#include "core/base/assert.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

/// Never the hash of a password or of a token. Source: the names in etcd's server/auth/store.go.
std::vector<LogField> logged_fields(const AuthRequest& request) {
  std::vector<LogField> fields;
  const auto add = [&fields](std::string_view name, std::string_view value) {
    if (!value.empty()) fields.push_back({name, std::string(value)});
  };
  add("user-name", request.user);
  add("role-name", request.role);
  if (request.method == Method::user_grant_role) add("added-role-name", request.role);
  if (request.method == Method::user_revoke_role) add("revoked-role-name", request.role);
  if (request.access == auth::Access::read) add("permission-name", "READ");
  if (request.access == auth::Access::write) add("permission-name", "WRITE");
  if (request.access == auth::Access::read_write) add("permission-name", "READWRITE");
  const auto& [key, range_end] = request.range;
  add("key", to_notation(key));
  add("range-end", to_notation(range_end));
  return fields;
}

template <typename Out>
void write_auth_fields(Out& out, const auth::Accounts& accounts, const AuthRequest& request) {
  const auth::User* user = accounts.find_user(request.user);
  const auth::Role* role = accounts.find_role(request.role);
  if (request.method == Method::auth_status) {
    out.varint(proto::AuthStatusResponse::enabled, accounts.is_enabled());
    out.varint(proto::AuthStatusResponse::authRevision, accounts.revision());
  } else if (request.method == Method::user_get && user != nullptr) {
    for (const std::string& name : user->roles) out.part(proto::AuthUserGetResponse::roles, name);
  } else if (request.method == Method::user_list) {
    for (const auto& named : accounts.users()) out.part(proto::AuthUserListResponse::users, named.first);
  } else if (request.method == Method::role_get && role != nullptr) {
    const std::vector<auth::Permission> everything = {{auth::Access::read_write, "", std::string(auth::no_end)}};
    for (const auth::Permission& permission : request.role == auth::root ? everything : role->permissions())
      out.part(proto::AuthRoleGetResponse::perm, encode_permission(permission).view());
  } else if (request.method == Method::role_list) {
    for (const auto& named : accounts.roles()) out.part(proto::AuthRoleListResponse::roles, named.first);
  }
}

}  // namespace

Result<LogLine> apply_auth(auth::Accounts& accounts, auth::Tokens& tokens, const AuthRequest& request, Instant now) {
  const auto logged = [&](const Status<>& status, std::string_view message,
                          LogLevel level = LogLevel::info) -> Result<LogLine> {
    TRY(status);
    return LogLine{level, message, logged_fields(request)};
  };
  const auto revoking_tokens = [&](const Status<>& status) {
    if (status) tokens.revoke(request.user);
    return status;
  };
  const std::optional<std::string> hash = decode_base64(request.has_no_password ? "" : request.hash);
  const auto& [key, range_end] = request.range;
  switch (request.method) {
    case Method::auth_enable:
      return logged(accounts.enable(), "enabled authentication");
    case Method::auth_disable:
      accounts.disable();
      tokens = {};
      return logged(Done{}, "disabled authentication");
    case Method::authenticate:
      if (!accounts.is_enabled()) return ErrorCode::auth_not_enabled;
      tokens.issue(request.hash, request.user, now);
      return logged(Done{}, "authenticated a user", LogLevel::debug);
    case Method::user_add:
      if (!hash.has_value()) return ErrorCode::no_password_user;
      return logged(accounts.add_user(request.user, {*hash, request.has_no_password}), "added a user");
    case Method::user_delete:
      return logged(revoking_tokens(accounts.delete_user(request.user)), "deleted a user");
    case Method::user_change_password:
      if (!hash.has_value()) return ErrorCode::no_password_user;
      return logged(revoking_tokens(accounts.change_password(request.user, *hash)), "changed a password of a user");
    case Method::user_grant_role:
      return logged(accounts.grant_role(request.user, request.role), "granted a role to a user");
    case Method::user_revoke_role:
      return logged(accounts.revoke_role(request.user, request.role), "revoked a role from a user");
    case Method::role_add:
      return logged(accounts.add_role(request.role), "created a role");
    case Method::role_delete:
      return logged(accounts.delete_role(request.role), "deleted a role");
    case Method::role_grant_permission:
      if (!request.access.has_value()) return ErrorCode::permission_not_given;
      return logged(
          accounts.grant_permission(request.role, {*request.access, std::string(key), std::string(range_end)}),
          "granted/updated a permission to a user");
    case Method::role_revoke_permission:
      return logged(accounts.revoke_permission(request.role, key, range_end), "revoked a permission on range");
    default:
      UNREACHABLE();
  }
}

Result<Bytes> auth_response(const auth::Accounts& accounts, const AuthRequest& request, const Header& header,
                            Revision revision) {
  if (request.method == Method::user_get && accounts.find_user(request.user) == nullptr)
    return ErrorCode::user_not_found;
  if (request.method == Method::role_get && accounts.find_role(request.role) == nullptr)
    return ErrorCode::role_not_found;
  return build_message([&](auto& out) {
    write_header(out, header, revision);
    write_auth_fields(out, accounts, request);
  });
}

std::uint64_t listed_auth_bytes(const auth::Accounts& accounts, const AuthRequest& request) {
  MessageSizer out;
  write_auth_fields(out, accounts, request);
  return out.size();
}

}  // namespace metastore::kv
