#include "sim/oracles/models/access_model.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/proto/raft_internal.pb.h"
#include "core/proto/rpc.pb.h"

namespace metastore::sim {
namespace {

using kv::Method;

template <typename Message>
Message parsed(BytesView bytes) {
  Message message;
  ASSERT(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
  return message;
}

void add_to(Wish& wish, const etcdserverpb::RangeRequest& range) {
  wish.reads.push_back({range.key(), range.range_end()});
  if (!range.serializable()) wish.is_ordered = true;
}

void add_to(Wish& wish, const etcdserverpb::PutRequest& put) {
  wish.writes.push_back({put.key(), ""});
  if (put.prev_kv()) wish.reads.push_back(wish.writes.back());
  wish.leases_written.push_back(put.lease());
}

void add_to(Wish& wish, const etcdserverpb::DeleteRangeRequest& remove) {
  wish.writes.push_back({remove.key(), remove.range_end()});
  if (remove.prev_kv()) wish.reads.push_back(wish.writes.back());
}

void add_to(Wish& wish, const etcdserverpb::TxnRequest& txn) {
  for (const auto& compare : txn.compare()) wish.reads.push_back({compare.key(), compare.range_end()});
  if (!txn.compare().empty() && txn.success().empty() && txn.failure().empty()) wish.is_ordered = true;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const auto& operation : *branch) {
      if (!operation.has_request_range()) wish.is_ordered = true;
      if (operation.has_request_range()) add_to(wish, operation.request_range());
      if (operation.has_request_put()) add_to(wish, operation.request_put());
      if (operation.has_request_delete_range()) add_to(wish, operation.request_delete_range());
      if (operation.has_request_txn()) add_to(wish, operation.request_txn());
    }
  }
}

/// Every request of the Auth service has the name of its user or role in field 1.
std::string name_in(BytesView message) { return parsed<etcdserverpb::AuthUserGetRequest>(message).name(); }

}  // namespace

Wish wish_of(Method method, BytesView message) {
  Wish wish;
  switch (method) {
    case Method::range:
    case Method::range_stream:
      wish.is_ordered = false;
      add_to(wish, parsed<etcdserverpb::RangeRequest>(message));
      break;
    case Method::put:
      add_to(wish, parsed<etcdserverpb::PutRequest>(message));
      break;
    case Method::delete_range:
      add_to(wish, parsed<etcdserverpb::DeleteRangeRequest>(message));
      break;
    case Method::txn:
      wish.is_ordered = false;
      add_to(wish, parsed<etcdserverpb::TxnRequest>(message));
      break;
    case Method::watch: {
      const auto create = parsed<etcdserverpb::WatchRequest>(message).create_request();
      wish.reads.push_back({std::max(create.key(), all_keys().begin), create.range_end()});
      wish.is_ordered = false;
      break;
    }
    case Method::lease_grant:
      break;
    case Method::lease_revoke:
    case Method::lease_keep_alive:
      wish.leases_written.push_back(parsed<etcdserverpb::LeaseRevokeRequest>(message).id());
      break;
    case Method::lease_time_to_live:
      if (const auto asked = parsed<etcdserverpb::LeaseTimeToLiveRequest>(message); asked.keys())
        wish.leases_read.push_back(asked.id());
      break;
    case Method::lease_leases:
      wish.reads_all_leases = true;
      [[fallthrough]];
    case Method::status:
    case Method::member_list:
      wish.is_ordered = false;
      break;
    case Method::alarm:
      wish.needs_root = parsed<etcdserverpb::AlarmRequest>(message).action() != etcdserverpb::AlarmRequest::GET;
      break;
    case Method::authenticate:
      wish.needs_user = wish.is_login =
          !parsed<etcdserverpb::InternalAuthenticateRequest>(message).simple_token().empty();
      break;
    case Method::auth_status:
      wish.needs_user = false;
      break;
    default:
      wish.needs_root = true;
      wish.is_ordered = kv::is_auth(method) || method == Method::compact;
      if (method == Method::user_get) wish.about_user = name_in(message);
      if (method == Method::role_get) wish.about_role = name_in(message);
  }
  return wish;
}

