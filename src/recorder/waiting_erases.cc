#include "recorder/waiting_erases.h"

#include <algorithm>

namespace metastore::recorder {

void WaitingErases::exchange(Checkpoint& checkpoint, const mvcc::Store& store, Revision unneeded, bool is_urgent) {
  const Bytes others = checkpoint.rows.slice(0, checkpoint.rows.size() - checkpoint.erases_bytes);
  if (checkpoint.erases_bytes > 0) {
    const std::uint64_t freed = store.freed_bytes() - std::exchange(freed_bytes_, store.freed_bytes());
    batches_.push_back({store.freed_revision(), std::string(checkpoint.rows.view().substr(others.size())),
                        std::max(freed, multiple_ * checkpoint.erases_bytes)});
    weight_ += batches_.back().weight;
  }
  // More leave than come, but not all at once, so that no checkpoint takes long.
  const std::uint64_t bytes_max = is_urgent ? UINT64_MAX : checkpoint.erases_bytes + (1 << 18);
  std::string erases;
  for (; !batches_.empty(); batches_.pop_front()) {
    const Batch& first = batches_.front();
    if (first.compacted > unneeded || erases.size() > bytes_max) break;
    erases += first.rows;
    weight_ -= first.weight;
    released_ = first.compacted;
  }
  held_bytes_ += std::exchange(checkpoint.erases_bytes, erases.size()) - erases.size();
  checkpoint.rows = erases.empty() ? others : Bytes::build(others.size() + erases.size(), [&](char* out) {
    erases.copy(out + others.view().copy(out, others.size()), erases.size());
  });
}

}  // namespace metastore::recorder
