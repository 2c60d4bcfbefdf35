#include "sim/oracles/raft/read_confirmations.h"

#include <algorithm>

namespace metastore::sim {

void ReadConfirmations::on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                                std::uint64_t last) {
  for (const Input& input : inputs) {
    const auto* envelope = get_if<Envelope>(&input.event);
    if (envelope == nullptr) continue;
    const auto* echo = get_if<raft::AppendReply>(&envelope->message);
    if (echo != nullptr && std::pair(echo->term, echo->read_round) == round_.id)
      round_.repeated_by.insert(envelope->from);
    const auto* reply = get_if<raft::ReadIndexReply>(&envelope->message);
    if (reply != nullptr && reply->confirmed && std::pair(reply->term, reply->context) == request_.id)
      unapplied_.emplace_back(reply->index, request_.first_sent);
  }
  std::erase_if(unapplied_, [&](const auto& one) {
    if (one.first > replica.progress().applied) return false;
    confirmed_ = std::max(confirmed_, one.second);
    return true;
  });
  const std::vector<MemberId>& voters = replica.raft().conf_state().voters;
  const MemberId self = replica.config().member;
  const auto agrees = [&](MemberId id) { return id == self || round_.repeated_by.contains(id); };
  if (std::ranges::count_if(voters, agrees) * 2 > std::ssize(voters))
    confirmed_ = std::max(confirmed_, voters.size() == 1 && voters.front() == self ? last : round_.first_sent);

  const auto note = [last](Question& newest, Term term, std::uint64_t number) {
    if (std::pair(term, number) > newest.id) newest = {{term, number}, last};
  };
  for (const Envelope& sent : effects.messages) {
    if (const auto* append = get_if<raft::AppendRequest>(&sent.message)) note(round_, append->term, append->read_round);
    if (const auto* asked = get_if<raft::ReadIndexRequest>(&sent.message)) note(request_, asked->term, asked->context);
  }
}

}  // namespace metastore::sim
