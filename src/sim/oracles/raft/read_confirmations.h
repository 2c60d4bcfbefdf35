// Follows the ReadIndex protocol in the messages of one member. A leader needs a quorum that repeats a round, and a
// follower needs the leader's response to its request. Either confirms only the reads from before it was first sent.
#ifndef METASTORE_SIM_ORACLES_RAFT_READ_CONFIRMATIONS_H_
#define METASTORE_SIM_ORACLES_RAFT_READ_CONFIRMATIONS_H_

#include <deque>
#include <set>
#include <span>

#include "core/replica/replica.h"

namespace metastore::sim {

class ReadConfirmations {
 public:
  /// After the turn, which ends with the event `last`.
  void on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects, std::uint64_t last);
  /// Whether a linearizable read that arrived with this event may be served.
  bool confirms(std::uint64_t event) const { return event <= confirmed_; }

 private:
  /// Only the newest one counts, because a member asks one at a time.
  struct Question {
    std::pair<Term, std::uint64_t> id = {};
    std::uint64_t first_sent = 0;
    std::set<MemberId> repeated_by = {};
  };

  Question round_;
  Question request_;
  std::deque<std::pair<LogIndex, std::uint64_t>> unapplied_;  ///< Events that are confirmed once the index is applied.
  std::uint64_t confirmed_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_READ_CONFIRMATIONS_H_
