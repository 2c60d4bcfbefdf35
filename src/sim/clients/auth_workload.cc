#include "sim/clients/auth_workload.h"

#include <utility>

#include "core/proto/rpc.pb.h"
#include "sim/oracles/auth/access.h"

namespace metastore::sim {
namespace {

DrawnCall call_of(kv::Method method, const google::protobuf::MessageLite& message) {
  return {method, Bytes::copy_of(message.SerializeAsString())};
}

/// Most requests are up to two strings: a name, and a role or a password.
DrawnCall call_of(kv::Method method, const std::string& first = "", const std::string& second = "") {
  etcdserverpb::AuthUserGrantRoleRequest message;
  message.set_user(first);
  message.set_role(second);
  return call_of(method, message);
}

DrawnCall take_first(std::deque<DrawnCall>& calls) {
  DrawnCall call = std::move(calls.front());
  calls.pop_front();
  return call;
}

std::string role_name(std::uint64_t number) { return number == 0 ? "root" : "role " + std::to_string(number); }

}  // namespace

std::string AuthWorkload::draw_user() { return prng_.chance(1, 30) ? "" : user_name(prng_.below(users_ + 1)); }

std::string AuthWorkload::draw_role() {
  if (prng_.chance(1, 10)) return prng_.chance(1, 3) ? "" : "root";
  return role_name(1 + prng_.below(users_ + 1));
}

std::string AuthWorkload::draw_password() {
  return std::string(password_mark) + (prng_.chance(1, 6) ? "rare" : "usual");
}

KeyRange AuthWorkload::draw_keys() {
  const auto key = [this] { return "key/" + std::to_string(prng_.below(keys_)); };
  switch (prng_.below(10)) {
    case 0:
      return {prng_.chance(1, 4) ? "" : all_keys().begin, all_keys().end};
    case 1:
      return {"key/", "key0"};
    case 2:
      return {key(), all_keys().end};
    case 3:
      return {"key/", key()};
    case 4:
      return {key() + '\0', "key0"};
    case 5:
    case 6:
      return {key(), key()};
    default:
      return {key(), ""};
  }
}

DrawnCall AuthWorkload::draw_grant(const std::string& role) {
  const KeyRange keys = draw_keys();
  etcdserverpb::AuthRoleRevokePermissionRequest revoke;
  revoke.set_role(role);
  revoke.set_key(keys.begin);
  revoke.set_range_end(keys.end);
  revocations_.push_back(call_of(kv::Method::role_revoke_permission, revoke));
  etcdserverpb::AuthRoleGrantPermissionRequest grant;
  grant.set_name(role);
  grant.mutable_perm()->set_key(keys.begin);
  grant.mutable_perm()->set_range_end(keys.end);
  grant.mutable_perm()->set_permtype(static_cast<authpb::Permission::Type>(prng_.below(3)));
  if (prng_.chance(1, 40)) grant.clear_perm();
  return call_of(kv::Method::role_grant_permission, grant);
}

void AuthWorkload::begin_set_up() {
  for (std::uint64_t n = 0; n <= users_; ++n)
    queued_.push_back(call_of(kv::Method::user_add, user_name(n), draw_password()));
  for (std::uint64_t n = 0; n <= users_; ++n) {
    queued_.push_back(call_of(kv::Method::role_add, role_name(n)));
    for (int i = 0; i < 3; ++i) queued_.push_back(draw_grant(role_name(n)));
    queued_.push_back(call_of(kv::Method::user_grant_role, user_name(n), role_name(n)));
  }
  queued_.push_back(call_of(kv::Method::auth_enable));
}

DrawnCall AuthWorkload::draw_change() {
  if (!queued_.empty()) return take_first(queued_);
  const std::string user = draw_user();
  const std::string role = draw_role();
  const std::uint64_t percent = prng_.below(100);
  if (percent < 2) return call_of(kv::Method::auth_disable);
  if (percent < 12) return call_of(kv::Method::auth_enable);
  if (percent < 15) return call_of(kv::Method::user_delete, user);
  if (percent < 25) return call_of(kv::Method::user_add, user, draw_password());
  if (percent < 29) return call_of(kv::Method::user_change_password, user, draw_password());
  if (percent < 43) return call_of(kv::Method::user_grant_role, user, role);
  if (percent < 49) return call_of(kv::Method::user_revoke_role, user, role);
  if (percent < 52) return call_of(kv::Method::role_delete, role);
  if (percent < 62) return call_of(kv::Method::role_add, role);
  return prng_.below(revocations_.size() + 1) > 4 * users_ ? take_first(revocations_) : draw_grant(role);
}

DrawnCall AuthWorkload::draw_read() {
  constexpr kv::Method plain[] = {kv::Method::auth_status, kv::Method::user_list, kv::Method::role_list,
                                  kv::Method::status, kv::Method::member_list};
  if (prng_.chance(1, 5)) return call_of(plain[prng_.below(std::size(plain))]);
  if (prng_.chance(1, 8)) return call_of(kv::Method::user_get, draw_user());
  if (prng_.chance(1, 8)) return call_of(kv::Method::role_get, draw_role());
  const KeyRange keys = draw_keys();
  etcdserverpb::WatchRequest watch;
  watch.mutable_create_request()->set_key(keys.begin);
  watch.mutable_create_request()->set_range_end(keys.end);
  return call_of(kv::Method::watch, watch);
}

DrawnCall AuthWorkload::draw_login(const std::string& user) {
  return call_of(kv::Method::authenticate, user, draw_password());
}

}  // namespace metastore::sim
