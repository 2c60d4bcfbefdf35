// Paces the writes that store large values again by ignore_value. Their messages are tiny, so the gateway cannot slow
// them down. They wait here, before their proposal, until the engine has room for what they will store. So they delay
// no other entry. A member whose engine is slower than the proposer's waits before it applies such an entry. Only the
// time of a write depends on this class, never its result.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_REWRITES_H_
#define METASTORE_CORE_REPLICA_REQUESTS_REWRITES_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/requests/proposals.h"
#include "core/replica/requests/waiting.h"
#include "core/replica/shared/replica_state.h"
#include "core/replica/snapshots/checkpoint_schedule.h"

namespace metastore {

/// The error for a txn that could rewrite more than the smallest member has memory for, if it followed this member's
/// last entry. Only the leader knows all entries before it, so the leader must ask again.
std::optional<ErrorCode> rewrite_refusal(const ReplicaState& state, BytesView command, std::vector<LogLine>& log_lines);

class Rewrites {
 public:
  /// All arguments outlive this.
  Rewrites(const ReplicaState& state, const Waiting& waiting, const CheckpointSchedule& checkpoints)
      : state_(state), waiting_(waiting), checkpoints_(checkpoints) {}

  void add(Proposal proposal) { queue_.push_back(std::move(proposal)); }
  /// Takes out the next proposal if there is room for it.
  std::optional<Proposal> take();
  /// Whether the next committed entry is a rewrite that must wait for a checkpoint.
  bool delays_next_entry() const;
  void forget_late();
  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  /// How much more may be stored. None if the engine is behind.
  std::optional<std::uint64_t> room() const;
  bool has_one_ended() const { return !proposed_.empty() && !waiting_.contains(proposed_.front().first); }
  bool can_take() const;

  const ReplicaState& state_;
  const Waiting& waiting_;
  const CheckpointSchedule& checkpoints_;
  std::deque<Proposal> queue_;
  std::deque<std::pair<Waiting::Key, std::uint64_t>> proposed_;  ///< Until they are answered, with what they rewrite.
  std::uint64_t proposed_bytes_ = 0;
  METASTORE_FIELDS(queue_, proposed_, proposed_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_REWRITES_H_
