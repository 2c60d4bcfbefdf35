#include "core/kv/txn_bounds.h"

#include <algorithm>

#include "core/kv/selection.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

/// What a count costs: a fixed number of looks, and one for each so many current keys, or for each key of an older
/// revision.
constexpr std::uint64_t looks_per_count = 100;
constexpr std::uint64_t counted_per_look = 64;
constexpr std::uint64_t revisions_and_tags = 64;

}  // namespace

template <typename Visit>
void TxnBounds::look_at(const mvcc::KeyRange& range, Revision revision, Visit&& visit) {
  store_.keys(range, revision, [&](mvcc::Record newest, mvcc::Record record) {
    if (!record && newest.mod_revision() <= store_.compact_revision()) return true;
    ++keys_;
    return !are_exceeded() && (!record || visit(record));
  });
}

void TxnBounds::add(const Compare& compare, mvcc::Record failing) {
  if (compare.range.is_single()) {
    ++keys_;
  } else {
    look_at(compare.range, store_.current_revision(), [&](mvcc::Record record) { return record != failing; });
  }
}

void TxnBounds::add_count(const mvcc::KeyRange& range, Revision revision) {
  keys_ += looks_per_count;
  if (revision == store_.current_revision()) {
    keys_ += store_.count(range, revision) / counted_per_look;
  } else {
    look_at(range, revision, [](mvcc::Record) { return true; });
  }
}

void TxnBounds::add(const RangeRequest& request) {
  const Revision revision = request.revision > 0 ? Revision(request.revision) : store_.current_revision();
  if (request.count_only) return add_count(request.range, revision);
  ++keys_;
  // A verdict must never change, so a range without a sort order counts as one in key order.
  RangeRequest counted = request;
  if (counted.sort_order == SortOrder::none) counted.sort_target = SortTarget::key;
  const std::uint64_t limit = fetch_limit(counted);
  std::uint64_t fetched = 0;
  std::uint64_t bytes = 0;
  std::uint64_t largest_bytes = 0;
  const auto add = [&](std::uint64_t size) {
    bytes += size;
    largest_bytes = std::max(largest_bytes, size);
  };
  const auto fetch = [&](mvcc::Record record) {
    // The response has the lease. These bounds leave it out, and a verdict must never change.
    const bool omits_lease = request.keys_only && request.sort_target != SortTarget::value;
    if (passes(request, record))
      add(record_field_size(proto::RangeResponse::kvs, record,
                            omits_lease ? Shown::all_but_value_and_lease : shown(request)));
    return ++fetched < limit && (request.limit > 0 || bytes_ + bytes <= bytes_max);
  };
  if (request.range.is_single()) {
    if (const mvcc::Record record = store_.get(request.range.key, revision)) fetch(record);
  } else {
    look_at(request.range, revision, fetch);
    if (fetched == limit) add_count(request.range, revision);
  }
  for (const PutRequest* put : puts_) {
    ++keys_;
    if (request.range.contains(put->key)) add(put->key.size() + put->value.size() + revisions_and_tags);
    if (are_exceeded()) return;
  }
  const auto shown_max = static_cast<std::uint64_t>(std::max<std::int64_t>(request.limit, 0));
  const bool is_cut = shown_max > 0 && shown_max < bytes;
  bytes_ += is_cut ? std::min(bytes, shown_max * largest_bytes) : bytes;
}

}  // namespace metastore::kv
