// The oracle liveness/prompt-responses, at the replicas. Processors take no time here, so a member can only wait for
// disks and networks, and ServiceTerms::response() bounds that wait. Each call is timed alone, so that other responses
// hide no forgotten call. A call behind a long log may take longer, but then the log must move within the same bound.
// A fault excuses only the calls that need other members. silence.h continues this oracle at the clients.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_H_
#define METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "sim/oracles/liveness/service.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// What a call needs from other members.
enum class Need : std::uint8_t {
  nothing,
  confirmation,  ///< A linearizable read.
  entry,         ///< A proposal.
  entries,       ///< A proposal after a confirmation, or a second attempt.
  rewrite,       ///< The same with ignore_value, so it also waits for the engine of its member.
  renewal,       ///< The leader's lessor, which may first commit two lease checkpoints.
};

/// Times are those of the simulation.
class PromptnessOracle {
 public:
  explicit PromptnessOracle(const ServiceTerms& terms) : terms_(terms) {}

  /// The call's time begins, or begins again.
  void on_call(Instant now, MemberId member, RequestId id, Need need) { members_[member].calls[id] = {need, now, now}; }
  /// The response has begun, or the call waits for another client. Returns whether it was timed.
  bool on_over(MemberId member, RequestId id) {
    const bool was_timed = members_[member].calls.erase(id) > 0;
    checked_ += was_timed;
    return was_timed;
  }
  void on_stopping(MemberId member) { members_.erase(member); }
  /// Some member has written, committed or applied an entry.
  void on_log_moved(Instant now) { log_since_ = now; }
  /// The member's log may have proved proposals lost, which it has then proposed again.
  void on_proposed_again(Instant now, MemberId member) { members_[member].proposed_at = now; }
  /// A snapshot hides what became of the member's proposals.
  void on_installed(Instant now, MemberId member) { members_[member].installed_at = now; }
  bool has_installed(MemberId member, Instant since) { return members_[member].installed_at >= since; }
  /// The leader has refused a proposal of the member. No entry shows the loss of that refusal, or of earlier proposals.
  void on_refused(Instant now, MemberId member) { members_[member].refused_at = now; }
  /// A large message takes a connection of its own, so messages may overtake each other.
  void on_large_message(Instant now) { reordered_at_ = now; }
  /// A follower has rejected entries.
  void on_rejected(Instant now);

  /// Whether the cluster has recovered from all faults. `disturbed_at`: its last fault or delay.
  bool is_calm(Instant now, Instant disturbed_at) const {
    return now > std::max(settled_at_, disturbed_at + terms_.recovery());
  }
  /// Whether check() has anything to do.
  bool is_due(Instant now, Instant disturbed_at);
  /// Requires: is_due().
  std::optional<Violation> check(Instant now, const std::vector<RunningMember>& running);
  std::uint64_t checked() const { return checked_; }
  /// How often a call was late and in doubt, since the last call.
  std::uint64_t take_doubts() { return std::exchange(doubts_, 0); }

 private:
  /// In each round, a call gets the bound, and then the time until its member has applied the leader's log.
  struct Call {
    Need need = Need::nothing;
    Instant arrived;
    Instant since;
    int rounds = 0;
    std::optional<LogIndex> target = {};  ///< The leader's last entry when the bound was over.

    bool is_proposal() const { return need >= Need::entry && need <= Need::rewrite; }
    void excuse_until(Instant until);
  };
  struct Asked {
    std::map<RequestId, Call> calls;
    Instant proposed_at;
    std::optional<Instant> installed_at;
    std::optional<Instant> refused_at;
  };

  /// The member's leader, if that serves, and is connected to the member and to a healthy quorum. Else null.
  static const RunningMember* serving_leader(const RunningMember& member, const std::vector<RunningMember>& running);
  /// Advances the call's rounds. Returns whether they are all over.
  bool is_late(Instant now, Call& call, const RunningMember& member, const RunningMember* leader) const;
  /// Whether its member cannot learn the outcome, so that it may wait until it times out.
  bool is_in_doubt(const Asked& asked, const Call& call) const;
  bool is_log_due(Instant now) const { return now > std::max(log_since_, settled_at_) + terms_.response(); }
  std::optional<Violation> check_log(Instant now, const std::vector<RunningMember>& running);

  const ServiceTerms terms_;
  std::map<MemberId, Asked> members_;
  Instant settled_at_;  ///< When the cluster has recovered from its last fault.
  Instant log_since_;   ///< never(): all running members have applied the whole log.
  Instant reordered_at_;
  std::uint64_t checked_ = 0;
  std::uint64_t doubts_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_H_
