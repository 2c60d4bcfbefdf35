#include "sim/shrink/draft.h"

namespace metastore::sim {

void ActionFields::add(KeyRange& range) {
  ranges.push_back(range);
  keys.insert(keys.end(), {&range.begin, &range.end});
}

void ActionFields::add(Comparison& comparison) {
  using enum CompareTarget;
  comparisons.push_back(&comparison);
  add(comparison.keys);
  values.push_back(&comparison.value);
  if (comparison.target == lease) leases.push_back(&comparison.number);
  if (comparison.target == create || comparison.target == mod)
    (comparison.result == CompareResult::less ? first_revisions : last_revisions).push_back(&comparison.number);
}

template <typename Part>
void ActionFields::add(Part& part) {
  if constexpr (requires { part.request; }) visit([&](auto& request) { add(request); }, part.request);
  if constexpr (requires { part.keys; }) add(part.keys);
  if constexpr (requires { part.lease; }) leases.push_back(&part.lease);
  if constexpr (requires { part.revision; }) last_revisions.push_back(&part.revision);
  if constexpr (requires { part.start; }) first_revisions.push_back(&part.start);
  if constexpr (requires { part.member; }) member = &part.member;
  if constexpr (requires { part.caller; }) {
    caller = &part.caller;
    users.push_back(&part.caller.user);
  }
  if constexpr (requires { part.watcher; }) {
    watcher = &part.watcher;
    if constexpr (requires { part.id; }) watch_id = &part.id;
  } else if constexpr (requires { part.id; }) {
    leases.push_back(&part.id);
  } else if constexpr (std::is_same_v<Part, CallAuth>) {
    users.push_back(&part.name);
    roles.push_back(&part.role);
  } else if constexpr (std::is_same_v<Part, Put>) {
    ranges.push_back({part.key, ""});
    keys.push_back(&part.key);
    values.push_back(&part.value);
  } else if constexpr (std::is_same_v<Part, Get>) {
    list_limits.push_back(&part.limit);
    first_revisions.insert(first_revisions.end(), {&part.create_revision_min, &part.mod_revision_min});
    last_revisions.insert(last_revisions.end(), {&part.create_revision_max, &part.mod_revision_max});
  } else if constexpr (std::is_same_v<Part, std::vector<Txn>>) {
    add(part.front());
  } else if constexpr (std::is_same_v<Part, Txn>) {
    transactions.push_back(&part);
    for (Comparison& comparison : part.comparisons) add(comparison);
    for (std::vector<TxnOp>* branch : {&part.success, &part.failure}) {
      for (TxnOp& operation : *branch) visit([&](auto& one) { add(one); }, operation);
    }
  }
}

ActionFields::ActionFields(ActionKind& action) {
  visit([&](auto& kind) { add(kind); }, action);
}

}  // namespace metastore::sim
