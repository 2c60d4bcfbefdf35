#include "core/replica/requests/large_transactions.h"

#include <utility>

#include "core/kv/txn.h"

namespace metastore {

std::uint64_t LargeTransactions::keys_of(const kv::Request& request, const mvcc::Store& store) const {
  const auto* txn = get_if<kv::TxnRequest>(&request.body());
  if (txn == nullptr) return 0;
  // A transaction that will be refused need not be counted to its end.
  return kv::keys_to_look_at(store, *txn, is_full() ? limits_.txn_keys_at_once + 1 : kv::TxnWork::keys_max);
}

std::optional<LargeTransactions::Transaction> LargeTransactions::take(Instant now, bool rests) {
  if (waiting_.empty() || now < rested_at_) return std::nullopt;
  const std::uint64_t rest = rests ? waiting_.front().keys * limits_.large_txn_rest_ns : 0;
  rested_at_ = now + Duration::nanoseconds(static_cast<std::int64_t>(rest));
  Transaction transaction = std::move(waiting_.front().transaction);
  waiting_.pop_front();
  return transaction;
}

void LargeTransactions::forget_late(const Waiting& waiting) {
  const auto key = [](const auto& one) { return one.key; };
  std::erase_if(waiting_, [&](const Turn& turn) { return !waiting.contains(visit(key, turn.transaction)); });
}

}  // namespace metastore
