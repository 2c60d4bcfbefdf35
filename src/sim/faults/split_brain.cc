#include "sim/faults/split_brain.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {
namespace {

/// In election timeouts: how long the others may take to elect a leader, and how long both leaders have for the
/// changes.
constexpr std::int64_t timeouts_to_elect = 4;
constexpr std::int64_t timeouts_max = 6;
/// How often in an election timeout it checks whether the split is over.
constexpr std::int64_t looks_a_timeout = 16;
/// The longest time until an only voter loses its power, in operations of its disk.
constexpr std::uint64_t operations_ahead_max = 8;
/// How many requests an isolated leader gets, none of which it can commit.
constexpr std::uint64_t requests_max = 400;

}  // namespace

SplitBrain::SplitBrain(const FaultContext& context, Operator& an_operator, Partitions& partitions)
    : FaultContext(context),
      operator_(an_operator),
      partitions_(partitions),
      prng_(plan_.seed, "schism"),
      floods_(plan_.seed, "schism floods"),
      left_(plan_.split_brains) {
  if (plan_.split_brains > 0 && !plan_.is_scripted) wait(plan_.split_brain_interval_max);
}

void SplitBrain::retire() {
  timer_.cancel();
  continuation_.cancel();
  left_ = deposed_ = 0;
}

void SplitBrain::wait(Duration longest) {
  timer_ = world_.after(draw_odd_pause(prng_, Duration::microseconds(1), longest), *this);
}

void SplitBrain::run() {
  if (deposed_ != 0) {
    const bool goes_on = elected_ != 0 && world_.now() < until_ && !(is_short_ && is_left_behind());
    return goes_on ? wait(plan_.election_timeout / looks_a_timeout) : end();
  }
  const std::optional<std::uint64_t> leading = leading_machine(machines_);
  if (!leading) return wait(plan_.split_brain_interval_max);
  if (left_ == 0) return;
  --left_;
  ++counts_.split_brains;
  deposed_ = *leading;
  elected_ = 0;
  is_removing_ = prng_.chance(2, 3);
  is_short_ = prng_.chance(1, 3);
  begin();
}

void SplitBrain::begin() {
  Numbers others = draw_order(plan_, prng_);
  std::erase(others, deposed_);
  const std::vector<std::vector<MemberId>> known = machine_at(deposed_).configurations();
  if (known.front().size() == 1) {
    ++counts_.lone;
    ask_for_changes(deposed_, {});
    strike(deposed_);
    return end();
  }
  // The others must still be a majority.
  const std::uint64_t company_max = std::max<std::uint64_t>(known.front().size() - 1, 2) / 2 - 1;
  Numbers ones = take_some(others, prng_.below(company_max + 1));
  ones.push_back(deposed_);
  partitions_.part(ones, others);
  ask_for_changes(deposed_, others);
  if (floods_.chance(1, 2)) flood();
  timer_ = world_.after(plan_.election_timeout * timeouts_to_elect + Duration::nanoseconds(1), *this);
}

void SplitBrain::on_leader(std::uint64_t number) {
  if (deposed_ == 0 || elected_ != 0 || number == deposed_) return;
  elected_ = number;
  ++counts_.led_twice;
  // Before any message of the new leader arrives.
  continuation_ = world_.after(Duration::nanoseconds(1), going_on_);
}

void SplitBrain::go_on() {
  if (deposed_ == 0) return;
  Numbers ones;
  if (prng_.chance(2, 3)) {
    ++counts_.torn;
    // Splits the members in halves. Machines that have not joined yet do not count.
    Numbers halves;
    for (const std::uint64_t number : draw_order(plan_, prng_)) {
      if (number == deposed_ || number == elected_) continue;
      (machine_at(number).is_admitted() ? halves : ones).push_back(number);
    }
    Numbers others = take_some(halves, (halves.size() + prng_.below(2)) / 2);
    ones.append_range(halves);
    ones.push_back(deposed_);
    others.push_back(elected_);
    partitions_.part(ones, others);
  } else {
    ones.push_back(deposed_);
  }
  ask_for_changes(elected_, ones);
  until_ = world_.now() + prng_.between(plan_.election_timeout, plan_.election_timeout * timeouts_max);
  wait(plan_.election_timeout / looks_a_timeout);
}

