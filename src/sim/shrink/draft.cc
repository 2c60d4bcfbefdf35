#include "sim/shrink/draft.h"

#include "sim/run/scenario.h"

namespace metastore::sim {

Draft Draft::of(Plan plan, std::vector<Action> actions) {
  Draft draft{.seed = std::exchange(plan.seed, story_plan().seed),
              .is_sequential = std::exchange(plan.is_sequential, false)};
  draft.settings = sim::settings(plan);
  for (Action& action : actions) draft.steps.push_back({std::move(action)});
  return draft;
}

std::optional<Plan> Draft::plan() const {
  Plan plan = story_plan();
  plan.seed = seed;
  plan.is_sequential = is_sequential;
  std::string lines;
  for (const std::string& line : settings) lines += line + "\n";
  return read_plan(lines, plan).empty() ? std::optional(plan) : std::nullopt;
}

std::vector<Action> Draft::actions() const {
  std::vector<Action> all;
  for (const DraftStep& step : steps) all.push_back(step.action);
  return all;
}

bool Draft::has_races() const {
  return !is_sequential || std::ranges::any_of(steps, [](const DraftStep& step) { return step.action.is_later; });
}

std::size_t Draft::faults() const {
  return static_cast<std::size_t>(std::ranges::count_if(steps, is_fault, &DraftStep::action));
}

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
