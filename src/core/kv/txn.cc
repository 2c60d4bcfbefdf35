#include "core/kv/txn.h"

#include <utility>

#include "core/base/assert.h"
#include "core/base/overloaded.h"
#include "core/kv/selection.h"

namespace metastore::kv {
namespace {

using mvcc::Record;
using mvcc::Transaction;
using Refusal = std::optional<ErrorCode>;

/// The work of deleting a key, besides hashing its record.
constexpr std::uint64_t deleted_key_bytes = 256;
/// What a comparison of many values asks for at once.
constexpr std::uint64_t needed_bytes_max = 1 << 20;

Refusal check(const State& state, const PutRequest& request) {
  if (request.lease != 0 && !state.lessor.exists(LeaseId(request.lease))) return ErrorCode::lease_not_found;
  if ((request.ignore_value || request.ignore_lease) && !state.store.get(request.key, state.store.current_revision())) {
    return ErrorCode::key_not_found;
  }
  return std::nullopt;
}

Refusal check(const State& state, const RangeRequest& request) {
  // Quirk: once the store is compacted, a negative revision is refused here, although a range by itself accepts it.
  if (request.revision > state.store.current_revision().value()) return ErrorCode::future_revision;
  if (request.revision != 0 && request.revision < state.store.compact_revision().value()) return ErrorCode::compacted;
  return std::nullopt;
}

/// Returns the key's previous record, if the request asks for it.
Record write(const State& state, Transaction& transaction, const PutRequest& request) {
  BytesView value = request.value;
  LeaseId lease(request.lease);
  if (request.ignore_value || request.ignore_lease) {
    // A key that existed before the txn may be deleted by now, because a delete up to "\0" does not count as a
    // conflict. etcd crashes in this case; we continue with an empty value and no lease.
    const Record current = transaction.get(request.key);
    if (request.ignore_value) {
      value = current ? current.value() : BytesView();
      state.work_bytes += value.size();
    }
    if (request.ignore_lease) lease = current ? current.lease() : LeaseId();
  }
  const Record previous = transaction.put(request.key, value, lease).previous;
  if (const LeaseId former = previous ? previous.lease() : LeaseId(); former != lease) {
    if (former != LeaseId()) state.lessor.detach(former, request.key);
    if (lease != LeaseId()) state.lessor.attach(lease, request.key);
  }
  state.counts.add(request);
  return request.prev_kv ? previous : Record();
}

/// Everything that belongs to the deletion of a key, besides its tombstone.
void let_go(const State& state, Record previous) {
  if (previous.lease() != LeaseId()) state.lessor.detach(previous.lease(), previous.key());
  state.work_bytes += deleted_key_bytes + previous.size();
}

}  // namespace

std::uint64_t keys_to_compare(const mvcc::Store& store, const TxnRequest& request, std::uint64_t enough) {
  std::uint64_t keys = 0;
  for (const Compare& compare : request.compare) {
    if (!compare.range.is_single()) keys += store.count(compare.range, store.current_revision());
    if (keys > enough) return keys;
  }
  for (const std::vector<Operation>* branch : {&request.success, &request.failure}) {
    for (const Operation& operation : *branch) {
      if (const auto* nested = get_if<TxnRequest>(&operation.request))
        keys += keys_to_compare(store, *nested, enough - keys);
      if (keys > enough) return keys;
    }
  }
  return keys;
}

std::vector<Record> compared_values(const mvcc::Store& store, const TxnRequest& request) {
  std::vector<Record> records;
  for (const Compare& compare : request.compare) {
    if (compare.target != CompareTarget::value) continue;
    store.range(compare.range, store.current_revision(), [&](Record record) {
      if (record.is_large()) records.push_back(record);
      return true;
    });
  }
  for (const std::vector<Operation>* branch : {&request.success, &request.failure}) {
    for (const Operation& operation : *branch) {
      if (const auto* nested = get_if<TxnRequest>(&operation.request)) {
        for (const Record record : compared_values(store, *nested)) records.push_back(record);
      }
    }
  }
  return records;
}

Result<PutResponse> put(const State& state, const PutRequest& request) {
  if (const Refusal refusal = check(state, request)) return *refusal;
  Transaction transaction(state.store);
  const PutResponse response{transaction.revision(), write(state, transaction, request)};
  transaction.commit();
  return response;
}

Execution::Execution(const State& state, Operation request, TxnRule rule)
    : state_(state), request_(std::move(request)), undecided_{{&request_, 0}} {
  if (rule == TxnRule::bounded) bounds_.emplace(state.store);
}

bool Execution::go_on(std::uint64_t bytes) {
  stops_at_ = state_.work_bytes + bytes;
  needed_.clear();
  if (!is_checked_) {
    if (!decide()) return false;
    is_checked_ = true;
    refusal_ = refusal();
    if (bounds_) state_.work_bytes += bounds_->keys() * compared_key_bytes;
    if (refusal_) return true;
    items_.reserve(steps_.size());
  }
  for (; executed_ < steps_.size(); ++executed_) {
    if (!execute(steps_[executed_])) return false;
  }
  items_.front().revision = revision();
  if (transaction_) transaction_->commit();
  return true;
}

Result<Answer> Execution::take_answer(const Header& header) {
  if (refusal_) return *refusal_;
  return Answer(header, std::move(items_));
}

std::vector<PutRequest> Execution::rehearse() {
  stops_at_ = UINT64_MAX;
  ASSERT(decide());
  std::vector<PutRequest> puts;
  if (refusal()) return puts;
  for (const Step& step : steps_) {
    if (const auto* one = get_if<PutRequest>(&step.operation->request)) puts.push_back(*one);
  }
  return puts;
}

bool Execution::decide() {
  while (!undecided_.empty()) {
    Step step = undecided_.back();
    const auto* txn = get_if<TxnRequest>(&step.operation->request);
    for (; txn != nullptr && compared_ < txn->compare.size(); ++compared_) {
      const std::optional<bool> is_met = evaluate(txn->compare[compared_]);
      if (!is_met) return false;
      if (!*is_met) break;
    }
    undecided_.pop_back();
    if (txn != nullptr) {
      step.has_succeeded = std::exchange(compared_, 0) == txn->compare.size();
      const std::vector<Operation>& branch = step.has_succeeded ? txn->success : txn->failure;
      for (auto next = branch.rbegin(); next != branch.rend(); ++next) undecided_.push_back({&*next, step.depth + 1});
    }
    steps_.push_back(step);
  }
  return true;
}

bool Execution::has_value(Record record) {
  if (record && record.is_missing()) needed_.push_back(record);
  return needed_.empty();
}

std::optional<bool> Execution::evaluate(const Compare& compare) {
  // The txn will be refused.
  if (bounds_ && bounds_->are_exceeded()) return false;
  const mvcc::Store& store = state_.store;
  Record failing;
  bool is_met = false;
  if (compare.range.is_single()) {
    const Record record = store.get(compare.range.key, store.current_revision());
    if (compare.target == CompareTarget::value && !has_value(record)) return std::nullopt;
    is_met = holds(compare, record);
  } else {
    failing = first_failing(compare);
    if (!next_key_.empty()) return std::nullopt;
    is_met = !failing && (store.count(compare.range, store.current_revision()) > 0 || holds(compare, Record()));
  }
  if (bounds_) bounds_->add(compare, failing);
  return is_met && !(bounds_ && bounds_->are_exceeded());
}

Record Execution::first_failing(const Compare& compare) {
  Record failing;
  std::uint64_t needed_bytes = 0;
  const std::string from = next_key_.empty() ? std::string(compare.range.key) : std::exchange(next_key_, {});
  state_.store.range({from, compare.range.end}, state_.store.current_revision(), [&](Record record) {
    if (!needed_.empty()) {
      needed_bytes += compared_key_bytes + needed_.emplace_back(record).size();
      return needed_bytes < needed_bytes_max;
    }
    if (state_.work_bytes >= stops_at_ || (compare.target == CompareTarget::value && !has_value(record))) {
      next_key_ = record.key();
      return !needed_.empty();
    }
    state_.work_bytes += compared_key_bytes;
    if (!holds(compare, record)) failing = record;
    return !failing;
  });
  return failing;
}

std::optional<ErrorCode> Execution::refusal() {
  const auto check_one = [&](const auto& request) -> Refusal {
    if constexpr (requires { check(state_, request); }) {
      if (const Refusal refusal = check(state_, request)) return refusal;
      if (bounds_) bounds_->add(request);
    }
    if (bounds_ && bounds_->are_exceeded()) return ErrorCode::txn_too_large;
    return std::nullopt;
  };
  for (const Step& step : steps_) {
    if (const Refusal refusal = visit(check_one, step.operation->request)) return refusal;
  }
  return std::nullopt;
}

bool Execution::execute(const Step& step) {
  const bool begins = items_.size() == executed_;
  // The kinds of items are numbered like the alternatives of an operation.
  if (begins) items_.push_back({static_cast<AnswerItem::Of>(step.operation->request.index()), step.depth});
  AnswerItem& item = items_.back();
  bool is_done = true;
  const Overloaded execute_one{
      [](Nothing) {},
      [&](const TxnRequest&) {
        item.number = step.has_succeeded;
        state_.counts.txns += step.depth == 0;
      },
      [&](const RangeRequest& request) {
        item.listing.emplace(request, request.revision > 0 ? Revision(request.revision) : moment());
        item.revision = revision();
        state_.counts.add(request);
      },
      [&](const PutRequest& request) {
        const mvcc::Moment before = moment();
        if (request.ignore_value) {
          const Record kept = state_.store.get(request.key, before);
          is_done = state_.work_bytes < stops_at_ && has_value(kept);
          if (!is_done) return;
          rewritten_bytes_ += kept ? kept.size() : 0;
        }
        if (write(state_, transaction(), request)) item.listing.emplace(RangeRequest{{request.key, {}}}, before);
        item.revision = revision();
      },
      [&](const DeleteRangeRequest& request) {
        if (begins && request.prev_kv) item.listing.emplace(RangeRequest{request.range}, moment());
        is_done = transaction().delete_some(request.range, [&](Record previous) {
          if (state_.work_bytes >= stops_at_ && !request.range.is_single()) return false;
          let_go(state_, previous);
          ++item.number;
          return true;
        });
        item.revision = revision();
        if (is_done) state_.counts.add(request);
      },
  };
  visit(execute_one, step.operation->request);
  return is_done;
}

bool Revocation::go_on(std::uint64_t bytes) {
  const std::uint64_t stops_at = state_.work_bytes + bytes;
  while (const std::optional<BytesView> attached = state_.lessor.first_key(lease_, "")) {
    if (state_.work_bytes >= stops_at) return false;
    const Record previous = transaction_.get(*attached);
    let_go(state_, previous);
    ASSERT(transaction_.delete_range({previous.key(), {}}) == 1);
    ++state_.counts.deletes;
  }
  ASSERT(state_.lessor.revoke(lease_).ok());
  transaction_.commit();
  return true;
}

}  // namespace metastore::kv
