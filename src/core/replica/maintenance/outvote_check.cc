#include "core/replica/maintenance/outvote_check.h"

#include <algorithm>
#include <vector>

#include "core/kv/command.h"
#include "core/raft/quorum.h"

namespace metastore {

void OutvoteCheck::on_answer(MemberId from, const StateHash& own, const StateHash& theirs) {
  if (theirs.hash != own.hash) differing_[from] = theirs.hash;
}

bool OutvoteCheck::is_outvoted() const {
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  return std::ranges::any_of(differing_, [&](const auto& one) {
    const auto agrees = [&](const auto& other) {
      return other.second == one.second && raft::contains(voters, other.first);
    };
    return std::ranges::count_if(differing_, agrees) * 2 > std::ssize(voters);
  });
}

void OutvoteCheck::run(Instant now, const std::optional<StateHash>& own, Effects& effects) {
  const Config& config = state_.config;
  if (!config.replaces_members || config.is_redacted) return;
  if (is_outvoted()) {
    effects.stop_as_corrupt = Corruption::outvoted;
    return;
  }
  if (!state_.has_leader() || !state_.applier->alarms().is_raised({kv::AlarmType::corrupt, config.member})) return;
  // A member that has restarted since the last point has no hash there.
  if (now >= marks_at_) {
    marks_at_ = now + config.request_timeout();
    proposals_.propose_own(now, kv::encode_state_hash_point(state_.next_proposal_id()), effects);
  }
  if (!own.has_value() || now < asks_at_) return;
  asks_at_ = now + config.heartbeat_interval;
  for (const MemberId id : state_.raft.conf_state().voters) {
    if (id != config.member) state_.send(id, StateHash{Term(), own->index, own->hash});
  }
}

}  // namespace metastore
