#include "sim/oracles/calls/quotas.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "sim/oracles/models/model.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

/// The bytes of each key that a request creates.
using CreatedKeys = std::map<std::string, std::int64_t>;
/// What a record counts besides its message.
constexpr std::int64_t record_overhead_bytes = 16;

bool would_succeed(const Txn& txn, const mvcc::Store& store) {
  return std::ranges::all_of(txn.comparisons, [&](const Comparison& comparison) {
    Model model(store.current_revision().value());
    store.range({comparison.keys.begin, comparison.keys.end}, store.current_revision(), [&](mvcc::Record record) {
      model.restore({.kv = {std::string(record.key()), std::string(store.values().recall_value(record)),
                            record.create_revision().value(), record.mod_revision().value(), record.version(),
                            record.lease().value()}});
      return true;
    });
    const Response response = model.apply(Txn{{comparison}, {}, {}});
    return get_as<TxnReply>(response.reply).succeeded;
  });
}

/// Returns false if the request would fail.
bool find_created(const TxnOp& request, const Replica& replica, CreatedKeys& created) {
  const mvcc::Store& store = replica.store();
  if (const auto* get = get_if<Get>(&request))
    return get->revision == 0 || store.check_readable(Revision(get->revision)).ok();
  if (const auto* nested = get_if<std::vector<Txn>>(&request)) {
    const Txn& txn = nested->front();
    return std::ranges::all_of(would_succeed(txn, store) ? txn.success : txn.failure,
                               [&](const TxnOp& one) { return find_created(one, replica, created); });
  }
  const auto* put = get_if<Put>(&request);
  if (put == nullptr) return true;
  if (put->lease != 0 && !replica.lessor().exists(LeaseId(put->lease))) return false;
  if (store.get(put->key, store.current_revision())) return true;
  const Revision next = store.current_revision().next();
  created[put->key] =
      record_overhead_bytes + std::ssize(mvcc::encode({put->key, next, {next}, 1, put->value, LeaseId(put->lease)}));
  return !put->keeps_value && !put->keeps_lease;
}

bool is_over(const mvcc::QuotaRule& rule, BytesView prefix, const mvcc::Store& store, const CreatedKeys& created) {
  std::int64_t used = 0;
  const auto add = [&](BytesView key, std::int64_t bytes) {
    if (key.starts_with(prefix)) used += rule.counts_keys ? 1 : bytes;
    return key.starts_with(prefix);
  };
  store.range(mvcc::KeyRange::from(prefix), store.current_revision(),
              [&](mvcc::Record record) { return add(record.key(), record_overhead_bytes + std::ssize(record)); });
  for (const auto& [key, bytes] : created) add(key, bytes);
  return used > rule.limit;
}

bool fits_quotas(const TxnOp& request, const Replica& replica) {
  const std::vector<mvcc::QuotaRule>& rules = replica.config().prefix_quotas;
  CreatedKeys created;
  if (!replica.has_store() || !find_created(request, replica, created)) return true;
  for (const auto& [key, bytes] : created) {
    for (const mvcc::QuotaRule& rule : rules) {
      const std::size_t last = rule.is_for_children ? key.find('/', rule.prefix.size()) : rule.prefix.size() - 1;
      if (!key.starts_with(rule.prefix) || last == std::string::npos) continue;
      const std::string prefix = key.substr(0, last + 1);
      const auto names_it = [&](const auto& other) { return !other.is_for_children && other.prefix == prefix; };
      if (rule.is_for_children && std::ranges::any_of(rules, names_it)) continue;
      if (is_over(rule, prefix, replica.store(), created)) return false;
    }
  }
  return true;
}

}  // namespace

void QuotaOracle::on_input(const Input& input, LogIndex committed) {
  const auto* call = get_if<ClientRequest>(&input.event);
  if (call == nullptr || subject_.replica().config().prefix_quotas.empty()) return;
  if (call->method != kv::Method::put && call->method != kv::Method::txn) return;
  const std::optional<Request> request = decode_request(call->method, call->message.view());
  if (!request) return;
  const auto* put = get_if<Put>(&*request);
  const TxnOp write = put != nullptr ? TxnOp(*put) : TxnOp(std::vector{get_as<Txn>(*request)});
  writes_.emplace(call->id, Write{write, committed, fits_quotas(write, subject_.replica())});
}

void QuotaOracle::on_answer(RequestId id, const ErrorCode* error) {
  const auto found = writes_.extract(id);
  if (found.empty()) return;
  const Write& write = found.mapped();
  const auto fail = [&](const std::string& what) {
    subject_.verdict.fail(
        {Oracle::exact_quotas, subject_.world.now(),
         "request " + std::to_string(id.value()) + " of member " + std::to_string(subject_.machine) + " " + what});
  };
  if (error == nullptr) {
    ++admitted_;
    if (!write.has_fitted) fail("succeeds, although it never fitted the quotas");
  } else if (*error == ErrorCode::prefix_full) {
    ++refused_;
    if (fits_quotas(write.request, subject_.replica())) fail("is refused, although it fits the quotas");
    if (subject_.replica().status().applied_index < write.committed) fail("is refused by a stale state");
  }
}

void QuotaOracle::on_turn(const Effects& effects) {
  if (writes_.empty()) return;
  // Responses come first, because a write always fits the state that it has made.
  for (const Reply& reply : effects.replies) on_answer(reply.id, get_if<ErrorCode>(&reply.result));
  for (const Chunk& chunk : effects.chunks) on_answer(chunk.id, nullptr);
  const LogIndex applied = subject_.replica().status().applied_index;
  if (std::exchange(seen_, applied) == applied) return;
  for (auto& [id, write] : writes_)
    write.has_fitted = write.has_fitted || fits_quotas(write.request, subject_.replica());
}

void QuotaOracle::count(Counts& counts) const {
  if (admitted_ + refused_ == 0) return;
  counts.add("judged: quotas, writes admitted", admitted_);
  counts.add("judged: quotas, writes refused", refused_);
}

}  // namespace metastore::sim
