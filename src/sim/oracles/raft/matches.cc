#include "sim/oracles/raft/matches.h"

#include <string>
#include <utility>

namespace metastore::sim {

std::optional<Violation> MatchOracle::on_peer(Instant now, Term term, MemberId peer, LogIndex match) {
  if (std::exchange(term_, term) != term) matches_.clear();
  const LogIndex before = std::exchange(matches_[peer], match);
  if (match > before) ++checked_;
  if (match >= before || match == LogIndex()) return std::nullopt;
  return Violation{Oracle::one_leader_one_log, now,
                   "what the leader of term " + std::to_string(term.value()) + " knows of " +
                       std::to_string(peer.value()) + " falls from " + std::to_string(before.value()) + " to " +
                       std::to_string(match.value())};
}

std::optional<Violation> MatchOracle::on_promotion(Instant now, MemberId learner, LogIndex committed) const {
  const auto found = matches_.find(learner);
  const std::uint64_t match = found == matches_.end() ? 0 : found->second.value();
  const std::uint64_t last = committed.value();
  if (match >= last / 10 * 9) return std::nullopt;
  return Violation{Oracle::no_early_promotion, now,
                   "learner " + std::to_string(learner.value()) + " is promoted although it has acknowledged only " +
                       std::to_string(match) + " of " + std::to_string(last) + " entries"};
}

std::optional<Violation> MatchOracle::on_rejected(Instant now, const raft::PeerStatus& peer, LogIndex rejected) {
  if (peer.is_snapshotted || peer.match_index >= rejected) return std::nullopt;
  return Violation{Oracle::quorum_serves, now,
                   "peer " + std::to_string(peer.id.value()) + " lacks compacted entries, and gets no snapshot"};
}

}  // namespace metastore::sim
