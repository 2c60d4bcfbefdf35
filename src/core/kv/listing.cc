#include "core/kv/listing.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/mvcc/holds.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

using mvcc::Record;

/// Collecting a key for sorting and sorting it each cost about as much as looking at this many keys.
constexpr std::uint64_t looks_per_sorted_key = 16;
/// Of large values in one slice of a sort by value.
constexpr std::uint64_t sorted_bytes_a_slice = 4 << 20;

}  // namespace

Listing::Listing(const RangeRequest& request, mvcc::Moment moment)
    : request_(request), key_(request.range.key), end_(request.range.end), moment_(moment), shown_(kv::shown(request)) {
  request_.range = {};
  if (request_.count_only) end_selection(true);
}

std::uint64_t Listing::limited(std::uint64_t records) const {
  return request_.limit > 0 ? std::min(records, static_cast<std::uint64_t>(request_.limit)) : records;
}

void Listing::add(Record record) {
  ++selected_;
  selected_bytes_ += record_field_size(proto::RangeResponse::kvs, record, shown_);
}

bool Listing::measure(const mvcc::Store& store, std::uint64_t& keys, SortedValues& sorted) {
  while (keys > 0 && phase_ < Phase::reading) {
    if (phase_ == Phase::selecting) {
      select(store, keys, sorted);
    } else if (phase_ == Phase::sorting) {
      sort(keys);
    } else {
      count(store, keys);
    }
  }
  return phase_ >= Phase::reading;
}

std::uint64_t Listing::add_large(const mvcc::Store& store, std::uint64_t keys, SortedValues& sorted) const {
  std::uint64_t left = keys;
  std::uint64_t bytes = 0;
  const std::optional<BytesView> rest_key = store.range_some(rest(), moment_, left, [&](Record record) {
    if (bytes >= sorted_bytes_a_slice) return false;
    if (record.is_large() && passes(request_, record)) bytes += sorted.records.emplace_back(record).size();
    return true;
  });
  return rest_key ? keys - left : keys;
}

void Listing::select(const mvcc::Store& store, std::uint64_t& keys, SortedValues& sorted) {
  const bool in_key_order = is_in_key_order(request_);
  const bool is_first = fetched_ == 0;
  const std::uint64_t limit = fetch_limit(request_);
  // Locks and elections ask for the first key of an order, which needs no sort.
  const std::uint64_t cost = in_key_order || request_.limit == 1 ? 1 : looks_per_sorted_key;
  std::uint64_t given = (keys + cost - 1) / cost;
  if (request_.sort_target == SortTarget::value) {
    // With a small limit, the values that have lost are given back, and the next ones reuse their memory.
    if (sorted_ <= given) {
      sorted = {records_of_runs(), true};
      std::erase_if(sorted.records, [](Record record) { return !record.is_large(); });
    }
    const std::size_t before = sorted.records.size();
    given = add_large(store, given, sorted);
    if (mvcc::is_any_missing(std::span(sorted.records).subspan(before))) {
      keys = 0;
      return;
    }
  }
  std::uint64_t left = given;
  std::vector<Record> found;
  const std::optional<BytesView> rest_key = store.range_some(rest(), moment_, left, [&](Record record) {
    if (fetched_ == limit) return false;
    ++fetched_;
    if (!passes(request_, record)) return true;
    ++passed_;
    if (!in_key_order || (is_first && !has_reached_limit())) found.push_back(record);
    if (in_key_order && !has_reached_limit()) add(record);
    return true;
  });
  keys -= std::min(keys, (given - left) * cost);
  const bool is_over = !rest_key || fetched_ == limit;
  next_key_ = rest_key.value_or(BytesView());

  if (!in_key_order) {
    if (!found.empty()) add_run(std::move(found));
  } else if (is_first && is_over) {
    // Records found in a single slice are kept, so that they need not be found again.
    is_kept_ = true;
    kept_ = std::move(found);
  }
  if (is_over) end_selection(rest_key.has_value());
}

std::vector<Record> Listing::records_of_runs() const {
  std::vector<Record> records;
  for (const Run& run : runs_) records.append_range(run.records);
  return records;
}

