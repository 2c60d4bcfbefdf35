// Changes of the store, alone and in transactions (etcd: Transactions). All errors are found on the state before the
// transaction. After that, its execution cannot fail. A request that compares, deletes or rewrites many keys takes
// several steps. Readers of the store see none of its changes before the last one.
#ifndef METASTORE_CORE_KV_TXN_H_
#define METASTORE_CORE_KV_TXN_H_

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/kv/answer.h"
#include "core/kv/command.h"
#include "core/kv/counts.h"
#include "core/kv/request.h"
#include "core/kv/response.h"
#include "core/kv/txn_bounds.h"
#include "core/lease/lessor.h"
#include "core/mvcc/store.h"

namespace metastore::kv {

/// The state that requests change: the store, the keys attached to leases, and the figures.
struct State {
  mvcc::Store& store;
  lease::Lessor& lessor;
  Counts& counts;
  /// Grows with the keys that are compared, deleted or rewritten. The unit is the time that a byte of a request takes.
  std::uint64_t& work_bytes;
};

/// The work of comparing a key.
inline constexpr std::uint64_t compared_key_bytes = 64;

/// The number of keys that the comparisons of both branches would look at now, at most. Counting is cheap, and
/// ends once the number exceeds `enough`.
std::uint64_t keys_to_compare(const mvcc::Store& store, const TxnRequest& request, std::uint64_t enough = UINT64_MAX);

/// The large records whose values the comparisons of a txn, nested ones too, may look at now.
std::vector<mvcc::Record> compared_values(const mvcc::Store& store, const TxnRequest& request);

/// Requires: the key's value is not missing, if the request keeps or returns it.
/// Errors: lease_not_found, key_not_found.
Result<PutResponse> put(const State& state, const PutRequest& request);

/// Executes a txn or a delete. Until it is over, nothing else may write to the store. A txn that only reads is no
/// write.
class Execution {
 public:
  /// Requires: the bytes that `request` views stay until the execution is over.
  Execution(const State& state, Operation request, TxnRule rule);

  /// Stops within an interval of keys once it has done `bytes` of work. Returns true when the execution is over.
  bool go_on(std::uint64_t bytes);
  /// The records that it needs next, if go_on() has stopped at a missing value. Otherwise empty.
  const std::vector<mvcc::Record>& needed() const { return needed_; }
  /// The values that it has stored again so far, by ignore_value.
  std::uint64_t rewritten_bytes() const { return rewritten_bytes_; }
  /// Errors: those of put(), future_revision, compacted, txn_too_large. After an error, nothing has changed.
  Result<Answer> take_answer(const Header& header);
  /// In place of go_on(): the puts that it would execute, or none if it would fail. The store does not change.
  /// Requires: no compared value is missing.
  std::vector<PutRequest> rehearse();

 private:
  /// An operation of a branch that is taken.
  struct Step {
    const Operation* operation;
    std::uint32_t depth;
    bool has_succeeded = false;
  };

  /// These three return false, or nothing, if they must continue in a later step.
  bool decide();
  std::optional<bool> evaluate(const Compare& compare);
  bool execute(const Step& step);
  /// The first record of the range that fails the comparison. None if all hold, or if it must continue.
  mvcc::Record first_failing(const Compare& compare);
  /// Returns false, and notes the record as needed, if its value is missing. `record` may be none.
  bool has_value(mvcc::Record record);
  std::optional<ErrorCode> refusal();
  mvcc::Transaction& transaction() { return transaction_ ? *transaction_ : transaction_.emplace(state_.store); }
  mvcc::Moment moment() const { return transaction_ ? transaction_->moment() : state_.store.current_revision(); }
  Revision revision() const { return transaction_ ? transaction_->header_revision() : state_.store.current_revision(); }

  const State state_;
  const Operation request_;
  std::optional<TxnBounds> bounds_;
  std::uint64_t stops_at_ = 0;  ///< A value of State::work_bytes.
  std::vector<mvcc::Record> needed_;

  absl::InlinedVector<Step, 4> undecided_;  ///< A stack.
  std::size_t compared_ = 0;                ///< The comparisons of the topmost txn that hold.
  std::string next_key_;                    ///< Where the next one continues. Empty: it has not begun.

  absl::InlinedVector<Step, 4> steps_;  ///< In the order of execution.
  bool is_checked_ = false;
  std::optional<ErrorCode> refusal_;
  std::optional<mvcc::Transaction> transaction_;
  std::vector<AnswerItem> items_;  ///< One for each step that has begun.
  std::size_t executed_ = 0;
  std::uint64_t rewritten_bytes_ = 0;
};

/// Deletes a lease and all keys attached to it, in one revision. Like an Execution, it can take several steps.
class Revocation {
 public:
  /// Requires: the lease exists.
  Revocation(const State& state, LeaseId lease) : state_(state), lease_(lease), transaction_(state.store) {}
  bool go_on(std::uint64_t bytes);

 private:
  const State state_;
  const LeaseId lease_;
  mvcc::Transaction transaction_;
};

}  // namespace metastore::kv

#endif  // METASTORE_CORE_KV_TXN_H_