std::optional<LoggedRequest> logged_request(BytesView entry) {
  etcdserverpb::InternalRaftRequest in;
  if (!in.ParseFromArray(entry.data(), static_cast<int>(entry.size())) || in.header().is_member()) return std::nullopt;
  const auto of = [&](Method method, const google::protobuf::MessageLite& body) {
    return LoggedRequest{method, body.SerializeAsString(), {in.header().username(), in.header().auth_revision()}};
  };
  if (in.has_put()) return of(Method::put, in.put());
  if (in.has_delete_range()) return of(Method::delete_range, in.delete_range());
  if (in.has_txn()) return of(Method::txn, in.txn());
  if (in.has_compaction()) return of(Method::compact, in.compaction());
  if (in.has_lease_grant()) return of(Method::lease_grant, in.lease_grant());
  if (in.has_lease_revoke()) return of(Method::lease_revoke, in.lease_revoke());
  if (in.has_alarm()) return of(Method::alarm, in.alarm());
  if (in.has_auth_enable()) return of(Method::auth_enable, in.auth_enable());
  if (in.has_auth_disable()) return of(Method::auth_disable, in.auth_disable());
  if (in.has_authenticate()) return of(Method::authenticate, in.authenticate());
  if (in.has_auth_user_add()) return of(Method::user_add, in.auth_user_add());
  if (in.has_auth_user_delete()) return of(Method::user_delete, in.auth_user_delete());
  if (in.has_auth_user_change_password()) return of(Method::user_change_password, in.auth_user_change_password());
  if (in.has_auth_user_grant_role()) return of(Method::user_grant_role, in.auth_user_grant_role());
  if (in.has_auth_user_revoke_role()) return of(Method::user_revoke_role, in.auth_user_revoke_role());
  if (in.has_auth_role_add()) return of(Method::role_add, in.auth_role_add());
  if (in.has_auth_role_delete()) return of(Method::role_delete, in.auth_role_delete());
  if (in.has_auth_role_grant_permission()) return of(Method::role_grant_permission, in.auth_role_grant_permission());
  if (in.has_auth_role_revoke_permission()) return of(Method::role_revoke_permission, in.auth_role_revoke_permission());
  return std::nullopt;
}

AccessModel::AccessModel(const auth::Accounts& accounts, const auth::Tokens& tokens)
    : is_enabled_(accounts.is_enabled()), revision_(accounts.revision()) {
  Fields::visit(tokens, [this](std::string_view, const auto& known) {
    for (const auto& token : known) tokens_[token.digest] = token.user.view();
  });
  for (const auto& [name, user] : accounts.users()) users_[name] = {user.roles.begin(), user.roles.end()};
  for (const auto& [name, role] : accounts.roles()) {
    Grants& grants = roles_[name];
    for (const auth::Permission& one : role.permissions())
      grants[{one.key, one.range_end}] = static_cast<int>(one.access);
  }
}

bool AccessModel::permits(const std::string& user, const KeyRange& range, int access,
                          auth::EmptyStart empty_start) const {
  std::vector<KeyRange> granted;
  for (const std::string& role : users_.at(user)) {
    if (!roles_.contains(role)) continue;
    for (const auto& [keys, kind] : roles_.at(role)) {
      if (keys.first.empty() && empty_start == auth::EmptyStart::permits_nothing) continue;
      if (kind == access || kind == authpb::Permission::READWRITE) granted.push_back({keys.first, keys.second});
    }
  }
  const auto is_granted = [&](const std::string& key) {
    return std::ranges::any_of(granted, [&](const KeyRange& keys) { return keys.contains(key); });
  };
  // A gap begins at the range's first key, or right behind a grant.
  return is_granted(range.begin) && std::ranges::all_of(granted, [&](const KeyRange& keys) {
           const std::string behind = keys.end.empty() ? keys.begin + '\0' : keys.end;
           return !range.contains(behind) || is_granted(behind);
         });
}

Ruling AccessModel::rule(const Principal& principal, const Wish& wish, const lease::Lessor& leases) const {
  if (!is_enabled_ || !wish.needs_user) return std::nullopt;
  if (principal.user.empty()) return ErrorCode::user_empty;
  const auto user = users_.find(principal.user);
  const bool is_root = this->is_root(principal.user);
  if (wish.needs_root) {
    if (user == users_.end()) return ErrorCode::user_not_found;
    const bool is_own =
        wish.about_user == principal.user || (wish.about_role && user->second.contains(*wish.about_role));
    return is_root || is_own ? Ruling() : ErrorCode::permission_denied;
  }
  const auto with_keys = [&](std::vector<KeyRange> ranges, const std::vector<std::int64_t>& ids, bool of_all) {
    std::vector<LeaseId> named = of_all ? leases.list() : std::vector<LeaseId>(ids.begin(), ids.end());
    if (is_root) named.clear();
    for (const LeaseId lease : named) {
      const auto keys = leases.keys(lease);
      for (std::size_t i = 0; keys && i < keys.value().size(); ++i)
        ranges.push_back({std::string(keys.value()[i]), ""});
    }
    return ranges;
  };
  const std::vector<KeyRange> reads = with_keys(wish.reads, wish.leases_read, wish.reads_all_leases);
  const std::vector<KeyRange> writes = with_keys(wish.writes, wish.leases_written, false);
  if (reads.empty() && writes.empty() && !wish.is_login) return std::nullopt;
  if (principal.auth_revision < revision_) return ErrorCode::auth_old_revision;
  if (is_root) return std::nullopt;
  if (user == users_.end()) return ErrorCode::permission_denied;
  for (const KeyRange& range : reads) {
    if (!permits(principal.user, range, authpb::Permission::READ, wish.empty_start))
      return ErrorCode::permission_denied;
  }
  for (const KeyRange& range : writes) {
    if (!permits(principal.user, range, authpb::Permission::WRITE, wish.empty_start))
      return ErrorCode::permission_denied;
  }
  return std::nullopt;
}

