#include "storage/upkeep.h"

#include <algorithm>
#include <utility>

namespace metastore::storage {

namespace {

/// A member counts as busy for so long after a checkpoint.
constexpr Duration busy_time = Duration::milliseconds(1'500);

}  // namespace

void Upkeep::on_checkpoint(std::uint64_t bytes) {
  busy_until_ = loop_.now() + busy_time;
  checkpointed_bytes_ = erases_done_ == erases_taken_ ? bytes : checkpointed_bytes_ + bytes;
}

void Upkeep::erase(BytesView erases) {
  erases_ += erases;
  erases_taken_ += erases.size();
  if (held_until_ && erases_taken_ > *held_until_) held_until_.reset();
  run();
}

void Upkeep::defragment(std::uint64_t yielded_bytes) {
  yielded_bytes_ = yielded_bytes;
  defragments_at_ = erases_taken_;
  release();
}

void Upkeep::on_replacing() {
  is_replaced_ = true;
  erases_.clear();
  erases_done_ = erases_taken_;
  held_until_.reset();
}

bool Upkeep::hold_erases(std::uint64_t bytes_max) {
  if (!defragments_at_) held_until_ = erases_taken_ + bytes_max;
  return holds_erases();
}

void Upkeep::release() {
  held_until_.reset();
  run();
}

void Upkeep::run() {
  const bool has_work = erases_done_ < erases_taken_ || defragments_at_;
  if (is_working_ || !has_work || holds_erases() || jobs_.is_failure_reported) return;
  if (const Instant at = std::min(rests_until_, busy_until_); loop_.now() < at) return loop_.run_at(*this, at);

  if (std::exchange(is_replaced_, false) || slice_.erased == slice_.erases.size()) {
    slice_.erases = std::exchange(erases_, {});
    slice_.erased = 0;
  }
  slice_.erased_bytes_max = std::max(erased_bytes_a_slice(limits_), 2 * std::exchange(checkpointed_bytes_, 0));
  slice_.defragments = defragments_at_ && erases_done_ >= *defragments_at_;
  slice_.yielded_bytes = yielded_bytes_;
  erased_before_ = slice_.erased;
  is_working_ = true;
  jobs_.worker.submit(slice_);
}

void Upkeep::Slice::run() {
  if (owner.jobs_.worker_has_failed) return;
  status = work(*owner.jobs_.engine);
  owner.jobs_.worker_has_failed = !status;
}

port::StorageStatus Upkeep::Slice::work(port::Engine& engine) {
  if (erased < erases.size()) {
    const std::size_t more = TRY(engine.erase_some(BytesView(erases).substr(erased), erased_bytes_max));
    erased += more;
  }
  if (!defragments) return Done{};
  defragmented = TRY(engine.defragment_some(owner.limits_.upkeep_slice_bytes, yielded_bytes));
  return Done{};
}

void Upkeep::on_done() {
  if (!jobs_.has_succeeded(slice_.status)) return;
  is_working_ = false;
  rests_until_ = loop_.now() + Duration::microseconds(static_cast<std::int64_t>(limits_.upkeep_rest_us));
  if (!is_replaced_) erases_done_ += slice_.erased - erased_before_;
  if (slice_.erased == slice_.erases.size()) {
    std::string().swap(slice_.erases);
    slice_.erased = 0;
  }
  if (slice_.defragmented) {
    defragments_at_.reset();
    jobs_.inbox.post(Defragmented{*std::exchange(slice_.defragmented, std::nullopt)});
  }
  run();
}

}  // namespace metastore::storage
