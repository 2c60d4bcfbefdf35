#include "sim/oracles/models/form.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

namespace metastore::sim {
namespace {

constexpr std::string_view empty_key = "etcdserver: key is not provided";

std::string_view keys_error(const Get& get) {
  if (get.keys.begin.empty()) return empty_key;
  if (!get.is_streamed) return "";
  if ((get.sorted_by != SortBy::key && !get.lacks_order) || get.is_descending)
    return "RangeStream does not support custom sort orders";
  return has_bounds(get) ? "RangeStream does not support revision filters" : "";
}
std::string_view keys_error(const Put& put) {
  if (put.key.empty()) return empty_key;
  if (put.keeps_value && !put.value.empty()) return "etcdserver: value is provided";
  return put.keeps_lease && put.lease != 0 ? "etcdserver: lease is provided" : "";
}
std::string_view keys_error(const Delete& remove) { return remove.keys.begin.empty() ? empty_key : ""; }
std::string_view keys_error(const Compact&) { return ""; }
std::string_view keys_error(const Revoke&) { return ""; }
std::string_view keys_error(const TimeToLive&) { return ""; }
std::string_view keys_error(const Leases&) { return ""; }
std::string_view keys_error(const HashKv&) { return ""; }
std::string_view keys_error(const Alarm&) { return ""; }
std::string_view keys_error(const Defragment&) { return ""; }
std::string_view keys_error(const HashState&) { return ""; }
std::string_view keys_error(const Grant& grant) {
  constexpr std::int64_t ttl_seconds_max = 9'000'000'000;
  return grant.ttl_seconds > ttl_seconds_max ? "etcdserver: too large lease TTL" : "";
}

/// Checks the numbers of operations and the keys of the whole transaction. This comes before any comparison of keys.
std::string_view parts_error(const Txn& txn, std::uint64_t budget) {
  const std::uint64_t operations = std::max({txn.comparisons.size(), txn.success.size(), txn.failure.size()});
  if (operations > budget) return "etcdserver: too many operations in txn request";
  for (const Comparison& comparison : txn.comparisons) {
    if (comparison.keys.begin.empty()) return empty_key;
  }
  for (const std::vector<TxnOp>* branch : {&txn.success, &txn.failure}) {
    for (const TxnOp& action : *branch) {
      std::string_view error;
      if (const auto* nested = get_if<std::vector<Txn>>(&action)) {
        error = parts_error(nested->front(), budget - operations);
      } else if (const auto* get = get_if<Get>(&action)) {
        error = keys_error(*get);
      } else if (const auto* put = get_if<Put>(&action)) {
        error = keys_error(*put);
      } else {
        error = keys_error(get_as<Delete>(action));
      }
      if (!error.empty()) return error;
    }
  }
  return "";
}

/// Whether a branch puts a key twice, or puts a key that it deletes. Nested transactions are ignored, because the
/// workload lets them change only keys that no sibling changes.
bool has_duplicate(const std::vector<TxnOp>& branch) {
  std::set<std::string_view> puts;
  for (const TxnOp& action : branch) {
    const auto* put = get_if<Put>(&action);
    if (put != nullptr && !puts.insert(put->key).second) return true;
  }
  return std::any_of(branch.begin(), branch.end(), [&puts](const TxnOp& action) {
    const auto* remove = get_if<Delete>(&action);
    return remove != nullptr &&
           std::any_of(puts.begin(), puts.end(), [remove](std::string_view key) { return remove->keys.contains(key); });
  });
}

std::string_view keys_error(const Txn& txn) {
  const bool is_double = has_duplicate(txn.success) || has_duplicate(txn.failure);
  return is_double ? "etcdserver: duplicate key given in txn request" : "";
}

}  // namespace

std::string_view form_error(const Request& request, std::uint64_t txn_operations_max) {
  if (const auto* txn = get_if<Txn>(&request)) {
    const std::string_view error = parts_error(*txn, txn_operations_max);
    if (!error.empty()) return error;
  }
  return visit([](const auto& part) { return keys_error(part); }, request);
}

}  // namespace metastore::sim
