// A queue for transactions that compare many keys. No other entry is applied while such a transaction is, so this
// member spaces them out, and leaves most of the time to other clients. The gap follows from the work of applying a
// transaction, never from its wait for the disk or the quorum. Until it is applied, that work is an estimate. If no
// other client has proposed meanwhile, the next transaction then follows at once.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_

#include <deque>
#include <optional>
#include <utility>

#include "core/base/fields.h"
#include "core/base/time.h"
#include "core/replica/requests/proposals.h"
#include "core/replica/requests/waiting.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class LargeTransactions {
 public:
  LargeTransactions(const ReplicaState& state, const Waiting& waiting) : state_(state), waiting_(waiting) {}

  void add(Proposal transaction) { queue_.push_back(std::move(transaction)); }
  /// Takes out the next transaction if it is its turn. `proposed_at`: when another proposal last came.
  std::optional<Proposal> take(Instant now, Instant proposed_at);
  /// The member has done so much work on an entry. See kv::Applier::work_bytes().
  void on_work(std::uint64_t bytes) { work_bytes_ += bytes; }
  void forget_late();
  void on_replaced() {}
  Instant wake_at(Instant now) const;

 private:
  bool has_ended() const;
  Instant next_at() const;

  const ReplicaState& state_;
  const Waiting& waiting_;
  std::deque<Proposal> queue_;
  std::optional<Waiting::Key> running_;  ///< The last one that was taken, until it has ended.
  /// The end of the log when its call ended. It goes on without its caller, and may be anywhere up to there.
  std::optional<LogIndex> logged_by_;
  Instant began_;
  Instant rested_at_;
  std::uint64_t work_bytes_ = 0;  ///< Since `began_`.
  METASTORE_FIELDS(queue_, running_, logged_by_, began_, rested_at_, work_bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_
