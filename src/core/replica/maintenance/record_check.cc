#include "core/replica/maintenance/record_check.h"

#include <algorithm>

#include "core/mvcc/hash.h"

namespace metastore {
namespace {

/// A slice takes about 1 ms, so clients keep 95% of the loop.
constexpr Duration slice_pause = Duration::milliseconds(20);

/// A large record has a digest in place of its hash, and its value may be cached beside it.
bool is_cached_wrongly(mvcc::Record record) {
  return record.is_large() && !record.is_missing() &&
         mvcc::hash_of(record.encoded(), record.revision(), false) != record.digest().hash;
}

}  // namespace

Instant RecordCheck::next_pass(Instant now) const {
  const Duration interval = state_.config.corruption_checks.interval;
  return interval > Duration() ? now + std::max(interval, slice_pause) : Instant::never();
}

void RecordCheck::run(Instant now, Effects& effects) {
  if (now < wake_at(now)) return;
  const mvcc::Store& store = state_.store();
  if (!pass_ || !store.check_readable(pass_->revision))
    pass_ = RecordPass{store.current_revision(), store.sum_of_hashes(), std::string(mvcc::KeyRange::all().key)};
  std::uint64_t keys = state_.config.limits.range_keys_a_step;
  std::uint64_t bytes = 0;
  bool is_damaged = false;
  const auto check = [&](mvcc::Record record) {
    if (bytes >= state_.config.limits.range_bytes_a_step) return false;
    // Whether a value is cached must not move the end of the slice.
    bytes += record.size();
    pass_->rest -= mvcc::hash_of(record);
    is_damaged = is_damaged || is_cached_wrongly(record);
    return true;
  };
  const std::optional<BytesView> next =
      store.range_some(mvcc::KeyRange::from(pass_->key), pass_->revision, keys, check);
  is_damaged = is_damaged || (!next && pass_->rest != 0);
  // A redacted trace has other values than those that were hashed.
  if (is_damaged && !state_.config.is_redacted) effects.stop_as_corrupt = Corruption::in_memory;
  runs_at_ = next ? now + slice_pause : next_pass(now);
  if (next) {
    pass_->key = *next;
  } else {
    pass_.reset();
  }
}

}  // namespace metastore
