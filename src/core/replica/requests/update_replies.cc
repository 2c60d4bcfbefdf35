#include "core/replica/requests/update_replies.h"

#include "core/kv/command.h"

namespace metastore {

void UpdateReplies::run(Instant now, Effects& effects) {
  const raft::Raft& raft = state_.raft;
  for (Reply& reply : replies_) {
    if (reply.proposed && calls_.waiting.contains(*reply.proposed)) continue;
    if (reply.proposed && reply.term == raft.term() && reply.last_index < state_.applied_index)
      calls_.answer(reply.key, std::move(reply.message), effects);
    reply.proposed.reset();
    // A new leader may not know the commit before it has committed an entry of its own.
    if (!calls_.waiting.contains(reply.key) || !state_.has_leader() || !state_.has_applied_current_term()) continue;
    reply.term = raft.term();
    reply.last_index = raft.last_index();
    reply.proposed =
        proposals_.propose_own(now, kv::encode_alarm(state_.next_proposal_id(), {}, kv::AlarmAction::get), effects);
  }
  std::erase_if(replies_, [this](const Reply& reply) { return !calls_.waiting.contains(reply.key); });
}

}  // namespace metastore
