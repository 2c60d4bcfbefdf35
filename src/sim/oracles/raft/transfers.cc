#include "sim/oracles/raft/transfers.h"

#include <algorithm>
#include <utility>

namespace metastore::sim {

void TransferOracle::on_input(const Input& input) {
  now_ = input.now;
  owes_transfer_ = (owes_transfer_ && subject_.replica().raft().transferee() == MemberId()) ||
                   holds_alternative<Stopping>(input.event);
  // The request may wait for a leader or a token, so the turn in which a handover begins counts as well.
  const auto* request = get_if<ClientRequest>(&input.event);
  if (request != nullptr && request->method == kv::Method::move_leader) asked_at_ = now_;
}

void TransferOracle::on_turn(const ReplicaStatus& status, const Effects& effects) {
  const raft::Raft& raft = subject_.replica().raft();
  const MemberId former = std::exchange(successor_, raft.transferee());
  if (status.is_handing_over && successor_ != former) asked_at_ = now_;
  given_up_ += former != MemberId() && !status.is_handing_over && status.is_leader;
  const Instant due = asked_at_ + subject_.replica().config().election_timeout;
  if (status.is_handing_over && now_ >= due) {
    subject_.verdict.fail(
        {Oracle::transfer_ends, subject_.world.now(), "the leader still hands over after an election timeout"});
  }

  const std::vector<MemberId>& voters = raft.conf_state().voters;
  const auto could_lead = [&](const raft::PeerStatus& peer) {
    return peer.heard == now_ && !peer.is_probed && peer.match_index == raft.last_index() &&
           std::ranges::contains(voters, peer.id);
  };
  if (owes_transfer_ && !status.is_handing_over && std::ranges::any_of(raft.peers(), could_lead))
    subject_.verdict.fail({Oracle::transfer_ends, subject_.world.now(), "a leader that stops begins no transfer"});

  const bool is_removed = !std::ranges::contains(voters, subject_.id);
  const bool is_committed = raft.conf_index() <= status.commit_index;
  const bool has_left = std::exchange(was_leaving_, status.is_leader && is_removed) && is_committed;
  left_ += has_left;
  const auto names_successor = [&](const Envelope& envelope) {
    return holds_alternative<raft::TimeoutNow>(envelope.message) && std::ranges::contains(voters, envelope.to);
  };
  if (was_leaving_ && is_committed) {
    subject_.verdict.fail(
        {Oracle::transfer_ends, subject_.world.now(), "the leader leads on, although its removal is committed"});
  }
  if (std::exchange(term_, status.term) == status.term && has_left &&
      std::ranges::none_of(effects.messages, names_successor)) {
    subject_.verdict.fail({Oracle::transfer_ends, subject_.world.now(), "a removed leader names no successor"});
  }
}

void TransferOracle::count(Counts& counts) const {
  if (subject_.plan.leader_transfers > 0) counts.add("judged: handover, transfers that were given up", given_up_);
  if (subject_.plan.newcomers > 0) counts.add("judged: handover, leaders that removed themselves", left_);
}

}  // namespace metastore::sim
