// Checks the log of a recorded member, which the models take as given. No proposal is applied twice. The cause of an
// entry is judged only at its proposer, and only if the trace covers it: a write needs a client's call, and an
// automatic compaction must keep the retention.
#ifndef METASTORE_SIM_ORACLES_KV_RECORDED_PROPOSALS_H_
#define METASTORE_SIM_ORACLES_KV_RECORDED_PROPOSALS_H_

#include <absl/container/btree_set.h>

#include "sim/oracles/models/expected_state.h"

namespace metastore::sim {

class RecordedProposalOracle {
 public:
  /// The state was adopted at `event`.
  RecordedProposalOracle(const Replica& replica, const ExpectedState& state, std::uint64_t event)
      : replica_(replica), state_(state), began_(event) {}

  /// After the expected state has followed the turn.
  std::optional<Finding> on_turn(const explain::Dialogue& dialogue, const Effects& effects, Instant now);

 private:
  /// Remembers at least the last 32,768 pairs.
  class RecentIds {
   public:
    bool is_repeated(std::uint64_t owner, std::uint64_t id);

   private:
    absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> newer_;
    absl::btree_set<std::pair<std::uint64_t, std::uint64_t>> older_;
  };

  Breach check_applied(const explain::Dialogue::Applied& applied);
  bool keeps_retention(std::int64_t compacted, Instant now) const;

  const Replica& replica_;
  const ExpectedState& state_;
  const std::uint64_t began_;
  std::map<Term, MemberId> leaders_;
  RecentIds applied_;
  RecentIds proposed_calls_;
  std::uint64_t first_covered_id_ = UINT64_MAX;  ///< This member has made all later proposals within the trace.
  std::int64_t first_revision_ = INT64_MAX;      ///< After the first turn. Later revisions have known times.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_RECORDED_PROPOSALS_H_
