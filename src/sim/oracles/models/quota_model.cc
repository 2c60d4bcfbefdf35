#include "sim/oracles/models/quota_model.h"

#include <algorithm>

#include "core/base/bytes.h"
#include "core/mvcc/record.h"

namespace metastore::sim {

std::optional<TxnOp> QuotaModel::write_of(const std::optional<Request>& request) {
  if (const auto* put = request ? get_if<Put>(&*request) : nullptr) return TxnOp(*put);
  if (const auto* txn = request ? get_if<Txn>(&*request) : nullptr) return TxnOp(std::vector{*txn});
  return std::nullopt;
}

std::int64_t QuotaModel::counted_bytes(const KeyValue& kv, std::size_t value_bytes) {
  return record_overhead_bytes + std::ssize(mvcc::encode({kv.key,
                                                          Revision(kv.create_revision),
                                                          {Revision(kv.mod_revision)},
                                                          kv.version,
                                                          std::string(value_bytes, 'v'),
                                                          LeaseId(kv.lease)}));
}

std::multimap<std::string, const mvcc::QuotaRule*> QuotaModel::rules_of(const std::string& key) const {
  std::multimap<std::string, const mvcc::QuotaRule*> found;
  for (const mvcc::QuotaRule& rule : rules_) {
    const std::size_t last = rule.is_for_children ? key.find('/', rule.prefix.size()) : rule.prefix.size() - 1;
    if (!key.starts_with(rule.prefix) || (rule.is_for_children && last == std::string::npos)) continue;
    const std::string prefix = key.substr(0, last + 1);
    const auto names_it = [&](const auto& other) { return !other.is_for_children && other.prefix == prefix; };
    if (!rule.is_for_children || std::ranges::none_of(rules_, names_it)) found.emplace(prefix, &rule);
  }
  return found;
}

bool QuotaModel::find_created(const TxnOp& request, std::map<std::string, std::int64_t>& created) const {
  if (const auto* get = get_if<Get>(&request)) return get->revision == 0 || is_readable(get->revision);
  if (const auto* nested = get_if<std::vector<Txn>>(&request)) {
    const Txn& txn = nested->front();
    const bool succeeds = std::ranges::all_of(txn.comparisons, [this](const Comparison& one) { return holds(one); });
    return std::ranges::all_of(succeeds ? txn.success : txn.failure,
                               [&](const TxnOp& one) { return find_created(one, created); });
  }
  const auto* put = get_if<Put>(&request);
  if (put == nullptr) return true;
  if (put->lease != 0 && !has_lease(put->lease)) return false;
  if (has_key(put->key)) return true;
  created[put->key] = counted_bytes({put->key, "", revision() + 1, revision() + 1, 1, put->lease}, put->value.size());
  return !put->keeps_value && !put->keeps_lease;
}

QuotaModel::Demand QuotaModel::demand_of(const TxnOp& request) {
  std::map<std::string, std::int64_t> created;
  if (!find_created(request, created)) return {};
  Demand demand;
  for (const auto& [key, bytes] : created) {
    for (const auto& [prefix, rule] : rules_of(key)) {
      const std::pair quota(prefix, rule - rules_.data());
      const std::int64_t more = demand.added[quota] += rule->counts_keys ? 1 : bytes;
      const Usage used = usage_of(prefix);
      demand.excess[quota] = (rule->counts_keys ? used.keys : used.bytes) + more - rule->limit;
    }
  }
  return demand;
}

bool QuotaModel::Demand::fits() const {
  return std::ranges::all_of(excess, [](const auto& quota) { return quota.second <= 0; });
}

void QuotaModel::Demand::lower_to(const Demand& other) {
  for (const auto amounts : {&Demand::added, &Demand::excess}) {
    std::erase_if(this->*amounts, [&](const auto& quota) { return !(other.*amounts).contains(quota.first); });
    for (auto& [quota, amount] : this->*amounts) amount = std::min(amount, (other.*amounts).at(quota));
  }
}

void QuotaModel::Demand::follow(const Demand& earlier) {
  for (auto& [quota, amount] : excess) amount += earlier.added.contains(quota) ? earlier.added.at(quota) : 0;
}

}  // namespace metastore::sim