Ruling AccessModel::execute(Method method, BytesView message) {
  const std::string name = name_in(message);
  switch (method) {
    case Method::auth_enable:
      if (!users_.contains("root")) return ErrorCode::root_user_missing;
      if (!users_["root"].contains("root")) return ErrorCode::root_role_missing;
      is_enabled_ = true;
      return std::nullopt;
    case Method::auth_disable:
      if (is_enabled_) ++revision_;
      is_enabled_ = false;
      tokens_.clear();
      return std::nullopt;
    case Method::authenticate:
      if (!is_enabled_) return ErrorCode::auth_not_enabled;
      tokens_[parsed<etcdserverpb::InternalAuthenticateRequest>(message).simple_token()] = name;
      return std::nullopt;
    case Method::role_add:
    case Method::role_delete:
    case Method::role_grant_permission:
    case Method::role_revoke_permission:
      return change_role(method, name, message);
    default:
      return change_user(method, name, parsed<etcdserverpb::AuthUserGrantRoleRequest>(message).role());
  }
}

Ruling AccessModel::change_user(Method method, const std::string& user, const std::string& role) {
  const bool demotes = method == Method::user_delete || (method == Method::user_revoke_role && role == "root");
  if (is_enabled_ && user == "root" && demotes) return ErrorCode::invalid_auth_management;
  if (method == Method::user_add) {
    if (user.empty()) return ErrorCode::user_empty;
    if (!users_.try_emplace(user).second) return ErrorCode::user_exists;
  } else if (!users_.contains(user)) {
    return ErrorCode::user_not_found;
  } else if (method == Method::user_grant_role) {
    if (role != "root" && !roles_.contains(role)) return ErrorCode::role_not_found;
    if (!users_[user].insert(role).second) return std::nullopt;
  } else if (method == Method::user_revoke_role) {
    if (users_[user].erase(role) == 0) return ErrorCode::role_not_granted;
  } else {
    std::erase_if(tokens_, [&](const auto& token) { return token.second == user; });
    if (method == Method::user_delete) users_.erase(user);
  }
  ++revision_;
  if (method != Method::user_grant_role && method != Method::user_revoke_role) password_revisions_[user] = revision_;
  return std::nullopt;
}

bool AccessModel::has_newer_password(const Principal& principal) const {
  const auto found = password_revisions_.find(principal.user);
  return found != password_revisions_.end() && principal.auth_revision < found->second;
}

Ruling AccessModel::change_role(Method method, const std::string& role, BytesView message) {
  if (method == Method::role_add) {
    if (role.empty()) return ErrorCode::role_empty;
    if (!roles_.try_emplace(role).second) return ErrorCode::role_exists;
  } else if (method == Method::role_delete) {
    if (is_enabled_ && role == "root") return ErrorCode::invalid_auth_management;
    if (roles_.erase(role) == 0) return ErrorCode::role_not_found;
    for (auto& [user, roles] : users_) roles.erase(role);
  } else if (method == Method::role_grant_permission) {
    const auto grant = parsed<etcdserverpb::AuthRoleGrantPermissionRequest>(message);
    if (!grant.has_perm()) return ErrorCode::permission_not_given;
    const KeyRange keys{grant.perm().key(), grant.perm().range_end()};
    if (keys.begin.empty() || !keys.contains(keys.begin)) return ErrorCode::invalid_auth_management;
    if (!roles_.contains(role)) return ErrorCode::role_not_found;
    roles_[role][{keys.begin, keys.end}] = grant.perm().permtype();
  } else {
    const auto revoke = parsed<etcdserverpb::AuthRoleRevokePermissionRequest>(message);
    if (!roles_.contains(role)) return ErrorCode::role_not_found;
    if (roles_[role].erase({revoke.key(), revoke.range_end()}) == 0) return ErrorCode::permission_not_granted;
  }
  ++revision_;
  return std::nullopt;
}

std::optional<std::string> AccessModel::user_of(BytesView digest) const {
  const auto found = tokens_.find(digest);
  return found == tokens_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace metastore::sim
