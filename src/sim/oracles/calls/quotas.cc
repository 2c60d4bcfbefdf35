#include "sim/oracles/calls/quotas.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "sim/oracles/models/model.h"
#include "sim/oracles/models/quota_model.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

class MemberQuotas final : public QuotaModel {
 public:
  explicit MemberQuotas(const Replica& replica) : QuotaModel(replica.config().prefix_quotas), replica_(replica) {}

 private:
  std::int64_t revision() const override { return store_.current_revision().value(); }
  bool is_readable(std::int64_t at) const override { return store_.check_readable(Revision(at)).ok(); }
  bool has_key(const std::string& key) const override { return !!store_.get(key, store_.current_revision()); }
  bool has_lease(std::int64_t id) const override { return replica_.lessor().exists(LeaseId(id)); }
  bool holds(const Comparison& comparison) const override {
    Model model(revision());
    store_.range({comparison.keys.begin, comparison.keys.end}, store_.current_revision(), [&](mvcc::Record record) {
      model.restore({.kv = {std::string(record.key()), std::string(store_.values().recall_value(record)),
                            record.create_revision().value(), record.mod_revision().value(), record.version(),
                            record.lease().value()}});
      return true;
    });
    const Response response = model.apply(Txn{{comparison}, {}, {}});
    return get_as<TxnReply>(response.reply).succeeded;
  }
  Usage usage_of(const std::string& prefix) override {
    Usage usage;
    store_.range(mvcc::KeyRange::from(prefix), store_.current_revision(), [&](mvcc::Record record) {
      if (!record.key().starts_with(prefix)) return false;
      usage = {usage.keys + 1, usage.bytes + record_overhead_bytes + std::ssize(record)};
      return true;
    });
    return usage;
  }

  const Replica& replica_;
  const mvcc::Store& store_ = replica_.store();
};

QuotaModel::Demand demand_of(const TxnOp& request, const Replica& replica) {
  return replica.has_store() ? MemberQuotas(replica).demand_of(request) : QuotaModel::Demand();
}

}  // namespace

void QuotaOracle::on_input(const Input& input, LogIndex committed) {
  const auto* call = get_if<ClientRequest>(&input.event);
  if (call == nullptr || subject_.replica().config().prefix_quotas.empty()) return;
  if (const auto write = QuotaModel::write_of(decode_request(call->method, call->message.view())))
    writes_.emplace(call->id, Write{*write, committed, demand_of(*write, subject_.replica())});
}

QuotaModel::Demand QuotaOracle::on_answer(RequestId id, const ErrorCode* error) {
  const auto found = writes_.extract(id);
  if (found.empty()) return {};
  const Write& write = found.mapped();
  const auto fail = [&](const std::string& what) {
    subject_.verdict.fail(
        {Oracle::exact_quotas, subject_.world.now(),
         "request " + std::to_string(id.value()) + " of member " + std::to_string(subject_.machine) + " " + what});
  };
  if (error == nullptr) {
    ++admitted_;
    if (!write.demand.fits()) fail("succeeds, although it never fitted the quotas");
    return write.demand;
  }
  if (*error == ErrorCode::prefix_full) {
    ++refused_;
    if (demand_of(write.request, subject_.replica()).fits()) fail("is refused, although it fits the quotas");
    if (subject_.replica().status().applied_index < write.committed) fail("is refused by a stale state");
  }
  return {};
}

void QuotaOracle::on_turn(const Effects& effects) {
  if (writes_.empty()) return;
  // Responses come first, because a write always fits the state that it has made.
  for (const RequestId id : effects.executed) on_answer(id, nullptr);
  for (const Chunk& chunk : effects.chunks) on_answer(chunk.id, nullptr);
  // Only these are in the order of the log.
  for (const Reply& reply : effects.replies) {
    const QuotaModel::Demand earlier = on_answer(reply.id, get_if<ErrorCode>(&reply.result));
    if (earlier.added.empty()) continue;
    for (auto& [id, write] : writes_) write.demand.follow(earlier);
  }
  const LogIndex applied = subject_.replica().status().applied_index;
  if (std::exchange(seen_, applied) == applied) return;
  for (auto& [id, write] : writes_) {
    if (!write.demand.added.empty()) write.demand.lower_to(demand_of(write.request, subject_.replica()));
  }
}

void QuotaOracle::count(Counts& counts) const {
  if (admitted_ + refused_ == 0) return;
  counts.add("judged: quotas, writes admitted", admitted_);
  counts.add("judged: quotas, writes refused", refused_);
}

}  // namespace metastore::sim
