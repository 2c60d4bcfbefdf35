#include "recorder/waiting_erases.h"

#include <algorithm>

#include "core/replica/stored/state_rows.h"

namespace metastore::recorder {
namespace {

/// A batch leaves as a whole. Its rows take 160 KiB.
constexpr std::uint64_t batch_erases_max = 8'192;

}  // namespace

void WaitingErases::take(Checkpoint& checkpoint, const mvcc::Store& store) {
  const Bytes all = checkpoint.rows;
  checkpoint.rows = all.slice(0, all.size() - std::exchange(checkpoint.erases_bytes, 0));
  const BytesView erases = all.view().substr(checkpoint.rows.size());
  std::uint64_t count = 0;
  for (RowReader rows(erases); rows.next();) ++count;
  if (count == 0) return;
  const std::uint64_t freed = store.freed_bytes() - std::exchange(freed_bytes_, store.freed_bytes());
  const std::uint64_t bytes_each = (freed + count - 1) / count;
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
    batches_.push_back({store.freed_revision(), revisions, size * bytes_each});
    held_bytes_ += revisions.size();
    record_bytes_ += size * bytes_each;
    count_ += size;
    count -= size;
  }
}

Bytes WaitingErases::pop() {
  const Batch& first = batches_.front();
  RowWriter rows;
  std::int64_t main = 0;
  for (Decoder in(first.revisions); !in.at_end(); --count_) {
    main += in.i64();
    rows.erase(Table::records, NumberKey(mvcc::RevisionPair{Revision(main), in.i64()}).view());
  }
  held_bytes_ -= first.revisions.size();
  record_bytes_ -= first.record_bytes;
  batches_.pop_front();
  return rows.take();
}

}  // namespace metastore::recorder
