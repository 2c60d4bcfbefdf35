// A reference model of users, roles and permissions, written as plainly as possible from etcd's behavior (etcd: Users
// and roles). It reads messages with protobuf's own classes, and shares no code with the product's authorization. Only
// the keys of leases come from the product; lease/expires-on-time checks those.
#ifndef METASTORE_SIM_ORACLES_MODELS_ACCESS_MODEL_H_
#define METASTORE_SIM_ORACLES_MODELS_ACCESS_MODEL_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/auth/accounts.h"
#include "core/auth/tokens.h"
#include "core/base/error.h"
#include "core/kv/method.h"
#include "core/lease/lessor.h"
#include "sim/history/operation.h"

namespace metastore::sim {

/// None: permitted, or done.
using Ruling = std::optional<ErrorCode>;

/// What a request needs.
struct Wish {
  bool needs_user = true;
  bool needs_root = false;
  bool is_login = false;   ///< The entry that issues a token.
  bool is_ordered = true;  ///< It is checked in the order of the log, not by what its member has applied.
  bool reads_all_leases = false;
  auth::EmptyStart empty_start = auth::EmptyStart::permits_range;
  std::vector<KeyRange> reads;
  std::vector<KeyRange> writes;
  std::vector<std::int64_t> leases_read;
  std::vector<std::int64_t> leases_written;
  std::optional<std::string> about_user;
  std::optional<std::string> about_role;
};
Wish wish_of(kv::Method method, BytesView message);

struct Principal {
  std::string user;  ///< Empty: anonymous.
  std::uint64_t auth_revision = 0;
};

/// A client's request as it stands in the log.
struct LoggedRequest {
  kv::Method method;
  std::string message;
  Principal principal;
};
/// None for the entries that members propose themselves, and for those that protobuf cannot read.
std::optional<LoggedRequest> logged_request(BytesView entry);

class AccessModel {
 public:
  AccessModel() = default;
  /// Begins with the users, roles and tokens of a recorded member.
  AccessModel(const auth::Accounts& accounts, const auth::Tokens& tokens);

  bool is_root(const std::string& user) const { return users_.contains(user) && users_.at(user).contains("root"); }
  bool is_enabled() const { return is_enabled_; }
  std::uint64_t revision() const { return revision_; }
  Ruling rule(const Principal& principal, const Wish& wish, const lease::Lessor& leases) const;
  /// Executes a permitted request of the Auth service.
  Ruling execute(kv::Method method, BytesView message);
  /// The user of a token that was issued and not revoked.
  std::optional<std::string> user_of(BytesView digest) const;
  /// Whether the user was added, deleted or given a new password after the principal's revision.
  bool has_newer_password(const Principal& principal) const;

 private:
  /// The kind of access by key and range end.
  using Grants = std::map<std::pair<std::string, std::string>, int>;
  bool permits(const std::string& user, const KeyRange& range, int access, auth::EmptyStart empty_start) const;
  Ruling change_user(kv::Method method, const std::string& user, const std::string& role);
  Ruling change_role(kv::Method method, const std::string& role, BytesView message);

  bool is_enabled_ = false;
  std::uint64_t revision_ = 1;
  std::map<std::string, std::set<std::string>> users_;
  std::map<std::string, std::uint64_t> password_revisions_;
  std::map<std::string, Grants> roles_;
  std::map<std::string, std::string, std::less<>> tokens_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_ACCESS_MODEL_H_
