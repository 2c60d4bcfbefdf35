#include "recorder/bases.h"

#include <algorithm>

namespace metastore::recorder {
namespace {

/// One erase may wait for so many bytes of the memory limit. They then take about a 64th of the memory, and a start
/// that frees their records again takes less than a third.
constexpr std::uint64_t memory_bytes_an_erase = 341;
/// How often the engine's progress is checked.
constexpr Duration erase_poll_interval = Duration::milliseconds(10);

/// When the removal of so many bytes counts as slow. The client of a Defragment waits for it.
Duration purge_time_max(std::uint64_t bytes) {
  return Duration::seconds(1) + Duration::milliseconds(static_cast<std::int64_t>(bytes / 100'000));
}

Duration copy_time_max(std::uint64_t bytes) { return purge_time_max(bytes) * 10; }

}  // namespace

void Bases::take(Effects& effects) {
  if (!effects.checkpoint.has_value()) return;
  erases_.take(*effects.checkpoint, replica_.store());
  // By then, the checkpoint is in the worker's queue.
  if (erases_.count() > 0) ports_.loop.run_soon(*this);
}

void Bases::defragment() {
  attempt_.reset();
  ++purges_;
  defragments_by_ = ports_.loop.now() + purge_time_max(ring_bytes_);
  ports_.loop.run_soon(*this);
}

void Bases::on_purged() {
  --purges_;
  ports_.loop.run_soon(*this);
}

void Bases::on_replaced() {
  erases_ = {};
  attempt_.reset();
  ports_.loop.run_soon(*this);
}

void Bases::on_ring(std::uint64_t bytes, std::uint64_t bytes_max) {
  ring_bytes_ = bytes;
  ring_bytes_max_ = bytes_max;
  if (erases_.count() > 0) ports_.loop.run_soon(*this);
}

void Bases::run() {
  if (copy_) continue_copy();
  if (!attempt_) pass_erases();
  if (defragments_by_) defragment_if_purged();
}

void Bases::defragment_if_purged() {
  // A copy that was given up still has its file.
  if (purges_ > 0 || (copy_ && !attempt_)) {
    const Instant now = ports_.loop.now();
    if (now < *defragments_by_) return ports_.loop.run_at(*this, now + erase_poll_interval);
    ports_.log.log(
        {{LogLevel::warn, "the purge of the trace ends later", {{"reason", std::string("the disk is too slow")}}}});
  }
  defragments_by_.reset();
  ports_.checkpointer->upkeep().defragment(ring_bytes_);
}

void Bases::pass_erases() {
  storage::Upkeep& upkeep = ports_.checkpointer->upkeep();
  while (erases_.count() > 0) {
    if (reach_.due(erases_.oldest(), ring_bytes_max_)) return begin_copy_if_due();
    // They take less memory here. But the archive's hold and a Defragment must see all of them.
    if (upkeep.waiting_bytes() > replica_.memory().reserve() / 4 && !upkeep.holds_erases() && !defragments_by_)
      return ports_.loop.run_at(*this, ports_.loop.now() + erase_poll_interval);
    reach_.on_erased(erases_.oldest());
    upkeep.erase(erases_.pop().view());
  }
}

std::uint64_t Bases::erases_max() const { return replica_.memory().limit_bytes() / memory_bytes_an_erase; }

void Bases::begin_copy_if_due() {
  const std::uint64_t bytes_max = std::min(replica_.store().encoded_bytes() / 2, ring_bytes_max_);
  if (erases_.record_bytes() < bytes_max && erases_.count() < erases_max()) return;
  const Reach::Due due = *reach_.due(erases_.newest(), ring_bytes_max_);
  attempt_ = {erases_.newest(), ports_.loop.now(), due.last->head.store_bytes};
  ports_.loop.run_soon(*this);
  if (replica_.applier().alarms().is_raised(kv::AlarmType::nospace)) return end_attempt("NOSPACE is raised");
  if (attempt_->bytes > base_bytes_max(ring_bytes_max_)) return end_attempt(std::string(base_too_large));
  if (copy_) return end_attempt("the disk is too slow");
  copy_.emplace(FileRange{due.first->number, due.last->number}, due.last->head.revision, ports_, ring_,
                static_cast<port::Task&>(*this));
}

void Bases::continue_copy() {
  if (!copy_->is_busy() && copy_->is_over()) {
    const std::string failure = copy_->status() ? "" : copy_->status().error().message();
    if (attempt_) {
      end_attempt(failure);
    } else if (!failure.empty()) {
      ports_.log.log({{LogLevel::warn, "the trace may be incomplete", {{"error", failure}}}});
    }
    return copy_.reset();
  }
  const Instant now = ports_.loop.now();
  // One compaction may pass the bound on memory, because its records have just freed much more.
  if (attempt_ && (now >= attempt_->began + copy_time_max(attempt_->bytes) ||
                   (erases_.newest() > attempt_->compacted && erases_.count() > 2 * erases_max())))
    end_attempt("the disk is too slow");
  if (attempt_) ports_.loop.run_at(*this, now + erase_poll_interval);
  if (copy_->is_busy()) return;
  if (!attempt_) return copy_->discard();
  // Earlier erases must be done. Otherwise one slice could have an old version, and a later one lack its tombstone.
  if (ports_.checkpointer->upkeep().waiting_bytes() > 0) return;
  const Limits& limits = replica_.config().limits;
  const Instant rested = copy_->idle_since() + Duration::microseconds(static_cast<std::int64_t>(limits.upkeep_rest_us));
  if (now >= rested) return copy_->copy_slice(limits.upkeep_slice_bytes);
  ports_.loop.run_at(*this, std::min(rested, now + erase_poll_interval));
}

void Bases::end_attempt(const std::string& failure) {
  const Duration before = reach_.replayable();
  if (failure.empty()) reach_.on_saved(copy_->files());
  reach_.on_erased(std::exchange(attempt_, std::nullopt)->compacted);
  if (failure.empty()) return ports_.log.log({{LogLevel::debug, base_copied, {{"file", base_name(copy_->files())}}}});
  ports_.log.log({{LogLevel::warn,
                   reach_.first_loadable() == UINT64_MAX ? "the trace has nothing to replay"
                                                         : "the trace loses reach, because a base was not copied",
                   {{"reason", failure},
                    {"lost-seconds", (before - reach_.replayable()).milliseconds() / 1'000},
                    {"replayable-seconds", reach_.replayable().milliseconds() / 1'000}}}});
}

}  // namespace metastore::recorder
