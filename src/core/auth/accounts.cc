#include "core/auth/accounts.h"

#include <xxhash.h>

#include "core/base/encoder.h"

namespace metastore::auth {
namespace {

template <typename Map>
auto* find_in(Map& map, BytesView name) {
  const auto found = map.find(name);
  return found == map.end() ? nullptr : &found->second;
}

}  // namespace

const User* Accounts::find_user(BytesView name) const { return find_in(users_, name); }
const Role* Accounts::find_role(BytesView name) const { return find_in(roles_, name); }

std::span<const Role* const> Accounts::roles_of(BytesView user) const {
  if (const auto* known = find_in(roles_of_, user)) return *known;
  std::vector<const Role*>& roles = roles_of_[std::string(user)];
  for (const std::string& name : find_user(user)->roles) {
    if (const Role* role = find_role(name)) roles.push_back(role);
  }
  return roles;
}

bool Accounts::has_empty_start() const {
  if (!has_empty_start_)
    has_empty_start_ = std::ranges::any_of(roles_, [](const auto& role) { return role.second.has_empty_start(); });
  return *has_empty_start_;
}

void Accounts::on_change() {
  changes_.any = true;
  hash_.reset();
  has_empty_start_.reset();
  roles_of_.clear();
}

void Accounts::on_loaded() {
  grants_.clear();
  for (const auto& [name, user] : users_) {
    for (const std::string& role : user.roles) grants_.emplace(role, name);
  }
}

void Accounts::restore(BytesView name, User user) {
  erase_user(name);
  for (const std::string& role : user.roles) grants_.emplace(role, name);
  users_.emplace(name, std::move(user));
}

bool Accounts::erase_user(BytesView name) {
  const auto found = users_.find(name);
  if (found == users_.end()) return false;
  for (const std::string& role : found->second.roles) grants_.erase({role, found->first});
  password_revisions_.erase(found->first);
  users_.erase(found);
  return true;
}

Done Accounts::commit(Names& changed, BytesView name) {
  changed.emplace(name);
  ++revision_;
  on_change();
  return {};
}

std::uint64_t Accounts::password_revision(BytesView name) const {
  const std::uint64_t* const known = find_in(password_revisions_, name);
  if (known != nullptr) return *known;
  return users_.contains(name) ? loaded_revision_ : revision_;
}

Done Accounts::commit_password(BytesView name) {
  password_revisions_[std::string(name)] = revision_ + 1;
  return commit(changes_.users, name);
}

void Accounts::continue_passwords(const Accounts& former) {
  for (const auto& [name, user] : users_) {
    const User* const before = former.find_user(name);
    if (before != nullptr && before->password_hash == user.password_hash)
      password_revisions_[name] = former.password_revision(name);
  }
}

void Accounts::adopt(const Accounts& other) {
  if (hash() == other.hash()) return;
  for (const Accounts* side : {&std::as_const(*this), &other}) {
    for (const auto& user : side->users_) changes_.users.insert(user.first);
    for (const auto& role : side->roles_) changes_.roles.insert(role.first);
  }
  restore(other.is_enabled_, other.revision_);
  users_ = other.users_;
  roles_ = other.roles_;
  grants_ = other.grants_;
  on_change();
}

Status<> Accounts::enable() {
  const User* user = find_user(root);
  if (user == nullptr) return ErrorCode::root_user_missing;
  if (!user->roles.contains(root)) return ErrorCode::root_role_missing;
  is_enabled_ = true;
  on_change();
  return Done{};
}

void Accounts::disable() {
  if (!std::exchange(is_enabled_, false)) return;
  ++revision_;
  on_change();
}

Status<> Accounts::add_user(BytesView name, User user) {
  if (name.empty()) return ErrorCode::user_empty;
  if (name.size() > name_bytes_max) return ErrorCode::name_too_long;
  if (users_.contains(name)) return ErrorCode::user_exists;
  restore(name, std::move(user));
  return commit_password(name);
}

Status<> Accounts::delete_user(BytesView name) {
  if (is_enabled_ && name == root) return ErrorCode::invalid_auth_management;
  if (!erase_user(name)) return ErrorCode::user_not_found;
  return commit(changes_.users, name);
}

Status<> Accounts::change_password(BytesView name, std::string password_hash) {
  User* user = find_in(users_, name);
  if (user == nullptr) return ErrorCode::user_not_found;
  if (!user->has_no_password) user->password_hash = std::move(password_hash);
  return commit_password(name);
}

Status<> Accounts::grant_role(BytesView name, BytesView role) {
  User* user = find_in(users_, name);
  if (user == nullptr) return ErrorCode::user_not_found;
  if (role != root && !roles_.contains(role)) return ErrorCode::role_not_found;
  if (!user->roles.emplace(role).second) return Done{};
  grants_.emplace(role, name);
  return commit(changes_.users, name);
}

Status<> Accounts::revoke_role(BytesView name, BytesView role) {
  if (is_enabled_ && name == root && role == root) return ErrorCode::invalid_auth_management;
  User* user = find_in(users_, name);
  if (user == nullptr) return ErrorCode::user_not_found;
  if (user->roles.erase(std::string(role)) == 0) return ErrorCode::role_not_granted;
  grants_.erase({std::string(role), std::string(name)});
  return commit(changes_.users, name);
}

Status<> Accounts::add_role(BytesView name) {
  if (name.empty()) return ErrorCode::role_empty;
  if (name.size() > name_bytes_max) return ErrorCode::name_too_long;
  if (!roles_.emplace(name, Role()).second) return ErrorCode::role_exists;
  return commit(changes_.roles, name);
}

Status<> Accounts::delete_role(BytesView name) {
  if (is_enabled_ && name == root) return ErrorCode::invalid_auth_management;
  const std::string role(name);
  if (roles_.erase(role) == 0) return ErrorCode::role_not_found;
  for (auto grant = grants_.lower_bound({role, {}}); grant != grants_.end() && grant->first == role;) {
    find_in(users_, grant->second)->roles.erase(role);
    changes_.users.insert(grant->second);
    grant = grants_.erase(grant);
  }
  return commit(changes_.roles, name);
}

Status<> Accounts::grant_permission(BytesView role, Permission permission) {
  const BytesView end = permission.range_end;
  if (permission.key.empty() || (!end.empty() && end != no_end && end <= permission.key)) {
    return ErrorCode::invalid_auth_management;
  }
  Role* found = find_in(roles_, role);
  if (found == nullptr) return ErrorCode::role_not_found;
  found->grant(std::move(permission));
  return commit(changes_.roles, role);
}

Status<> Accounts::revoke_permission(BytesView role, BytesView key, BytesView range_end) {
  Role* found = find_in(roles_, role);
  if (found == nullptr) return ErrorCode::role_not_found;
  if (!found->revoke(key, range_end)) return ErrorCode::permission_not_granted;
  return commit(changes_.roles, role);
}

std::uint64_t Accounts::hash() const {
  if (!is_used()) return 0;
  if (hash_.has_value()) return *hash_;
  std::string state;
  Encoder out(state);
  out.boolean(is_enabled_);
  out.u64(revision_);
  out.u64(users_.size());
  for (const auto& [name, user] : users_) {
    out.bytes(name);
    out.bytes(user.password_hash);
    out.boolean(user.has_no_password);
    out.u64(user.roles.size());
    for (const std::string& role : user.roles) out.bytes(role);
  }
  for (const auto& [name, role] : roles_) {
    out.bytes(name);
    out.u64(role.permissions().size());
    for (const Permission& permission : role.permissions()) {
      out.i64(static_cast<std::int64_t>(permission.access));
      out.bytes(permission.key);
      out.bytes(permission.range_end);
    }
  }
  return hash_.emplace(XXH3_64bits(state.data(), state.size()));
}

}  // namespace metastore::auth
