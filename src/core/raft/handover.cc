#include "core/raft/handover.h"

#include <algorithm>
#include <tuple>

#include "core/base/assert.h"

namespace metastore::raft {

void begin_handover(State& state, MemberId to, Output& out) {
  ASSERT(to != state.config.id);
  ASSERT(is_voter(state.conf(), to));
  log_line(out, LogLevel::info, "asked to hand over -> take no proposals", {{"to", to}, {"term", state.term}});
  state.leading().handover = Handover{to, state.now + state.config.election_timeout};
}

void advance_handover(State& state, Output& out) {
  std::optional<Handover>& handover = state.leading().handover;
  if (!handover) return;
  if (state.now >= handover->ends_at || !is_voter(state.conf(), handover->to)) {
    log_line(out, LogLevel::warn, "no successor has taken over -> go on leading",
             {{"to", handover->to}, {"term", state.term}});
    return handover.reset();
  }
  const Peer& successor = state.leading().peers.at(handover->to);
  if (handover->is_told || successor.progress.match_index() < state.log.last_index()) return;
  handover->is_told = true;
  send(state, handover->to, TimeoutNow{state.term}, state.vote_write, out);
}

MemberId choose_successor(const State& state, Instant now, const std::vector<MemberId>& candidates) {
  if (candidates.empty()) return {};
  const auto& peers = state.leadership->peers;
  const auto responds = [&](const Peer& peer) { return now < peer.heard + state.config.election_timeout; };
  const auto rank = [&](MemberId candidate) {
    const Progress& progress = peers.at(candidate).progress;
    const auto rated = state.ratings.find(candidate);
    const Rating rating = rated != state.ratings.end() && now < rated->second.expires_at ? rated->second : Rating();
    // Under load, it is chance which acknowledgement has arrived first.
    const bool gets_all = rating.keeps_up && progress.mode() == Progress::Mode::replicate;
    const LogIndex log_end = gets_all ? progress.next_index().previous() : progress.match_index();
    std::size_t votes = 0;
    std::size_t refusals = 0;
    for (const auto& [id, peer] : peers) {
      if (is_voter(state.conf(), id) && responds(peer)) ++(peer.progress.match_index() <= log_end ? votes : refusals);
    }
    const bool can_win = refusals == 0 || votes * 2 > state.conf().voters.size();
    return std::tuple(responds(peers.at(candidate)), can_win, -rating.handicap, progress.match_index());
  };
  return std::ranges::max(candidates, {}, rank);
}

void hand_over_to_best(State& state, Output& out) {
  std::vector<MemberId> candidates;
  for (const auto& [id, peer] : state.leading().peers) {
    if (is_voter(state.conf(), id) && peer.progress.match_index() != LogIndex()) candidates.push_back(id);
  }
  const MemberId best = choose_successor(state, state.now, candidates);
  if (best != MemberId()) send(state, best, TimeoutNow{state.term}, state.vote_write, out);
}

}  // namespace metastore::raft
