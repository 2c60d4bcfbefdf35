#include "core/kv/listing.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/kv/message.h"
#include "core/kv/selection.h"

namespace metastore::kv {
namespace {

using mvcc::Record;

/// Collecting a key for sorting and sorting it each cost about as much as looking at this many keys.
constexpr std::uint64_t looks_per_sorted_key = 16;

}  // namespace

Result<Listing> Listing::begin(const mvcc::Store& store, Request request, const Header& header) {
  const auto* range = get_if<RangeRequest>(&request.body());
  ASSERT(range != nullptr);
  const RangeRequest range_request = *range;
  Revision revision = store.current_revision();
  if (range_request.revision > 0) {
    revision = Revision(range_request.revision);
    if (const Status<> readable = store.check_readable(revision); !readable) return readable.error();
  }
  return Listing(std::move(request), range_request, header, revision, store.current_revision());
}

Listing::Listing(Request request, const RangeRequest& range_request, const Header& header, Revision revision,
                 Revision latest)
    : request_(std::move(request)),
      range_request_(range_request),
      header_(header),
      revision_(revision),
      latest_(latest),
      shown_(shown(range_request)),
      next_key_(range_request.range.key) {
  if (range_request_.count_only) end_selection(true);
}

bool Listing::has_reached_limit() const {
  return range_request_.limit > 0 && selected_ == static_cast<std::uint64_t>(range_request_.limit);
}

void Listing::add(Record record) {
  ++selected_;
  selected_bytes_ += record_field_size(2, record, shown_);
}

bool Listing::measure(const mvcc::Store& store, std::uint64_t& keys) {
  while (keys > 0 && phase_ < Phase::reading) {
    if (phase_ == Phase::selecting) {
      select(store, keys);
    } else if (phase_ == Phase::sorting) {
      sort(keys);
    } else {
      count(store, keys);
    }
  }
  return phase_ >= Phase::reading;
}

void Listing::select(const mvcc::Store& store, std::uint64_t& keys) {
  const bool in_key_order = is_in_key_order(range_request_);
  const bool is_first = fetched_ == 0;
  const std::uint64_t limit = fetch_limit(range_request_);
  const std::uint64_t cost = in_key_order ? 1 : looks_per_sorted_key;
  const std::uint64_t given = (keys + cost - 1) / cost;
  std::uint64_t left = given;
  std::vector<Record> found;
  const std::optional<BytesView> rest_key = store.range_some(rest(), revision_, left, [&](Record record) {
    if (fetched_ == limit) return false;
    ++fetched_;
    if (!passes(range_request_, record)) return true;
    ++passed_;
    if (!in_key_order || (is_first && !has_reached_limit())) found.push_back(record);
    if (in_key_order && !has_reached_limit()) add(record);
    return true;
  });
  keys -= std::min(keys, (given - left) * cost);
  const bool is_over = !rest_key || fetched_ == limit;
  next_key_ = rest_key.value_or(BytesView());

  if (!in_key_order) {
    // Keys are unique, so this is a total order.
    std::sort(found.begin(), found.end(), [&](Record a, Record b) { return precedes(range_request_, a, b); });
    if (!found.empty()) runs_.push_back({std::move(found), 0});
  } else if (is_first && is_over) {
    // Records found in a single slice are kept, so that they need not be found again.
    is_kept_ = true;
    kept_ = std::move(found);
  }
  if (is_over) end_selection(rest_key.has_value());
}

void Listing::end_selection(bool counts_on) {
  count_ = fetched_;
  counts_on_ = counts_on;
  if (is_in_key_order(range_request_) || range_request_.count_only) {
    phase_ = Phase::counting;
    return;
  }
  phase_ = Phase::sorting;
  is_kept_ = true;
  kept_.reserve(range_request_.limit > 0 ? std::min(passed_, static_cast<std::uint64_t>(range_request_.limit))
                                         : passed_);
}

void Listing::sort(std::uint64_t& keys) {
  // The heap's first element is the run with the next record.
  const auto goes_later = [&](const Run& a, const Run& b) { return precedes(range_request_, b.front(), a.front()); };
  if (selected_ == 0) std::make_heap(runs_.begin(), runs_.end(), goes_later);
  while (!runs_.empty() && !has_reached_limit()) {
    if (keys == 0) return;
    keys -= std::min(keys, looks_per_sorted_key);
    std::pop_heap(runs_.begin(), runs_.end(), goes_later);
    Run& run = runs_.back();
    add(run.front());
    kept_.push_back(run.front());
    if (++run.next == run.records.size()) {
      runs_.pop_back();
    } else {
      std::push_heap(runs_.begin(), runs_.end(), goes_later);
    }
  }
  runs_ = {};
  phase_ = Phase::counting;
}

void Listing::count(const mvcc::Store& store, std::uint64_t& keys) {
  if (counts_on_) {
    const mvcc::KeyIndex::Count counted = store.count_some(rest(), revision_, keys);
    count_ += counted.keys;
    next_key_ = counted.rest.value_or(BytesView());
    if (counted.rest) return;
  }
  next_key_ = range_request_.range.key;
  phase_ = Phase::reading;
}

template <typename Out>
void Listing::write_end(Out& out) const {
  out.varint(3, passed_ > selected_);
  out.varint(4, count_);
}

std::uint64_t Listing::message_bytes() const {
  MessageSizer out;
  write_header(out, header_, latest_);
  write_end(out);
  return out.size() + selected_bytes_;
}

Listing::Part Listing::read(const mvcc::Store& store, std::uint64_t& keys, std::uint64_t bytes_max) {
  ASSERT(phase_ == Phase::reading);
  std::vector<Record> records;
  std::uint64_t bytes = 0;
  const auto take = [&](Record record) {
    const std::size_t size = record_field_size(2, record, shown_);
    if (read_ == selected_ || (!records.empty() && bytes + size > bytes_max)) return false;
    bytes += size;
    records.push_back(record);
    ++read_;
    return true;
  };
  if (is_kept_) {
    while (keys > 0 && read_ < selected_ && take(kept_[read_])) --keys;
  } else {
    const std::optional<BytesView> rest_key = store.range_some(
        rest(), revision_, keys, [&](Record record) { return !passes(range_request_, record) || take(record); });
    ASSERT((rest_key || read_ == selected_));
    next_key_ = rest_key.value_or(BytesView());
  }
  if (records.empty() && read_ < selected_) return {};
  return part_of(records, bytes);
}

void Listing::pause() {
  if (!is_kept_ || !is_in_key_order(range_request_)) return;
  if (phase_ == Phase::reading && read_ < selected_) next_key_ = kept_[read_].key();
  is_kept_ = false;
  kept_ = {};
}

std::uint64_t Listing::held_bytes() const {
  return request_.message_bytes() + next_key_.size() + (is_in_key_order(range_request_) ? 0 : passed_ * sizeof(Record));
}

Listing::Part Listing::part_of(const std::vector<Record>& records, std::uint64_t bytes) {
  const bool is_last = read_ == selected_;
  // In a stream, only the last message has a header.
  const bool has_header = is_stream() ? is_last : !std::exchange(has_begun_, true);
  Part part;
  part.bytes = build_message([&](auto& out) {
    const auto write_fields = [&] {
      if (has_header) write_header(out, header_, latest_);
      out.sized(bytes, [&] {
        for (const Record record : records) write_record(out, 2, record, shown_);
      });
      if (is_last) write_end(out);
    };
    if (is_stream()) {
      out.message(1, write_fields);
    } else {
      write_fields();
    }
  });
  if (is_stream()) {
    part.message_bytes = part.bytes.size();
  } else if (has_header) {
    part.message_bytes = message_bytes();
  }
  if (is_last) phase_ = Phase::finished;
  return part;
}

}  // namespace metastore::kv
