// A queue for transactions that compare many keys. No other entry is applied while such a transaction is, so this
// member proposes one at a time. If other clients have proposed meanwhile, a pause leaves most of the time to them.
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
  void forget_late();
  Instant wake_at(Instant now) const;

 private:
  bool has_ended() const;

  const ReplicaState& state_;
  const Waiting& waiting_;
  std::deque<Proposal> queue_;
  std::optional<Waiting::Key> running_;
  /// The end of the log when its call ended. It goes on without its caller, and may be anywhere up to there.
  std::optional<LogIndex> logged_by_;
  Instant began_;
  Instant rested_at_;
  METASTORE_FIELDS(queue_, running_, logged_by_, began_, rested_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_
