#include "sim/faults/rare_moments.h"

#include <string>
#include <utility>

namespace metastore::sim {

void RareMoments::see(std::uint64_t number) {
  const Machine& machine = machine_at(number);
  if (plan_.rare_moments == 0 || stage_.is_final || machine.is_down() || machine.is_paused()) return;
  const Replica& replica = machine.replica();
  const raft::Raft& raft = replica.raft();
  const std::array<bool, moments> holds = {replica.applier().is_half_applied(), raft.conf_index() > raft.commit_index(),
                                           replica.progress().applied < raft.compacted_index()};
  const std::array<bool, moments> held = std::exchange(has_held_[number - 1], holds);
  for (std::size_t i = 0; i < moments; ++i) {
    // Under a tiny limit, most entries take several steps.
    if (!holds[i] || held[i] || hits_[i] == plan_.rare_moments || !prng_.chance(1, i == 0 ? 8 : 2)) continue;
    ++hits_[i];
    return prng_.chance(1, 4) ? strike(number) : call(number);
  }
}

void RareMoments::call(std::uint64_t number) {
  if (plan_.backups > 0 && prng_.chance(1, 4))
    clients_.backup_client.perform(SaveSnapshot{number, Duration::microseconds(100)});
  if (!clients_.opportunist.is_idle()) return;
  Txn txn;
  txn.comparisons.emplace_back().keys = all_keys();
  txn.failure.emplace_back(Get{.keys = all_keys()});
  const Request requests[] = {Get{.keys = all_keys(), .is_serializable = true},
                              Get{.keys = all_keys(), .is_serializable = true, .is_count_only = true},
                              Get{.keys = {"key/0", ""}, .is_serializable = true},
                              txn,
                              Put{"key/0", "moment " + std::to_string(++puts_), true},
                              Compact{stage_.history.settled_revision(), true},
                              HashKv{},
                              HashState{},
                              Defragment{}};
  clients_.opportunist.perform(
      Ask{clients_.opportunist.id(), number, plan_.patience_max, requests[prng_.below(std::size(requests))]});
}

void RareMoments::strike(std::uint64_t number) {
  // The scenario of this run has these faults as actions too. They then find the member down or paused.
  constexpr Fault faults[] = {Fault::kill, Fault::power_now, Fault::pause};
  const Fault fault = faults[prng_.below(std::size(faults))];
  if (plan_.fault_weights[static_cast<std::size_t>(fault)] == 0 || machine_at(number).is_draining()) return;
  if (fault == Fault::kill) return nemesis_at(number).suffer(Kill{number});
  if (fault == Fault::power_now) return nemesis_at(number).suffer(PowerOff{number});
  nemesis_at(number).suffer(Pause{number, draw_pause(plan_, prng_)});
}

void RareMoments::count(Counts& counts) const {
  if (plan_.rare_moments == 0) return;
  counts.add("fault: aimed at a half-applied entry", hits_[0]);
  if (plan_.newcomers > 0) counts.add("fault: aimed at an uncommitted change of members", hits_[1]);
  if (plan_.machines() > 1) counts.add("fault: aimed at the install of a snapshot", hits_[2]);
}

}  // namespace metastore::sim
