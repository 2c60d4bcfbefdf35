#include "core/replica/catch_up_pace.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/replica/shared/write_backlog.h"

namespace metastore {

bool CatchUpPace::is_dispensable() const {
  const std::vector<MemberId>& voters = state_.raft.conf_state().voters;
  const auto is_there = [&](MemberId id) {
    return id != state_.config.member && changes_.is_connected(id, Instant::never());
  };
  return static_cast<std::size_t>(std::ranges::count_if(voters, is_there)) * 2 > voters.size();
}

bool CatchUpPace::must_delay() const {
  const WriteBacklog backlog(state_);
  if (backlog.threatens_memory()) return true;
  if (state_.memory.is_outgrown() && state_.is_learner()) return true;
  const bool is_strained = backlog.strains_engine() || state_.memory.kept() > state_.memory.usable();
  return is_strained && state_.raft.lacks_committed_entries() && is_dispensable();
}

void CatchUpPace::run(std::vector<Envelope>& messages, bool is_applying_delayed) {
  const bool delays = must_delay() || (is_applying_delayed && WriteBacklog(state_).is_log_behind());
  if (!delays && delayed_) messages.insert(messages.begin(), *std::exchange(delayed_, std::nullopt));
  for (Envelope& envelope : messages) {
    auto* const reply = get_if<raft::AppendReply>(&envelope.message);
    if (reply == nullptr || !reply->accepted) continue;
    if (delays && reply->term == term_ && reply->match_index > match_index_) {
      // A reply with the old index still leaves, because the leader needs it to stay leader and to confirm reads.
      delayed_ = envelope;
      reply->match_index = match_index_;
    } else {
      term_ = reply->term;
      match_index_ = reply->match_index;
    }
  }
}

}  // namespace metastore
