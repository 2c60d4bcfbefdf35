#include "sim/oracles/kv/recorded_cluster.h"

#include <algorithm>

#include "explain/texts.h"

namespace metastore::sim {

std::optional<Finding> RecordedClusterOracle::on_turn(std::uint64_t source, const Replica& replica,
                                                      const ReplicaStatus& status) {
  const Config& config = replica.config();
  Cluster& cluster = clusters_[config.cluster];
  if (status.is_leader) {
    const auto& [leader, name] = cluster.leaders.try_emplace(status.term, config.member, config.name).first->second;
    if (leader != config.member)
      return Finding{Oracle::one_leader_one_log, "two-leaders",
                     "it leads in " + text(status.term) + ", and so does " + explain::shown(name)};
  }
  // A converted member takes a part of its state from the leader.
  if (replica.members().is_provisional()) return std::nullopt;
  const LogIndex index = status.applied_index;
  // A member that lags by more is compared when it has caught up.
  constexpr std::size_t states_max = 50'000;
  if (cluster.states.size() > states_max) cluster.states.erase(cluster.states.begin());
  State& state = cluster.states.try_emplace(index, State{status.revision}).first->second;
  // Each redacted recording has values of its own.
  if (!config.is_redacted && state.source == 0) state = {state.revision, replica.hash(), source};
  if (!config.is_redacted && state.source != source) compared_.insert({state.source, source});
  if (state.revision == status.revision && (config.is_redacted || state.hash == replica.hash())) return std::nullopt;
  return Finding{Oracle::members_agree, "",
                 "at revision " + std::to_string(status.revision.value()) + ", entries up to " +
                     std::to_string(index.value()) +
                     " led to a different state than on another member or in an earlier run"};
}

void RecordedClusterOracle::on_told(std::uint64_t source, const Replica& replica, const explain::Dialogue::Line& line,
                                    std::int64_t revision) {
  auto& told = clusters_[replica.config().cluster].told[source];
  if (!told.empty() && revision <= told.back()->revision) return;
  const WallTime at = told.empty() ? line.at.wall : std::max(line.at.wall, told.back()->at);
  told.push_back(std::make_shared<Told>(Told{revision, at, replica.config().name, *line.call}));
  // No later request needs an older one than the newest that is certain by now.
  while (told.size() > 1 && told[1]->at.unix_nanoseconds < at.unix_nanoseconds - clock_error_.nanoseconds())
    told.pop_front();
}

std::shared_ptr<const RecordedClusterOracle::Told> RecordedClusterOracle::known_before(std::uint64_t source,
                                                                                       const Replica& replica,
                                                                                       WallTime asked) {
  const WallTime certain{asked.unix_nanoseconds - clock_error_.nanoseconds()};
  std::shared_ptr<const Told> newest;
  for (const auto& [other, told] : clusters_[replica.config().cluster].told) {
    // One recording needs no clock.
    const auto later = other == source ? told.end() : std::ranges::lower_bound(told, certain, {}, &Told::at);
    if (later != told.begin() && (newest == nullptr || (*std::prev(later))->revision > newest->revision))
      newest = *std::prev(later);
  }
  return newest;
}

}  // namespace metastore::sim
