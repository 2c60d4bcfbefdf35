#include "core/replica/members/leader_transfers.h"

#include <algorithm>

#include "core/raft/quorum.h"

namespace metastore {
namespace {

MemberId best_of(const raft::Raft& raft, Instant now, const std::vector<raft::PeerStatus>& voters) {
  std::vector<MemberId> ids(voters.size());
  std::ranges::transform(voters, ids.begin(), &raft::PeerStatus::id);
  return raft.choose_successor(now, ids);
}

}  // namespace

void LeaderTransfers::begin(Instant now, const kv::MoveLeaderRequest& request, RequestId id, Instant deadline,
                            Effects& effects) {
  if (!state_.is_leader()) return calls_.refuse(id, ErrorCode::not_leader, effects);
  if (request.target == state_.config.member) return effects.replies.push_back({id, Bytes()});
  if (!state_.raft.transfer_leadership(now, request.target, raft::Resignation::requested, state_.raft_output)) {
    return calls_.refuse(id, ErrorCode::bad_leader_transferee, effects);
  }
  transfers_.push_back({calls_.waiting.add(id, Waiting::For::read, now, deadline), request.target});
}

void LeaderTransfers::answer_finished(Effects& effects) {
  std::erase_if(transfers_, [&](const Transfer& transfer) {
    if (state_.raft.leader() == transfer.target) {
      calls_.answer(transfer.key, Bytes(), effects);  // This reply has no header (etcd: Errors).
    } else if (state_.is_leader() && state_.raft.transferee() != transfer.target) {
      calls_.answer(transfer.key, ErrorCode::transfer_timeout, effects);
    }
    return !calls_.waiting.contains(transfer.key);
  });
}

std::vector<raft::PeerStatus> LeaderTransfers::reachable_voters(Instant now) const {
  std::vector<raft::PeerStatus> peers = state_.raft.peers();
  std::erase_if(peers, [&](const raft::PeerStatus& peer) {
    return !std::ranges::contains(state_.raft.conf_state().voters, peer.id) ||
           now >= peer.heard + state_.config.election_timeout;
  });
  return peers;
}

void LeaderTransfers::begin_to_best_voter(Instant now) {
  const std::vector<raft::PeerStatus> voters = reachable_voters(now);
  if (voters.empty() || state_.raft.transferee() != MemberId()) return;
  state_.raft.transfer_leadership(now, best_of(state_.raft, now, voters), raft::Resignation::damaged,
                                  state_.raft_output);
}

void LeaderTransfers::resign(Instant now) {
  raft::Raft& raft = state_.raft;
  is_resigning_ = raft.role() == raft::Role::candidate;
  if (!state_.is_leader() || resigned_in_ == raft.term() || raft.transferee() != MemberId()) return;
  std::vector<raft::PeerStatus> voters = reachable_voters(now);
  std::erase_if(voters, [this](const raft::PeerStatus& peer) { return std::ranges::contains(tried_, peer.id); });
  is_resigning_ = !voters.empty();
  // A peer may be down if it has acknowledged nothing since the election, or since its connection broke.
  std::erase_if(voters, [](const raft::PeerStatus& peer) { return peer.match_index == LogIndex() || peer.is_probed; });
  if (voters.empty()) return;
  resigned_in_ = raft.term();
  raft.transfer_leadership(now, tried_.emplace_back(best_of(raft, now, voters)), raft::Resignation::stopping,
                           state_.raft_output);
}

}  // namespace metastore
