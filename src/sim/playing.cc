// Executes the actions of a scenario.
#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"
#include "sim/simulation.h"

namespace metastore::sim {

void Simulation::perform(const ActionKind& action) {
  ASSERT(plan_.is_scripted || plan_.origin != nullptr);
  ASSERT(can_perform(action));
  // Once the faults have ended, no new ones begin.
  if (stage_.is_final) return;
  actions_.add(world_.now(), action);
  const auto at = [](auto& list, std::uint64_t number) -> auto& { return *list[number - 1]; };
  visit(
      Overloaded{[&](const Ask& ask) { clients_.plain[ask.client]->perform(ask); },
                 [&](const CutLinks& cut) { faults_.partitions.perform(cut); },
                 [&](const UseCopy& use) { faults_.copies.perform(use); },
                 [&](const LoseDisk& loss) { faults_.disk_losses.perform(loss); },
                 [&](const ForceCluster& force) { faults_.interventions.perform(force); },
                 [&](const Convert& convert) { faults_.interventions.perform(convert); },
                 [&](const Mend& mend) { faults_.partitions.perform(mend); },
                 [&](const ChangeMembers& change) { faults_.cluster_operator.perform(change); },
                 [&](const MoveLeader& move) { faults_.leader_transfer.perform(move); },
                 [&](const Flood& flood) { faults_.cluster_operator.perform(flood); },
                 [&](const SaveSnapshot& save) { clients_.backup_client.perform(save); },
                 [&](const Admit& admit) { faults_.cluster_operator.perform(admit); },
                 [&](const Renew& renew) { at(clients_.lease_clients, renew.lease_client).perform(renew); },
                 [&](const CloseLeaseClient& close) { at(clients_.lease_clients, close.lease_client).perform(close); },
                 [&](const CallLockService& call) { at(clients_.lock_clients, call.lock_client).perform(call); },
                 [&](const auto& other) {
                   if constexpr (requires { other.watcher; }) {
                     at(clients_.watchers, other.watcher).perform(other);
                   } else {
                     at(faults_.nemeses, other.member).perform(other);
                   }
                 }},
      action);
}

bool Simulation::can_perform(const ActionKind& action) const {
  const auto is_one_of = [](std::uint64_t number, const auto& list) { return number > 0 && number <= list.size(); };
  return visit(Overloaded{[&](const CutLinks& cut) {
                            return std::all_of(cut.links.begin(), cut.links.end(), [&](const auto& link) {
                              return is_one_of(link.first, machines_) && is_one_of(link.second, machines_);
                            });
                          },
                          [&](const auto& other) {
                            bool is_known = true;
                            // The first client is the surveyor, which acts on its own.
                            if constexpr (requires { other.client; })
                              is_known = other.client > 0 && other.client < clients_.plain.size();
                            if constexpr (requires { other.watcher; })
                              is_known = is_one_of(other.watcher, clients_.watchers);
                            if constexpr (requires { other.lease_client; })
                              is_known = is_one_of(other.lease_client, clients_.lease_clients);
                            if constexpr (requires { other.lock_client; })
                              is_known = is_one_of(other.lock_client, clients_.lock_clients);
                            if constexpr (requires { other.member; })
                              is_known = is_known && is_one_of(other.member, machines_);
                            if constexpr (requires { other.target; })
                              is_known = is_known && is_one_of(other.target, machines_);
                            return is_known;
                          }},
               action);
}

void Simulation::play(std::vector<Action> actions) {
  ASSERT(has_played());
  actions_ahead_.assign(std::make_move_iterator(actions.begin()), std::make_move_iterator(actions.end()));
  if (!actions_ahead_.empty()) world_.at(actions_ahead_.front().at, playing_);
}

void Simulation::play_next() {
  // Actions that one event executed are executed in one event again.
  while (!actions_ahead_.empty() && actions_ahead_.front().at <= world_.now()) {
    const Action action = std::move(actions_ahead_.front());
    actions_ahead_.pop_front();
    perform(action.kind);
  }
  if (!actions_ahead_.empty()) world_.at(actions_ahead_.front().at, playing_);
}

}  // namespace metastore::sim
