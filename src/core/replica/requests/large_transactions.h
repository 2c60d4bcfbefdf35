// A queue for transactions that look at many keys. Such a transaction takes milliseconds and cannot be split, so only
// one runs per step. A pause that grows with its size follows, so that other clients are delayed little.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_
#define METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/time.h"
#include "core/base/variant.h"
#include "core/kv/request.h"
#include "core/mvcc/store.h"
#include "core/replica/requests/proposals.h"
#include "core/replica/requests/reads.h"

namespace metastore {

class LargeTransactions {
 public:
  using Transaction = Variant<Proposal, Read>;

  explicit LargeTransactions(const Limits& limits) : limits_(limits) {}

  /// How many keys the transaction will look at. 0 if the request is no transaction.
  std::uint64_t keys_of(const kv::Request& request, const mvcc::Store& store) const;
  bool is_large(std::uint64_t keys) const { return keys > limits_.txn_keys_at_once; }
  bool is_full() const { return waiting_.size() >= limits_.large_txns_pending_max; }

  void add(Transaction transaction, std::uint64_t keys) { waiting_.push_back({std::move(transaction), keys}); }

  /// Takes out the next transaction if the pause after the last one is over. Called once a step. `rests`: pause after
  /// this one, because other clients are proposing.
  std::optional<Transaction> take(Instant now, bool rests);
  void forget_late(const Waiting& waiting);
  Instant wake_at(Instant) const { return waiting_.empty() ? Instant::never() : rested_at_; }

 private:
  struct Turn {
    Transaction transaction;
    std::uint64_t keys = 0;
    METASTORE_FIELDS(transaction, keys);
  };

  const Limits limits_;
  std::deque<Turn> waiting_;
  Instant rested_at_;
  METASTORE_FIELDS(waiting_, rested_at_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_LARGE_TRANSACTIONS_H_
