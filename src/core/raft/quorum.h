// Majorities of the voters of a configuration. This is pure arithmetic over a ConfState: it counts votes, and values
// that voters have reached. It knows no logs and no clocks.
#ifndef METASTORE_CORE_RAFT_QUORUM_H_
#define METASTORE_CORE_RAFT_QUORUM_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "core/base/assert.h"
#include "core/raft/types.h"

namespace metastore::raft {

enum class VoteResult : std::uint8_t { pending, won, lost };

/// The result of the votes so far. In `votes`, true is a grant and false a refusal; a missing voter has not answered.
VoteResult vote_result(const ConfState& conf, const std::map<MemberId, bool>& votes);

bool is_voter(const ConfState& conf, MemberId id);
/// The voters and the learners, sorted: all members that entries are sent to.
std::vector<MemberId> all_members(const ConfState& conf);

/// The largest value that more than half of the voters have reached. Requires: there is a voter.
template <typename ValueOf>
auto reached_by_quorum(const ConfState& conf, ValueOf value_of) {
  ASSERT(!conf.voters.empty());
  std::vector<decltype(value_of(MemberId()))> values;
  values.reserve(conf.voters.size());
  for (const MemberId id : conf.voters) values.push_back(value_of(id));
  // The result does not depend on the order of equal values.
  std::sort(values.begin(), values.end());
  return values[(values.size() - 1) / 2];
}

}  // namespace metastore::raft

#endif  // METASTORE_CORE_RAFT_QUORUM_H_
