// Users, roles, and whether authentication is enabled (etcd: Users and roles). This is replicated state: only log
// entries change it. It does not know requests; kv/authorization.h judges those.
#ifndef METASTORE_CORE_AUTH_ACCOUNTS_H_
#define METASTORE_CORE_AUTH_ACCOUNTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/auth/caller.h"
#include "core/auth/role.h"
#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/result.h"

namespace metastore::auth {

/// The name of the user that must exist while authentication is enabled, and of the role that permits everything.
inline constexpr BytesView root = "root";
/// A name is part of the key of a row, which the engine limits.
inline constexpr std::size_t name_bytes_max = 500;

using Names = std::set<std::string, std::less<>>;

struct User {
  std::string password_hash;
  bool has_no_password = false;  ///< Only a certificate proves this user.
  Names roles = {};
  bool operator==(const User&) const = default;
  METASTORE_FIELDS(password_hash, has_no_password, roles);
};

/// Invariant: while authentication is enabled, the user root exists and has the role root.
class Accounts {
 public:
  Accounts() = default;
  Accounts(const Accounts&) = delete;
  Accounts& operator=(const Accounts&) = delete;

  bool is_enabled() const { return is_enabled_; }
  /// Rises with each change, except when authentication is enabled.
  std::uint64_t revision() const { return revision_; }
  /// Whether anything has ever changed. Until then there are no rows and the hash is 0, as in versions without users.
  bool is_used() const { return revision_ > 1; }
  const std::map<std::string, User, std::less<>>& users() const { return users_; }
  const std::map<std::string, Role, std::less<>>& roles() const { return roles_; }
  const User* find_user(BytesView name) const;
  const Role* find_role(BytesView name) const;
  /// Valid until the next change.   Requires: the user exists.
  std::span<const Role* const> roles_of(BytesView user) const;
  /// Whether any role has such a range.
  bool has_empty_start() const;
  std::uint64_t hash() const;
  /// Whether the caller's user is deleted, or may have got a new password since the login. Only this member knows the
  /// latter, so no entry may depend on it. After a start, each password counts as set at the loaded revision.
  bool is_outdated(const Caller& caller) const {
    return caller.kind == Caller::Kind::user && caller.proven_at < revision_ &&
           caller.proven_at < password_revision(caller.name.view());
  }

  Status<> enable();
  void disable();
  Status<> add_user(BytesView name, User user);
  Status<> delete_user(BytesView name);
  Status<> change_password(BytesView name, std::string password_hash);
  Status<> grant_role(BytesView name, BytesView role);
  Status<> revoke_role(BytesView name, BytesView role);
  Status<> add_role(BytesView name);
  Status<> delete_role(BytesView name);
  Status<> grant_permission(BytesView role, Permission permission);
  Status<> revoke_permission(BytesView role, BytesView key, BytesView range_end);

  /// These restore the state from rows, before hash() is first called.
  void restore(bool is_enabled, std::uint64_t revision) {
    is_enabled_ = is_enabled;
    revision_ = loaded_revision_ = revision;
    password_revisions_.clear();
  }
  void restore(BytesView name, User user);
  void restore(BytesView name, Role role) { roles_[std::string(name)] = std::move(role); }

  /// Replaces everything by the contents of `other`.
  void adopt(const Accounts& other);
  /// This state replaces `former`. Keeps what that knew about the passwords that are still the same.
  void continue_passwords(const Accounts& former);

  struct Changes {
    bool any = false;
    Names users;
    Names roles;
    METASTORE_FIELDS(any, users, roles);
  };
  /// What has changed since the last call; for a checkpoint.
  Changes take_changes() { return std::exchange(changes_, {}); }

 private:
  void on_change();
  void on_loaded();
  std::uint64_t password_revision(BytesView name) const;
  /// Ends a change that has set the user's password.
  Done commit_password(BytesView name);
  /// Returns false if there is no such user.
  bool erase_user(BytesView name);
  /// Ends a change of one user or role.
  Done commit(Names& changed, BytesView name);

  bool is_enabled_ = false;
  std::uint64_t revision_ = 1;
  std::map<std::string, User, std::less<>> users_;
  std::map<std::string, Role, std::less<>> roles_;
  std::set<std::pair<std::string, std::string>> grants_;  ///< Each role with each user that has it.
  Changes changes_;
  std::uint64_t loaded_revision_ = 0;
  std::map<std::string, std::uint64_t, std::less<>> password_revisions_;  ///< Of users. The default is the above.
  mutable std::optional<std::uint64_t> hash_;    ///< None: to be computed again since the last change.
  mutable std::optional<bool> has_empty_start_;  ///< The same.
  /// Of the users that have called since the last change. It saves a search for each role in each call.
  mutable std::map<std::string, std::vector<const Role*>, std::less<>> roles_of_;
  // Rebuilt: grants_, has_empty_start_, roles_of_.
  METASTORE_FIELDS(is_enabled_, revision_, users_, roles_, changes_, hash_, loaded_revision_, password_revisions_);
};

}  // namespace metastore::auth

#endif  // METASTORE_CORE_AUTH_ACCOUNTS_H_
