#include "sim/oracles/raft/matches.h"

#include <algorithm>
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

void MatchOracle::on_commit(Instant now, LogIndex committed, Duration age) {
  if (committed != (young_.empty() ? old_ : young_.back().second)) young_.emplace_back(now + age, committed);
  for (; !young_.empty() && young_.front().first <= now; young_.pop_front()) old_ = young_.front().second;
}

std::optional<Violation> MatchOracle::on_promotion(Instant now, MemberId learner, LogIndex committed,
                                                   std::uint64_t lag_max) const {
  const auto found = matches_.find(learner);
  const std::uint64_t match = found == matches_.end() ? 0 : found->second.value();
  const std::uint64_t last = committed.value();
  if (match >= last / 10 * 9 && match + lag_max >= std::min(old_.value(), last)) return std::nullopt;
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
