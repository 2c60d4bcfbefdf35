#include "sim/shrink/resolver.h"

#include <algorithm>
#include <span>
#include <tuple>

namespace metastore::sim {
namespace {

/// The same comparison, with the key's own number and value as its operands.
Comparison with_actual_operand(const mvcc::Store& store, Revision revision, Comparison comparison) {
  comparison.number = 0;
  comparison.value.clear();
  if (const mvcc::Record record = store.get(comparison.keys.begin, revision)) {
    const std::int64_t numbers[] = {record.version(), record.create_revision().value(), record.mod_revision().value(),
                                    0, record.lease().value()};
    comparison.number = numbers[static_cast<std::size_t>(comparison.target)];
    if (comparison.target == CompareTarget::value) comparison.value = store.values().recall_value(record);
  }
  return comparison;
}

void restore_order(const mvcc::Store& store, Comparison& comparison, int order) {
  if (order_at(store, store.current_revision(), comparison) == order) return;
  comparison = with_actual_operand(store, store.current_revision(), comparison);
  if (comparison.target != CompareTarget::value) {
    if (comparison.number != INT64_MIN && comparison.number != INT64_MAX) comparison.number -= order;
  } else if (order != 0) {
    comparison.value = order < 0 ? comparison.value + "x" : "";
  }
}

}  // namespace

int order_at(const mvcc::Store& store, Revision revision, const Comparison& comparison) {
  const Comparison actual = with_actual_operand(store, revision, comparison);
  const std::strong_ordering order = comparison.target == CompareTarget::value ? actual.value <=> comparison.value
                                                                               : actual.number <=> comparison.number;
  return order < 0 ? -1 : order > 0 ? 1 : 0;
}

Resolver::Resolver(const Draft& draft, Simulation& simulation, Echo echo)
    : draft_(draft), simulation_(simulation), echo_(std::move(echo)) {
  simulation.play(draft.actions(), this);
  simulation.conclude();
}

const mvcc::Store* Resolver::store() const {
  const mvcc::Store* newest = nullptr;
  for (const auto& machine : simulation_.machines()) {
    if (machine->is_down() || !machine->replica().has_store()) continue;
    const mvcc::Store& one = machine->replica().store();
    if (newest == nullptr || one.current_revision() > newest->current_revision()) newest = &one;
  }
  return newest;
}

std::int64_t Resolver::translate(std::int64_t recorded, const DraftStep& step) const {
  if (recorded <= 0 || recorded > INT64_MAX / 2) return recorded;
  if (recorded >= step.revision) return revisions_.back() + (recorded - step.revision);
  const auto next = std::ranges::lower_bound(draft_.steps, recorded, {}, &DraftStep::revision);
  const auto i = static_cast<std::size_t>(next - draft_.steps.begin());
  if (i == 0 || next->revision == recorded) return revisions_[i];
  return std::min(revisions_[i], revisions_[i - 1] + (recorded - draft_.steps[i - 1].revision));
}

void Resolver::run() {
  const DraftStep& step = draft_.steps[revisions_.size()];
  const mvcc::Store* const newest = store();
  const std::int64_t former = revisions_.empty() ? 1 : revisions_.back();
  revisions_.push_back(newest != nullptr ? std::max(former, newest->current_revision().value()) : former);
  if (step.revision > 0) translate(step, newest);
  if (echo_) echo_(simulation_.next_action(), revisions_.back());
}

void Resolver::translate(const DraftStep& step, const mvcc::Store* newest) {
  const ActionFields fields(simulation_.next_action().kind);
  const auto identity = [](const Comparison& one) { return std::tie(one.keys, one.target, one.number, one.value); };
  std::vector<std::pair<Comparison*, int>> orders;
  for (Comparison* comparison : fields.comparisons) {
    for (const DraftStep::Outcome& outcome : step.outcomes) {
      if (identity(outcome.comparison) == identity(*comparison)) orders.emplace_back(comparison, outcome.order);
    }
  }
  for (std::int64_t* last : fields.last_revisions) *last = translate(*last, step);
  for (std::int64_t* first : fields.first_revisions) *first = *first > 0 ? translate(*first - 1, step) + 1 : *first;
  if (newest == nullptr) return;
  for (const auto& [comparison, order] : orders) restore_order(*newest, *comparison, order);
}

}  // namespace metastore::sim
