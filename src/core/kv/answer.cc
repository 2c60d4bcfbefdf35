#include "core/kv/answer.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/kv/message.h"
#include "core/proto/field_numbers.h"

namespace metastore::kv {
namespace {

using Of = AnswerItem::Of;

/// A fixed estimate, so that it is equal with every compiler.
constexpr std::uint64_t item_bytes = 384;

/// The size of the ResponseOp around it.
std::uint64_t operation_size(const AnswerItem& item) {
  return item.of == Of::nothing ? 0 : message_field_size(static_cast<std::uint32_t>(item.of), item.size_bytes);
}

/// The fields after the records.
template <typename Out>
void write_end(Out& out, const AnswerItem& item) {
  if (item.of != Of::range) return;
  out.varint(proto::RangeResponse::more, item.listing->has_more());
  out.varint(proto::RangeResponse::count, item.listing->count());
}

/// What one part has of one item.
struct Portion {
  const AnswerItem* item;
  bool has_start;
  bool has_end;
  std::size_t records;
  std::uint64_t records_bytes;
};

}  // namespace

Answer::Answer(const Header& header, std::vector<AnswerItem> items, bool is_stream)
    : header_(header), items_(std::move(items)), is_stream_(is_stream), held_bytes_(items_.size() * item_bytes) {
  for (const AnswerItem& item : items_) {
    if (!item.listing) continue;
    pinned_ = std::min(pinned_, item.listing->pinned());
    held_bytes_ += item.listing->held_bytes();
  }
}

bool Answer::is_by_key() const {
  return std::ranges::all_of(items_, [](const AnswerItem& item) { return !item.listing || item.listing->is_by_key(); });
}

/// The fields before the records.
template <typename Out>
void Answer::write_start(Out& out, const AnswerItem& item) const {
  if (item.of == Of::nothing) return;
  write_header(out, item.depth == 0 ? header_ : Header{}, item.revision);
  static_assert(proto::TxnResponse::succeeded == proto::DeleteRangeResponse::deleted);
  out.varint(proto::TxnResponse::succeeded, item.number);
}

bool Answer::measure(const mvcc::Store& store, std::uint64_t& keys) {
  if (measured_ == items_.size()) return true;
  for (; measured_ < items_.size(); ++measured_) {
    std::optional<Listing>& listing = items_[measured_].listing;
    if (!listing) continue;
    held_bytes_ -= listing->held_bytes();
    const bool is_measured = listing->measure(store, keys, sorted_);
    held_bytes_ += listing->held_bytes();
    if (!is_measured) return false;
  }
  add_up_sizes();
  return true;
}

void Answer::add_up_sizes() {
  // For each depth: the operations behind this point whose txn is still to come.
  absl::InlinedVector<std::uint64_t, 4> operations;
  for (auto item = items_.rbegin(); item != items_.rend(); ++item) {
    if (operations.size() < item->depth + 2) operations.resize(item->depth + 2);
    MessageSizer out;
    write_start(out, *item);
    write_end(out, *item);
    item->size_bytes =
        out.size() + (item->listing ? item->listing->size_bytes() : std::exchange(operations[item->depth + 1], 0));
    operations[item->depth] += message_field_size(proto::TxnResponse::responses, operation_size(*item));
  }
}

Answer::Part Answer::read(const mvcc::Store& store, std::uint64_t& keys, std::uint64_t bytes_max,
                          std::uint64_t copied_bytes_max) {
  ASSERT(measured_ == items_.size());
  const bool is_first = read_ == 0 && !is_within_;
  Listing::Slice slice{bytes_max};
  absl::InlinedVector<Portion, 4> portions;
  for (; read_ < items_.size(); ++read_) {
    AnswerItem& item = items_[read_];
    const std::size_t records = slice.records.size();
    const std::uint64_t bytes = slice.bytes;
    const bool has_end = !item.listing || item.listing->read(store, keys, slice);
    if (has_end || slice.records.size() > records) {
      const bool begins = !std::exchange(is_within_, !has_end);
      // In a stream, only the last message has a header.
      portions.push_back(
          {&item, is_stream_ ? has_end : begins, has_end, slice.records.size() - records, slice.bytes - bytes});
    }
    if (!has_end) break;
  }
  if (portions.empty()) return {};

  const auto describe = [&](auto& out, const auto& write_one) {
    const auto write_portions = [&] {
      auto record = slice.records.begin();
      for (const Portion& portion : portions) {
        const AnswerItem& item = *portion.item;
        if (portion.has_start && item.depth > 0) {
          out.open(proto::TxnResponse::responses, operation_size(item));
          if (item.of != Of::nothing) out.open(static_cast<std::uint32_t>(item.of), item.size_bytes);
        }
        if (portion.has_start) write_start(out, item);
        const std::uint32_t field =
            item.of == Of::delete_range ? proto::DeleteRangeResponse::prev_kvs : proto::RangeResponse::kvs;
        for (std::size_t i = 0; i < portion.records; ++i) write_one(field, *record++, item.listing->shown());
        out.sized(portion.records_bytes, [] {});
        if (portion.has_end) write_end(out, item);
      }
    };
    is_stream_ ? out.message(proto::RangeStreamResponse::range_response, write_portions) : write_portions();
  };
  const bool is_copied = is_first && is_finished() && !is_stream_ && message_bytes() <= copied_bytes_max;
  const auto is_shared = [&](mvcc::Record record, Shown shown) {
    return !is_copied && shown == Shown::all && store.values().is_worth_sharing(record);
  };
  Part part;
  std::uint64_t shared_bytes = 0;
  MessageSizer sizer;
  describe(sizer, [&](std::uint32_t, mvcc::Record record, Shown shown) {
    if (is_shared(record, shown)) shared_bytes += record.size();
  });
  part.message_bytes = is_stream_ ? sizer.size() : is_first ? message_bytes() : 0;
  const std::size_t copied_bytes = sizer.size() - shared_bytes;
  if (shared_bytes > 0) part.shared.reserve(slice.records.size());
  part.bytes = Bytes::build(copied_bytes, [&](char* begin) {
    MessageWriter out(begin, sizer.inner());
    describe(out, [&](std::uint32_t field, mvcc::Record record, Shown shown) {
      if (!is_shared(record, shown)) return write_record(out, field, record, shown);
      out.open(field, record.size());
      part.share(static_cast<std::size_t>(out.end() - begin), record);
    });
    ASSERT(out.end() == begin + copied_bytes);
  });
  return part;
}

std::vector<mvcc::Record> Answer::ahead(const mvcc::Store& store, std::uint64_t keys, std::uint64_t bytes_max) const {
  std::vector<mvcc::Record> records;
  Listing::Slice slice{bytes_max};
  for (const AnswerItem& item : std::span(items_).subspan(read_)) {
    if (!item.listing) continue;
    const auto before = static_cast<std::ptrdiff_t>(slice.records.size());
    const bool has_end = item.listing->peek(store, keys, slice);
    if (item.listing->shown() == Shown::all) {
      records.insert(records.end(), slice.records.begin() + before, slice.records.end());
    }
    if (!has_end) break;
  }
  return records;
}

Bytes Answer::whole(const mvcc::Store& store) {
  std::uint64_t keys = any_keys;
  ASSERT(measure(store, keys));
  return read(store, keys, UINT64_MAX).bytes;
}

void Answer::pause() {
  // Only the first pass keeps records, so no item needs a second pause but the one that is being measured.
  for (std::size_t i = std::exchange(paused_, measured_); i < std::min(measured_ + 1, items_.size()); ++i) {
    if (items_[i].listing) items_[i].listing->pause();
  }
}

}  // namespace metastore::kv