bool SplitBrain::is_left_behind() const {
  const Machine& deposed = machine_at(deposed_);
  const Machine& elected = machine_at(elected_);
  if (deposed.is_down() || elected.is_down()) return true;
  return elected.compacted_index() > deposed.status().commit_index;
}

void SplitBrain::end() {
  continuation_.cancel();
  if (elected_ != 0 && prng_.chance(1, 4)) strike(prng_.chance(1, 2) ? deposed_ : elected_);
  partitions_.mend();
  deposed_ = elected_ = 0;
  wait(plan_.split_brain_interval_max);
}

void SplitBrain::ask_for_changes(std::uint64_t asked, const Numbers& away) {
  if (plan_.newcomers == 0) return;
  // The second change does not wait for the first.
  const std::uint64_t changes = prng_.chance(1, 4) ? 0 : 1 + prng_.below(2);
  Numbers left = away;
  for (std::uint64_t i = 0; i < changes; ++i) {
    const std::optional<ChangeMembers> change = draw_change(asked, left);
    if (!change) continue;
    std::erase(left, change->target);
    ++counts_.changes;
    record(*change);
    operator_.perform(*change);
  }
}

std::optional<ChangeMembers> SplitBrain::draw_change(std::uint64_t asked, const Numbers& away) {
  using Change = ChangeMembers::Kind;
  if (machine_at(asked).is_down()) return std::nullopt;
  const bool is_removal = is_removing_ ? !prng_.chance(1, 8) : prng_.chance(1, 4);
  const bool is_learner = prng_.chance(1, 3);
  const std::uint64_t first = prng_.below(machines_.size());
  Numbers candidates = away;
  for (std::uint64_t i = 0; i < machines_.size(); ++i) candidates.push_back((first + i) % machines_.size() + 1);
  for (const std::uint64_t number : candidates) {
    const Machine& machine = machine_at(number);
    const Member* const member = machine_at(asked).members().find(machine.id());
    const bool is_away = std::ranges::contains(away, number);
    if (!machine.is_admitted() && !is_removal) {
      return ChangeMembers{asked, is_learner ? Change::add_learner : Change::add, number};
    }
    if (!machine.is_admitted() || member == nullptr) continue;
    if (member->is_learner && !is_removal) return ChangeMembers{asked, Change::promote, number};
    if (is_removal && is_away) return ChangeMembers{asked, Change::remove, number};
  }
  return std::nullopt;
}

void SplitBrain::flood() {
  // Its log should be longer than the others' when it is connected again.
  is_short_ = true;
  ++counts_.floods;
  const Flood flood{deposed_, 1 + floods_.below(requests_max)};
  record(flood);
  operator_.perform(flood);
}

void SplitBrain::strike(std::uint64_t number) {
  Nemesis& nemesis = nemesis_at(number);
  if (plan_.is_calm() || machine_at(number).is_down()) return;
  if (prng_.chance(1, 3)) return nemesis.suffer(Kill{number});
  nemesis.suffer(PowerOff{number, prng_.below(operations_ahead_max)});
}

SplitBrain::Numbers SplitBrain::take_some(Numbers& numbers, std::uint64_t count) {
  Numbers taken;
  for (; count > 0 && !numbers.empty(); --count) {
    taken.push_back(numbers.back());
    numbers.pop_back();
  }
  return taken;
}

void SplitBrain::count(Counts& counts) const {
  if (plan_.split_brains == 0) return;
  counts.add("fault: split brains", counts_.split_brains);
  counts.add("mark: split brains, the others elected a leader", counts_.led_twice);
  counts.add("mark: split brains, torn apart again", counts_.torn);
  counts.add("mark: split brains, the former leader was flooded", counts_.floods);
  if (plan_.newcomers == 0) return;
  counts.add("mark: split brains, changes of members", counts_.changes);
  counts.add("mark: split brains, a lone member dies after a change", counts_.lone);
}

}  // namespace metastore::sim
