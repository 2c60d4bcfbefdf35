#include "core/raft/quorum.h"

namespace metastore::raft {

VoteResult vote_result(const ConfState& conf, const std::map<MemberId, bool>& votes) {
  std::size_t granted = 0;
  std::size_t refused = 0;
  for (const MemberId id : conf.voters) {
    const auto vote = votes.find(id);
    if (vote == votes.end()) continue;
    ++(vote->second ? granted : refused);
  }
  const std::size_t majority = conf.voters.size() / 2 + 1;
  if (granted >= majority) return VoteResult::won;
  return refused > conf.voters.size() - majority ? VoteResult::lost : VoteResult::pending;
}

bool is_voter(const ConfState& conf, MemberId id) { return std::ranges::contains(conf.voters, id); }

std::vector<MemberId> all_members(const ConfState& conf) {
  std::vector<MemberId> members = conf.voters;
  members.append_range(conf.learners);
  // The result does not depend on the order of equal ids.
  std::sort(members.begin(), members.end());
  return members;
}

}  // namespace metastore::raft
