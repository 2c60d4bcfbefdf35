#include "sim/shrink/set_up.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/replica/stored/image_reader.h"

namespace metastore::sim {

std::vector<DraftStep> writes_after(const Replica& replica, std::int64_t known) {
  const mvcc::Store& store = replica.store();
  const std::vector<LeaseId> list = replica.lessor().list();
  const std::set<LeaseId> leases(list.begin(), list.end());
  std::map<std::int64_t, std::vector<TxnOp>> revisions;
  std::set<std::string> seen;
  for (const auto& [place, record] : records_by_revision(store, store.compact_revision())) {
    const std::string key(record.key());
    const std::int64_t revision = place.main.value();
    const std::int64_t created = record.tombstone() ? revision - 1 : record.create_revision().value();
    if (seen.insert(key).second && created > known && created < revision)
      revisions[created].emplace_back(Put{key, "compacted"});
    if (revision <= known) continue;
    if (record.tombstone()) {
      revisions[revision].emplace_back(Delete{{key, ""}});
    } else {
      revisions[revision].emplace_back(Put{.key = key,
                                           .value = std::string(store.values().recall_value(record)),
                                           .lease = leases.contains(record.lease()) ? record.lease().value() : 0});
    }
  }
  std::vector<DraftStep> steps;
  for (auto& [revision, operations] : revisions) {
    for (std::size_t i = 0; i < operations.size(); ++i) {
      if (i % std::max<std::uint64_t>(replica.config().limits.txn_ops_max, 1) == 0)
        steps.push_back({{Instant(), Ask{1, 2, usual_patience, Txn()}}, revision - 1, true});
      request_as<Txn>(steps.back())->success.push_back(std::move(operations[i]));
    }
  }
  return steps;
}

std::vector<CallAuth> calls_between(const auth::Accounts& from, const auth::Accounts& to) {
  using enum kv::Method;
  std::vector<CallAuth> calls;
  if (from.revision() == to.revision() && from.is_enabled() == to.is_enabled()) return calls;
  if (from.is_enabled()) calls.push_back({auth_disable});
  for (const auto& [name, user] : from.users()) calls.push_back({user_delete, name});
  for (const auto& [name, role] : from.roles()) calls.push_back({role_delete, "", name});
  for (const auto& [name, role] : to.roles()) {
    calls.push_back({role_add, "", name});
    for (const auth::Permission& one : role.permissions())
      calls.push_back({role_grant_permission, "", name, {one.key, one.range_end}, static_cast<int>(one.access)});
  }
  for (const auto& [name, user] : to.users()) {
    calls.push_back({.method = user_add, .name = name, .has_no_password = user.has_no_password});
    for (const std::string& role : user.roles) calls.push_back({user_grant_role, name, role});
  }
  if (to.is_enabled()) calls.push_back({auth_enable});
  return calls;
}

}  // namespace metastore::sim
