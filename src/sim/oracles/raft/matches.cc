#include "sim/oracles/raft/matches.h"

#include <string>
#include <utility>

namespace metastore::sim {

std::optional<Violation> MatchOracle::on_peer(Instant now, Term term, MemberId peer, LogIndex match) {
  if (std::exchange(term_, term) != term) {
    matches_.clear();
    ignored_.clear();
  }
  const LogIndex before = std::exchange(matches_[peer], match);
  if (match > before) ++checked_;
  if (match >= before || match == LogIndex()) return std::nullopt;
  return Violation{Oracle::one_leader_one_log, now,
                   "what the leader of term " + std::to_string(term.value()) + " knows of " +
                       std::to_string(peer.value()) + " falls from " + std::to_string(before.value()) + " to " +
                       std::to_string(match.value())};
}

std::optional<Violation> MatchOracle::on_promotion(Instant now, MemberId learner, LogIndex index) const {
  const auto found = matches_.find(learner);
  const std::uint64_t match = found == matches_.end() ? 0 : found->second.value();
  const std::uint64_t last = index.value() - 1;
  if (match >= last / 10 * 9) return std::nullopt;
  return Violation{Oracle::no_early_promotion, now,
                   "learner " + std::to_string(learner.value()) + " is promoted although it has acknowledged only " +
                       std::to_string(match) + " of " + std::to_string(last) + " entries"};
}

std::optional<Violation> MatchOracle::on_rejected(Instant now, const raft::PeerStatus& peer, LogIndex rejected,
                                                  LogIndex floor) {
  // The floor may have passed an index only after its rejection, in the same turn.
  constexpr std::uint64_t ignored_max = 3;
  std::uint64_t& ignored = ignored_[peer.id];
  ignored = peer.is_probed && peer.match_index < rejected && rejected <= floor ? ignored + 1 : 0;
  if (ignored <= ignored_max) return std::nullopt;
  return Violation{Oracle::quorum_serves, now,
                   "peer " + std::to_string(peer.id.value()) + " keeps rejecting appends, and gets no snapshot"};
}

}  // namespace metastore::sim
