// Enforces --prefix-quotas before a write is proposed, so the result of an entry never depends on a quota. A write that
// fits the applied state and this member's writes in flight is proposed at once. Any other write first waits like a
// linearizable read, because the state may be stale. It is then refused only if it is permitted, and the branch that it
// would take exceeds a quota. If writes in flight leave that open, it waits for their results.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_PREFIX_QUOTAS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_PREFIX_QUOTAS_H_

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/mvcc/quota_usage.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposals.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class PrefixQuotas {
 public:
  struct Write {
    Proposal proposal;
    bool is_large = false;  ///< See LargeTransactions.
    METASTORE_FIELDS(proposal, is_large);
  };

  PrefixQuotas(ReplicaState& state, Calls& calls) : state_(state), calls_(calls) { on_replaced(); }

  bool is_on() const { return !state_.config.prefix_quotas.empty(); }
  const mvcc::QuotaUsage& usage() const { return usage_; }
  void on_revision() { usage_.on_revision(state_.store()); }
  void on_replaced() { usage_.reset(state_.store()); }

  /// True if the request fits, whichever branches it takes. Its new keys then count until release().
  bool admit(Waiting::Key key, const kv::Request& request);
  /// The write has been applied, or waits no longer.
  void release(Waiting::Key key);
  /// Keeps the write until its read is served.
  void hold(Write write, const kv::Request& request, const auth::Caller& caller);
  bool holds(Waiting::Key key) const { return held_.contains(key); }
  /// Whether one step can evaluate the comparisons. Otherwise the puts of all branches count.
  bool can_compare(const kv::Request& request) const;
  /// Refuses, admits or defers a held write.   Requires: if can_compare(), no compared value is missing.
  void decide(const Read& read, Effects& effects);
  /// The writes to propose now.
  std::vector<Write> take_admitted();
  void forget(Waiting::Key key) { held_.erase(key); }
  void forget_late();
  Instant wake_at(Instant now) const { return admitted_.empty() && !has_one_ended() ? Instant::never() : now; }

 private:
  using Reservations = mvcc::QuotaUsage::Reservations;
  struct InFlight {
    Waiting::Key key = 0;
    mvcc::QuotaUsage::Reservation reservation;
    METASTORE_FIELDS(key, reservation);
  };

  void on_loaded();
  void reserve(Waiting::Key key, const Reservations& needed);
  bool has_one_ended() const { return !in_flight_.empty() && !calls_.waiting.contains(in_flight_.front().key); }

  ReplicaState& state_;
  Calls& calls_;
  mvcc::QuotaUsage usage_{state_.config.prefix_quotas};
  std::map<Waiting::Key, Write> held_;
  std::vector<Write> admitted_;
  std::deque<InFlight> in_flight_;  ///< Sorted by key.
  std::vector<Read> deferred_;      ///< Of held writes, until a write in flight ends.
  // Rebuilt: usage_.
  METASTORE_FIELDS(held_, admitted_, in_flight_, deferred_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_PREFIX_QUOTAS_H_
