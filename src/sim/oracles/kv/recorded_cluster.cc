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
      return Finding{Oracle::one_leader_one_log,
                     "it leads in " + text(status.term) + ", and so does " + explain::shown(name)};
  }
  // A converted member takes a part of its state from the leader.
  if (replica.members().is_provisional()) return std::nullopt;
  const LogIndex index = status.applied_index;
  auto violation =
      cluster.revisions.on_applied(Instant(), source, index, static_cast<std::uint64_t>(status.revision.value()));
  // Each redacted recording has values of its own.
  if (!violation && !config.is_redacted) {
    violation = cluster.states.on_applied(Instant(), source, index, replica.hash());
    const std::uint64_t first = cluster.first_sources.try_emplace(index, source).first->second;
    if (first != source) compared_.insert({first, source});
  }
  if (!violation) return std::nullopt;
  return Finding{violation->oracle,
                 "at revision " + std::to_string(status.revision.value()) + ", " + violation->message};
}

void RecordedClusterOracle::on_told(std::uint64_t source, const Replica& replica, const explain::Dialogue::Line& line,
                                    std::int64_t revision) {
  std::deque<Told>& told = clusters_[replica.config().cluster].told[source];
  if (!told.empty() && revision <= told.back().revision) return;
  const WallTime at = told.empty() ? line.at.wall : std::max(line.at.wall, told.back().at);
  told.push_back({revision, at, replica.config().name, *line.call});
}

const RecordedClusterOracle::Told* RecordedClusterOracle::known_before(std::uint64_t source, const Replica& replica,
                                                                       WallTime asked) {
  const WallTime certain{asked.unix_nanoseconds - clock_error_.nanoseconds()};
  const Told* newest = nullptr;
  for (const auto& [other, told] : clusters_[replica.config().cluster].told) {
    // One recording needs no clock.
    const auto later = other == source ? told.end() : std::ranges::lower_bound(told, certain, {}, &Told::at);
    if (later != told.begin() && (newest == nullptr || std::prev(later)->revision > newest->revision))
      newest = &*std::prev(later);
  }
  return newest;
}

}  // namespace metastore::sim
