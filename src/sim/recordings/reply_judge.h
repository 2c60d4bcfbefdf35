// Judges the replies of a recorded member. A write is answered as its entry has ended in the ledger, and a read with
// what the ledger had at the reply's revision (O4). A linearizable read is not stale (O3). A caller is served if and
// only if it may be (O7).
#ifndef METASTORE_SIM_RECORDINGS_REPLY_JUDGE_H_
#define METASTORE_SIM_RECORDINGS_REPLY_JUDGE_H_

#include <map>

#include "sim/recordings/cluster_judge.h"
#include "sim/recordings/ledger.h"

namespace metastore::sim {

class ReplyJudge {
 public:
  ReplyJudge(const Ledger& ledger, ClusterJudge& cluster, std::uint64_t source)
      : ledger_(ledger), cluster_(cluster), source_(source) {}

  /// These two come before the ledger follows the turn.
  void on_inputs(const Replica& replica, std::span<const Input> inputs, const Stamp& first);
  void on_asked(const Replica& replica, const Dialogue::Line& line);
  void on_applied(RequestId id, Ledger::Result result);
  std::optional<Finding> on_answered(const Replica& replica, const Dialogue::Line& line);
  void on_left(RequestId id) { open_.erase(id); }
  /// The ledger has skipped entries, so the calls under way cannot be judged.
  void forget_calls() { open_.clear(); }
  std::uint64_t judged() const { return judged_; }

 private:
  struct Open {
    std::int64_t revision = 0;  ///< The ledger's, when the request came. So is the next.
    std::int64_t compacted = 0;
    const ClusterJudge::Told* known = nullptr;
    std::optional<Ledger::Result> applied = {};
  };

  static std::string judge_write(const Request& request, const Ledger::Result& applied, const Response& response);
  std::string judge_refusal(const Request& request, const Open& open, ErrorCode error) const;
  std::string judge_freshness(const Dialogue::Call& call, const Open& open, const Response& response) const;
  std::string judge_read(const Request& request, const Open& open, const Response& response) const;
  std::string judge_time_to_live(const TimeToLive& asked, const TimeToLiveReply& reply) const;

  const Ledger& ledger_;
  ClusterJudge& cluster_;
  const std::uint64_t source_;
  std::map<RequestId, Open> open_;
  /// The last event at which the member could learn that it is up to date: a message, or any of the only voter.
  std::uint64_t informed_at_ = 0;
  bool was_alone_ = true;
  std::uint64_t judged_ = 0;
};

/// What is wrong if the member serves the call, or denies it for lack of a permission; "" if nothing is. `asked`: the
/// event of its request.
std::string judge_access(const Ledger& ledger, const Replica& replica, const Dialogue::Call& call, BytesView request,
                         const Stamp& asked, bool is_denied);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RECORDINGS_REPLY_JUDGE_H_
