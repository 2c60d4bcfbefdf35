#include "core/kv/authorization.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>

namespace metastore::kv {
namespace {

using auth::Access;

enum class Rank : std::uint8_t {
  anyone,
  user,
  current_user,  ///< Users and roles have not changed since the user was proven.
  root,
};

struct Need {
  Variant<mvcc::KeyRange, LeaseId> keys;  ///< A lease stands for the keys that are attached to it.
  Access access;
};

/// A flattened request.
struct Demand {
  const lease::Lessor& lessor;
  auth::EmptyStart rule;
  Rank rank = Rank::anyone;
  absl::InlinedVector<Need, 3> needs = {};
  BytesView unless_user = {};  ///< This user need not be root.
  BytesView unless_role = {};  ///< A user with this role need not be root.

  void raise(Rank wanted) { rank = std::max(rank, wanted); }
  void need(mvcc::KeyRange range, Access access) {
    raise(Rank::current_user);
    needs.push_back({range, access});
  }
  void need(LeaseId lease, Access access) {
    raise(Rank::user);
    if (lessor.first_key(lease, "").has_value()) needs.push_back({lease, access});
  }

  void operator()(const RangeRequest& request) { need(request.range, Access::read); }
  void operator()(const PutRequest& request) {
    need({request.key, {}}, Access::write);
    if (request.prev_kv) need({request.key, {}}, Access::read);
    // A foreign key on a lease would keep the lease's users from renewing and revoking it.
    need(LeaseId(request.lease), Access::write);
  }
  void operator()(const DeleteRangeRequest& request) {
    need(request.range, Access::write);
    if (request.prev_kv) need(request.range, Access::read);
  }
  void operator()(const TxnRequest& request) {
    raise(Rank::user);
    for (const Compare& compare : request.compare) need(compare.range, Access::read);
    for (const Operation& operation : request.success) visit(*this, operation.request);
    for (const Operation& operation : request.failure) visit(*this, operation.request);
  }
  void operator()(const LeaseGrantRequest&) { raise(Rank::user); }
  void operator()(const LeaseRevokeRequest& request) { need(LeaseId(request.id), Access::write); }
  void operator()(const LeaseKeepAliveRequest& request) { need(LeaseId(request.id), Access::write); }
  void operator()(const LeaseTimeToLiveRequest& request) {
    raise(Rank::user);
    if (request.keys) need(LeaseId(request.id), Access::read);
  }
  void operator()(const LeaseLeasesRequest&) {
    raise(Rank::user);
    for (const LeaseId lease : lessor.list()) need(lease, Access::read);
  }
  void operator()(const MemberListRequest&) { raise(Rank::user); }
  void operator()(const StatusRequest&) { raise(Rank::user); }
  void operator()(const AlarmRequest& request) { raise(request.action == AlarmAction::get ? Rank::user : Rank::root); }
  void operator()(const HealthCheckRequest&) {}
  void operator()(const AuthRequest& request) {
    if (request.method == Method::auth_status) return;
    // A login begins without a user. The entry that issues its token names the user whose password was checked.
    if (request.method == Method::authenticate) return raise(request.hash.empty() ? Rank::anyone : Rank::current_user);
    raise(Rank::root);
    if (request.method == Method::user_get) unless_user = request.user;
    if (request.method == Method::role_get) unless_role = request.role;
  }
  // No RPC becomes one of these commands.
  void operator()(const ClusterVersion&) {}
  void operator()(const MemberAttributes&) {}
  void operator()(const StateHashPoint&) {}
  void operator()(const LeaseCheckpoint&) {}
  void operator()(const RevisionRaise&) {}

  void operator()(const auto&) { raise(Rank::root); }
};

/// Jumps from one permitted interval to the next, so the cost does not grow with the number of keys. `lessor` may be
/// null for a range.
bool is_met(const Need& need, std::span<const auth::Role* const> roles, auth::EmptyStart rule,
            const lease::Lessor* lessor) {
  const auto first_needed = [&](BytesView from) -> std::optional<BytesView> {
    if (const auto* lease = get_if<LeaseId>(&need.keys)) return lessor->first_key(*lease, from);
    const auto& range = get_as<mvcc::KeyRange>(need.keys);
    if (from.empty()) return range.key;
    return range.contains(from) ? std::optional(from) : std::nullopt;
  };
  for (std::optional<BytesView> key = first_needed(""); key.has_value();) {
    std::optional<BytesView> end;
    for (auto role = roles.begin(); role != roles.end() && !end; ++role) end = (*role)->reach(*key, need.access, rule);
    if (!end.has_value()) return false;
    if (*end == auth::no_end) break;
    key = first_needed(*end);
  }
  return true;
}

std::optional<ErrorCode> judge(const auth::Accounts& accounts, const auth::Caller& caller, const Demand& demand) {
  if (demand.rank == Rank::anyone || caller.kind == auth::Caller::Kind::member) return std::nullopt;
  if (caller.kind == auth::Caller::Kind::anonymous) return ErrorCode::user_empty;
  if (caller.kind != auth::Caller::Kind::user) return ErrorCode::invalid_auth_token;
  const auth::User* user = accounts.find_user(caller.name.view());
  const bool is_root = user != nullptr && user->roles.contains(auth::root);
  if (demand.rank == Rank::root) {
    if (user == nullptr) return ErrorCode::user_not_found;
    if (is_root || caller.name.view() == demand.unless_user || user->roles.contains(demand.unless_role))
      return std::nullopt;
    return ErrorCode::permission_denied;
  }
  if (demand.rank == Rank::user && (is_root || demand.needs.empty())) return std::nullopt;
  if (caller.proven_at < accounts.revision()) return ErrorCode::auth_old_revision;
  if (user == nullptr) return ErrorCode::permission_denied;
  const auto meets = [&](const Need& need) {
    return is_met(need, accounts.roles_of(caller.name.view()), demand.rule, &demand.lessor);
  };
  if (is_root || std::ranges::all_of(demand.needs, meets)) return std::nullopt;
  return ErrorCode::permission_denied;
}

std::optional<ErrorCode> flatten_and_judge(const auth::Accounts& accounts, const lease::Lessor& lessor,
                                           const auth::Caller& caller, const auto& body, auth::EmptyStart rule) {
  if (!accounts.is_enabled()) return std::nullopt;
  Demand demand{lessor, rule};
  visit(demand, body);
  return judge(accounts, caller, demand);
}

}  // namespace

std::optional<ErrorCode> denial(const auth::Accounts& accounts, const lease::Lessor& lessor, const auth::Caller& caller,
                                const Request::Body& request) {
  return flatten_and_judge(accounts, lessor, caller, request, auth::EmptyStart::permits_nothing);
}

std::optional<ErrorCode> denial(const auth::Accounts& accounts, const lease::Lessor& lessor, const Command& command,
                                auth::EmptyStart rule) {
  return flatten_and_judge(accounts, lessor, command.caller, command.body, rule);
}

bool may_still_read(const auth::Accounts& accounts, const auth::Caller& caller, mvcc::KeyRange range) {
  if (caller.kind != auth::Caller::Kind::user) return caller.kind == auth::Caller::Kind::member;
  const auth::User* user = accounts.find_user(caller.name.view());
  if (user == nullptr || accounts.is_outdated(caller)) return false;
  return user->roles.contains(auth::root) || is_met({range, Access::read}, accounts.roles_of(caller.name.view()),
                                                    auth::EmptyStart::permits_nothing, nullptr);
}

}  // namespace metastore::kv
