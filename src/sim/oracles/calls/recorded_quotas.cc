#include "sim/oracles/calls/recorded_quotas.h"

#include "explain/texts.h"
#include "sim/oracles/models/abridged.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

Finding about_write(const explain::Dialogue::Call& call, const char* rule, const char* what) {
  return {Oracle::exact_quotas, rule,
          '"' + explain::request_text(call.method, call.request.view(), explain::brief) + "\" of " +
              explain::client_text(call) + " " + what,
          call.id};
}

}  // namespace

void RecordedQuotaOracle::on_asked(const explain::Dialogue::Call& call) {
  if (auto write = write_of(decode_request(call.method, call.request.view())))
    try_out(writes_[call.id] = {*std::move(write)});
}

void RecordedQuotaOracle::try_out(Write& write) {
  const std::uint64_t guesses = state_.model().guesses();
  Demand demand = demand_of(write.request);
  const bool is_guessed = state_.model().guesses() != guesses;
  write.has_exceeded = write.has_exceeded || is_guessed || !demand.fits();
  if (is_guessed) demand = {};
  write.demand ? write.demand->lower_to(demand) : void(write.demand = std::move(demand));
}

std::optional<Finding> RecordedQuotaOracle::on_applied(const explain::Dialogue::Applied& applied) {
  std::set<std::pair<std::string, std::string>> changed;
  for (; counted_ < state_.next_change(); ++counted_) {
    const std::string& key = *state_.change(counted_).key;
    for (const auto& [prefix, rule] : rules_of(key)) changed.emplace(prefix, key);
  }
  for (const auto& [prefix, key] : changed) {
    const auto usage = usages_.find(prefix);
    if (usage == usages_.end()) continue;
    count(usage->second, state_.model().find(key, revision() - 1), -1);
    count(usage->second, state_.model().find(key, revision()), 1);
    if (usage->second.keys == 0) usages_.erase(usage);
  }
  const auto own = writes_.extract(applied.call != nullptr ? applied.call->id : RequestId());
  const bool has_succeeded = own && !applied.command->error;
  if (has_succeeded && !own.mapped().demand->fits())
    return about_write(*applied.call, "over-quota", "succeeds, although it never fitted the quotas");
  for (auto& [id, write] : writes_) {
    if (has_succeeded) write.demand->follow(*own.mapped().demand);
    if (!write.demand->added.empty()) try_out(write);
  }
  return std::nullopt;
}

std::optional<Finding> RecordedQuotaOracle::on_ended(const explain::Dialogue::Line& line) {
  const auto write = writes_.extract(line.call->id);
  if (!write || line.error != ErrorCode::prefix_full) return std::nullopt;
  try_out(write.mapped());
  if (write.mapped().has_exceeded) return std::nullopt;
  return about_write(*line.call, "within-quota", "is refused, although it fits the quotas");
}

bool RecordedQuotaOracle::holds(const Comparison& comparison) const {
  Txn txn{{comparison}, {}, {}};
  abridge(txn);
  const Response response = state_.model().read_at(txn, revision());
  return get_as<TxnReply>(response.reply).succeeded;
}

void RecordedQuotaOracle::count(Usage& usage, const std::optional<KeyValue>& kv, int sign) {
  if (kv) usage = {usage.keys + sign, usage.bytes + sign * counted_bytes(*kv, unabridged_size(kv->value))};
}

QuotaModel::Usage RecordedQuotaOracle::usage_of(const std::string& prefix) {
  if (const auto known = usages_.find(prefix); known != usages_.end()) return known->second;
  Usage usage;
  state_.model().keys().visit({prefix, all_keys().end}, KeyHistory::latest, [&](const auto& key, const auto& kv) {
    if (key.starts_with(prefix)) count(usage, kv.with(key), 1);
    return key.starts_with(prefix);
  });
  return usage.keys > 0 ? usages_[prefix] = usage : usage;
}

}  // namespace metastore::sim
