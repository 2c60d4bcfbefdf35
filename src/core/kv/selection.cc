#include "core/kv/selection.h"

#include <limits>

namespace metastore::kv {
namespace {

using mvcc::Record;

template <typename Value>
bool compares(CompareResult wanted, const Value& actual, const Value& expected) {
  switch (wanted) {
    case CompareResult::equal:
      return actual == expected;
    case CompareResult::not_equal:
      return actual != expected;
    case CompareResult::greater:
      return actual > expected;
    case CompareResult::less:
      return actual < expected;
  }
  return true;  // etcd treats an unknown operator as true, too.
}

/// The operand if it belongs to the comparison's target, otherwise 0 or the empty value.
template <typename Value>
Value operand(const Compare& compare) {
  const auto* value = get_if<Value>(&compare.operand);
  return value != nullptr && compare.operand_target == compare.target ? *value : Value{};
}

std::int64_t property(CompareTarget target, Record record) {
  if (!record) return 0;
  switch (target) {
    case CompareTarget::version:
      return record.version();
    case CompareTarget::create:
      return record.create_revision().value();
    case CompareTarget::mod:
      return record.mod_revision().value();
    case CompareTarget::lease:
      return record.lease().value();
    default:
      return 0;  // etcd compares an unknown target with 0, too.
  }
}

}  // namespace

bool has_filters(const RangeRequest& request) {
  return request.min_mod_revision != 0 || request.max_mod_revision != 0 || request.min_create_revision != 0 ||
         request.max_create_revision != 0;
}

bool passes(const RangeRequest& request, Record record) {
  if (!has_filters(request)) return true;
  const std::int64_t mod = record.mod_revision().value();
  const std::int64_t create = record.create_revision().value();
  return (request.max_mod_revision == 0 || mod <= request.max_mod_revision) &&
         (request.min_mod_revision == 0 || mod >= request.min_mod_revision) &&
         (request.max_create_revision == 0 || create <= request.max_create_revision) &&
         (request.min_create_revision == 0 || create >= request.min_create_revision);
}

std::uint64_t fetch_limit(const RangeRequest& request) {
  if (request.limit <= 0 || !is_in_key_order(request) || has_filters(request))
    return std::numeric_limits<std::uint64_t>::max();
  return static_cast<std::uint64_t>(request.limit) + 1;  // One more, to find out whether there is more.
}

bool is_in_key_order(const RangeRequest& request) {
  return request.sort_target == SortTarget::key && request.sort_order != SortOrder::descend;
}

SortKey::SortKey(const RangeRequest& request, Record of, std::uint64_t place_) : place(place_), record(of) {
  switch (request.sort_target) {
    case SortTarget::key:
      number = static_cast<std::int64_t>(place);
      break;
    case SortTarget::version:
      number = record.version();
      break;
    case SortTarget::create:
      number = record.create_revision().value();
      break;
    case SortTarget::mod:
      number = record.mod_revision().value();
      break;
    case SortTarget::value:
      text = record.value();
      break;
  }
}

Shown shown(const RangeRequest& request) { return request.keys_only ? Shown::all_but_value : Shown::all; }

bool holds(const Compare& compare, Record record) {
  if (compare.target == CompareTarget::value) {
    return record && compares(compare.result, record.value(), operand<BytesView>(compare));
  }
  return compares(compare.result, property(compare.target, record), operand<std::int64_t>(compare));
}

}  // namespace metastore::kv