void Listing::add_run(std::vector<Record> records) {
  // If the earlier runs are small, they are sorted again with this one. The limit then cuts off all of them at once,
  // and the values that it has cut off can leave memory.
  if (request_.sort_target == SortTarget::value && sorted_ <= records.size()) {
    const std::vector<Record> earlier = records_of_runs();
    records.insert(records.begin(), earlier.begin(), earlier.end());
    runs_.clear();
    sorted_ = 0;
  }
  std::vector<SortKey> sorted;
  sorted.reserve(records.size());
  for (const Record record : records) sorted.emplace_back(request_, record, sorted.size());
  const auto last = sorted.begin() + static_cast<std::ptrdiff_t>(limited(sorted.size()));
  const auto order = [&](const SortKey& a, const SortKey& b) { return precedes(request_, a, b); };
  // Places are unique, so this is a total order.
  last == sorted.end() ? std::sort(sorted.begin(), last, order)
                       : std::partial_sort(sorted.begin(), last, sorted.end(), order);
  std::vector<Record> run(limited(sorted.size()));
  std::transform(sorted.begin(), last, run.begin(), [](const SortKey& one) { return one.record; });
  sorted_ += run.size();
  runs_.push_back({std::move(run), 0, runs_.size()});
}

void Listing::end_selection(bool counts_on) {
  count_ = fetched_;
  counts_on_ = counts_on;
  if (is_in_key_order(request_) || request_.count_only) {
    phase_ = Phase::counting;
    return;
  }
  phase_ = Phase::sorting;
  is_kept_ = true;
  kept_.reserve(limited(passed_));
}

void Listing::sort(std::uint64_t& keys) {
  // The heap's first element is the run with the next record.
  const auto goes_later = [&](const Run& a, const Run& b) { return precedes(request_, b.front, a.front); };
  if (!runs_.empty() && !runs_.front().front.record) {
    for (Run& run : runs_) run.front = {request_, run.records[run.next], run.place};
  }
  if (selected_ == 0) std::make_heap(runs_.begin(), runs_.end(), goes_later);
  while (!runs_.empty() && !has_reached_limit()) {
    if (keys == 0) return;
    std::pop_heap(runs_.begin(), runs_.end(), goes_later);
    Run& run = runs_.back();
    // Records that were written together often follow each other, and then the heap stays as it is.
    do {
      keys -= std::min(keys, looks_per_sorted_key);
      add(run.front.record);
      kept_.push_back(run.front.record);
      if (++run.next == run.records.size()) break;
      run.front = {request_, run.records[run.next], run.place};
      if (run.next + 1 < run.records.size()) run.records[run.next + 1].prefetch();
    } while (keys > 0 && !has_reached_limit() && !goes_later(run, runs_.front()));
    run.next == run.records.size() ? runs_.pop_back() : std::push_heap(runs_.begin(), runs_.end(), goes_later);
  }
  runs_ = std::vector<Run>();
  phase_ = Phase::counting;
}

void Listing::count(const mvcc::Store& store, std::uint64_t& keys) {
  if (counts_on_) {
    const mvcc::KeyIndex::Count counted = store.count_some(rest(), moment_, keys);
    count_ += counted.keys;
    next_key_ = counted.rest.value_or(BytesView());
    if (counted.rest) return;
  }
  next_key_.clear();
  phase_ = Phase::reading;
}

bool Listing::peek(const mvcc::Store& store, std::uint64_t& keys, Slice& slice) const {
  std::uint64_t done = read_;
  std::string next_key = next_key_;
  return read(store, keys, slice, done, next_key);
}

bool Listing::read(const mvcc::Store& store, std::uint64_t& keys, Slice& slice, std::uint64_t& done,
                   std::string& next_key) const {
  ASSERT(phase_ == Phase::reading);
  const auto take = [&](Record record) {
    const std::size_t size = record_field_size(proto::RangeResponse::kvs, record, shown_);
    if (done == selected_ || (!slice.records.empty() && slice.bytes + size > slice.bytes_max)) return false;
    slice.bytes += size;
    slice.records.push_back(record);
    ++done;
    return true;
  };
  // A chunk has only a few large records. Growing to that size would cost as much as finding them.
  constexpr std::uint64_t reserved_records_max = 32;
  slice.records.reserve(std::min(selected_ - done, reserved_records_max));
  if (is_kept_) {
    constexpr std::uint64_t prefetched = 8;
    for (; keys > 0 && done < selected_ && take(kept_[done]); --keys) {
      if (done + prefetched < selected_) kept_[done + prefetched].prefetch();
    }
  } else if (done < selected_) {
    const std::optional<BytesView> rest_key = store.range_some(
        from(next_key), moment_, keys, [&](Record record) { return !passes(request_, record) || take(record); });
    ASSERT((rest_key || done == selected_));
    next_key = rest_key.value_or(BytesView());
  }
  return done == selected_;
}

void Listing::pause() {
  if (!is_kept_ || !is_in_key_order(request_)) return;
  if (phase_ == Phase::reading && read_ < selected_) next_key_ = kept_[read_].key();
  is_kept_ = false;
  kept_ = std::vector<Record>();
}

std::uint64_t Listing::held_bytes() const {
  return key_.size() + end_.size() + next_key_.size() + sorted_ * sizeof(Record);
}

}  // namespace metastore::kv
