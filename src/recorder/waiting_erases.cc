#include "recorder/waiting_erases.h"

#include <algorithm>

#include "core/replica/stored/state_rows.h"

namespace metastore::recorder {
namespace {

/// A batch leaves as a whole. Its rows take 160 KiB.
constexpr std::uint64_t batch_erases_max = 8'192;

}  // namespace

void WaitingErases::take(BytesView erases, const mvcc::Store& store) {
  std::uint64_t count = 0;
  for (RowReader rows(erases); rows.next();) ++count;
  if (count == 0) return;
  const std::uint64_t freed = store.freed_bytes() - std::exchange(freed_bytes_, store.freed_bytes());
  const std::uint64_t bytes_each = (freed + count - 1) / count;
  const std::uint64_t weight_each = std::max(bytes_each, weight_each_);
  for (RowReader rows(erases); count > 0;) {
    const std::uint64_t size = std::min(count, batch_erases_max);
    std::string revisions;
    Encoder out(revisions);
    std::int64_t last = 0;
    for (std::uint64_t i = 0; i < size; ++i) {
      const mvcc::RevisionPair revision = *decode_revision(rows.next()->key);
      out.i64(revision.main.value() - std::exchange(last, revision.main.value()));
      out.i64(revision.sub);
    }
    // The copy has no spare capacity.
    batches_.push_back({store.freed_revision(), revisions, size * weight_each, size * bytes_each});
    held_bytes_ += revisions.size();
    weight_ += size * weight_each;
    count -= size;
  }
}

std::uint64_t WaitingErases::record_bytes() const {
  std::uint64_t bytes = 0;
  for (const Batch& batch : batches_) bytes += batch.record_bytes;
  return bytes;
}

void WaitingErases::exchange(Checkpoint& checkpoint, const mvcc::Store& store, Revision unneeded, bool is_urgent) {
  const Bytes others = checkpoint.rows.slice(0, checkpoint.rows.size() - checkpoint.erases_bytes);
  take(checkpoint.rows.view().substr(others.size()), store);
  // More leave than come, but not all at once, so that no checkpoint takes long.
  const std::uint64_t bytes_max = is_urgent ? UINT64_MAX : checkpoint.erases_bytes + (1 << 18);
  // Adding erases copies the other rows, and those of a large delete may not fit into memory twice.
  const bool can_add = is_urgent || others.size() < checkpoint.erases_bytes + (8 << 20);
  RowWriter rows;
  for (; can_add && !batches_.empty(); batches_.pop_front()) {
    const Batch& first = batches_.front();
    if (first.compacted > unneeded || rows.size() > bytes_max) break;
    std::int64_t main = 0;
    for (Decoder in(first.revisions); !in.at_end();) {
      main += in.i64();
      rows.erase(Table::records, NumberKey(mvcc::RevisionPair{Revision(main), in.i64()}).view());
    }
    held_bytes_ -= first.revisions.size();
    weight_ -= first.weight;
    released_ = first.compacted;
  }
  const Bytes erases = rows.take();
  checkpoint.erases_bytes = erases.size();
  checkpoint.rows = erases.empty() ? others : Bytes::build(others.size() + erases.size(), [&](char* out) {
    copy_bytes(copy_bytes(out, others.view()), erases.view());
  });
}

}  // namespace metastore::recorder
