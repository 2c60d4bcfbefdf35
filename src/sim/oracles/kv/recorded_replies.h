// Checks the replies of a recorded member. A write is answered as its entry has ended in the expected state, and a read
// with what the expected state had at the reply's revision (kv/strictly-serializable). A linearizable read is not stale
// (kv/no-lost-write). A caller is served if and only if it may be (auth/exact-permissions).
#ifndef METASTORE_SIM_ORACLES_KV_RECORDED_REPLIES_H_
#define METASTORE_SIM_ORACLES_KV_RECORDED_REPLIES_H_

#include <map>

#include "sim/oracles/kv/recorded_cluster.h"
#include "sim/oracles/models/expected_state.h"
#include "sim/oracles/raft/read_confirmations.h"

namespace metastore::sim {

class RecordedReplyOracle {
 public:
  RecordedReplyOracle(const ExpectedState& expected_state, const ReadConfirmations& confirmations,
                      RecordedClusterOracle& cluster, std::uint64_t source)
      : expected_state_(expected_state), confirmations_(confirmations), cluster_(cluster), source_(source) {}

  /// Comes before the expected state follows the turn.
  void on_asked(const Replica& replica, const explain::Dialogue::Line& line);
  void on_applied(RequestId id, ExpectedState::Result result);
  std::optional<Finding> on_answered(const Replica& replica, const explain::Dialogue::Line& line);
  void on_left(RequestId id) { open_.erase(id); }
  /// The expected state has skipped entries, so the calls under way cannot be checked.
  void forget_calls() { open_.clear(); }
  /// The oldest revision that an open call may read.
  std::int64_t oldest_needed() const;
  void forget_calls_before(std::int64_t revision) {
    std::erase_if(open_, [revision](const auto& call) { return call.second.compacted < revision; });
  }
  std::uint64_t checked() const { return checked_; }

 private:
  struct Open {
    std::int64_t revision = 0;  ///< The expected state's, when the request came. So is the next.
    std::int64_t compacted = 0;
    std::shared_ptr<const RecordedClusterOracle::Told> known;
    bool has_invalid_token = false;
    std::optional<ExpectedState::Result> applied = {};
  };

  static Breach check_write(const Request& request, const ExpectedState::Result& applied, const Response& response);
  Breach check_refusal(const Request& request, const Open& open, ErrorCode error) const;
  Breach check_freshness(const explain::Dialogue::Call& call, const Open& open, const Response& response) const;
  Breach check_read(const Request& request, const Open& open, const Response& response) const;
  Breach check_time_to_live(const TimeToLive& asked, const TimeToLiveReply& reply) const;

  const ExpectedState& expected_state_;
  const ReadConfirmations& confirmations_;
  RecordedClusterOracle& cluster_;
  const std::uint64_t source_;
  std::map<RequestId, Open> open_;
  std::uint64_t checked_ = 0;
};

/// What is wrong if the member serves the call, or denies it for lack of a permission. `asked`: the
/// event of its request.
Breach check_access(const ExpectedState& expected_state, const Replica& replica, const explain::Dialogue::Call& call,
                    BytesView request, const explain::TracePoint& asked, bool is_denied);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_RECORDED_REPLIES_H_
