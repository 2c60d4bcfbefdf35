#include "core/replica/maintenance/initial_check.h"

#include <algorithm>

#include "core/kv/command.h"

namespace metastore {

void InitialCheck::on_answer(MemberId from, const StateHash& own, const StateHash& theirs) {
  if (!is_pending_ || own.index <= recovered_) return;
  if (own.hash == theirs.hash) {
    is_confirmed_ = true;
  } else {
    differing_.insert(from);
  }
}

void InitialCheck::run(Instant now, const std::optional<StateHash>& own, Effects& effects) {
  if (!is_pending_ || !state_.is_published() || !state_.has_leader() || state_.applied_index < recovered_) return;
  const std::size_t peers = state_.members.all().size() - 1;
  if (is_confirmed_ || peers == 0) {
    is_pending_ = false;
    effects.log_lines.push_back({LogLevel::info, "initial corruption checking passed; no corruption", {}});
  } else if (!differing_.empty() && (differing_.size() >= peers || now >= ends_at_)) {
    effects.stop_as_corrupt = Corruption::differs;
  } else if (now >= ends_at_) {
    is_pending_ = false;
    effects.log_lines.push_back({LogLevel::warn, "skipped the initial corruption check: no peer told its hash", {}});
  } else if (state_.members.is_provisional()) {
    // The state has no hash before its baseline.
    ends_at_ = std::min(ends_at_, now + state_.config.request_timeout());
  } else if (!own.has_value() || own->index <= recovered_) {
    if (calls_.waiting.contains(proposed_)) return;
    proposed_ = proposals_.propose_own(now, kv::encode_state_hash_point(state_.next_proposal_id()), effects);
  } else if (now >= asks_at_) {
    asks_at_ = now + state_.config.heartbeat_interval;
    ends_at_ = std::min(ends_at_, now + state_.config.request_timeout());
    for (const auto& [id, member] : state_.members.all()) {
      if (id != state_.config.member) state_.send(id, StateHash{Term(), own->index, own->hash});
    }
  }
}

}  // namespace metastore
