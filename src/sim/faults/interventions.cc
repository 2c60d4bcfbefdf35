#include "sim/faults/interventions.h"

#include <algorithm>
#include <map>
#include <string>

#include "backup/conversion.h"
#include "backup/reversion.h"
#include "core/raft/quorum.h"
#include "sim/oracles/kv/direct_survey.h"

namespace metastore::sim {
namespace {

bool is_sound(const Machine& machine) {
  return !machine.is_down() && machine.disks().is_working() && machine.disks().is_on_own_disk() &&
         machine.disks().has_data() && machine.status().is_published &&
         std::ranges::contains(raft::all_members(machine.replica().raft().conf_state()), machine.id());
}

}  // namespace

Interventions::Interventions(const FaultContext& context) : FaultContext(context), prng_(plan_.seed, "interventions") {
  if (!plan_.is_scripted && plan_.forced_clusters + plan_.conversions > 0)
    timer_ = world_.after(draw_pause(plan_, prng_), *this);
}

void Interventions::run() {
  const auto decide = [&](const auto& action) {
    record(action);
    perform(action);
  };
  timer_ = world_.after(draw_pause(plan_, prng_), *this);
  if (forced_ < plan_.forced_clusters && prng_.chance(1, 2)) {
    decide(ForceCluster{1 + prng_.below(machines_.size()), prng_.chance(1, 4) ? 0 : prng_.between(1, 20)});
  } else if (converted_ < plan_.conversions) {
    decide(Convert{});
  }
}

void Interventions::perform(const ForceCluster& force) {
  Machine& survivor = machine_at(force.member);
  if (!is_sound(survivor) || !stage_.oracles.raft().durable_logs.holds_all_committed(survivor.id())) return;
  trace_.add(world_.now(), "operator", action_text(force));
  ++forced_;
  for (const auto& machine : machines_) {
    machine->drop_late_messages();
    if (machine.get() != &survivor && machine->is_admitted()) machine->give_up();
  }
  // The raise compacts the history, so no surveyor could read what the rest of a log changes.
  const Replica& replica = survivor.replica();
  const bool raises = force.bump > 0 && replica.has_store() && !replica.applier().is_half_applied() &&
                      replica.progress().applied == replica.raft().last_index() &&
                      survey_up_to(replica.store().current_revision(), replica.store(), stage_.history, world_.now());
  raised_ += raises;
  survivor.kill();
  survivor.disks().set_forced(true);
  stage_.oracles.forced_bump = raises ? force.bump : 0;
  stage_.oracles.on_forced();
  nemesis_at(force.member).on_down();
}

bool Interventions::convert(FilesSim& files) {
  constexpr std::string_view releases[] = {"3.5", "3.6", "3.7"};
  const auto fail = [&](const port::StorageError& error) {
    if (error.kind == port::StorageError::Kind::too_early) return false;
    stage_.oracles.fail(
        {Oracle::boots_or_refuses, world_.now(), "a directory cannot be converted: " + error.message()});
    return false;
  };
  EnginesSim engines(files);
  auto member = backup::read_stopped_member(files, engines, nullptr);
  if (!member) return fail(member.error());
  const auto reverted =
      backup::revert(files, std::move(member).value(), releases[(plan_.seed + converted_) % 3], nullptr);
  if (!reverted) return fail(reverted.error());
  const backup::ConversionOptions options{.settings = {nullptr, shortest_ttl_seconds(plan_.election_timeout)}};
  const auto converted = backup::convert(files, engines, DataId(1), options, nullptr);
  return converted.ok() || fail(converted.error());
}

void Interventions::perform(const Convert& action) {
  if (!std::ranges::all_of(machines_, [](const auto& one) { return !one->is_admitted() || is_sound(*one); })) return;
  std::map<std::size_t, FilesSim> copies;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!machines_[i]->is_admitted()) continue;
    // The conversion applies all committed entries, and the oracles learn an entry only when a member applies it.
    if (machines_[i]->status().commit_index > stage_.oracles.lease_log().applied) return;
    FilesSim& copy = copies.try_emplace(i, Prng(plan_.seed, "converted")).first->second;
    copy.copy_from(machines_[i]->files());
    if (!convert(copy)) return;
  }
  trace_.add(world_.now(), "operator", action_text(action));
  ++converted_;
  stage_.oracles.raft().elections.on_converted();
  stage_.oracles.lease_log().on_converted();
  for (const auto& [i, copy] : copies) {
    machines_[i]->drop_late_messages();
    machines_[i]->kill();
    machines_[i]->files().copy_from(copy);
    nemeses_[i]->on_down();
  }
}

void Interventions::count(Counts& counts) const {
  if (plan_.forced_clusters > 0) counts.add("fault: a new cluster is forced", forced_);
  if (plan_.forced_clusters > 0) counts.add("fault: a forced cluster raises its revision", raised_);
  if (plan_.conversions > 0) counts.add("fault: all members are converted from etcd", converted_);
}

}  // namespace metastore::sim
