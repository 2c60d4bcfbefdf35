#include "storage/checkpointer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/base/assert.h"

namespace metastore::storage {

Checkpointer::Checkpointer(std::unique_ptr<port::Engine> engine, port::Worker& worker, port::Inbox& inbox,
                           const Limits& limits, port::Loop& loop)
    : jobs_{std::move(engine), worker, inbox},
      upkeep_(jobs_, limits, loop),
      staging_(*this, 12 * limits.snapshot_window_bytes) {}

void Checkpointer::write(Checkpoint checkpoint) {
  // After a failure nothing becomes durable any more, and the member is about to stop.
  if (jobs_.is_failure_reported) return;
  ASSERT(!checkpoint_.has_value());
  const std::size_t bytes = checkpoint.rows.size() - checkpoint.erases_bytes;
  checkpoint_ =
      Checkpoint{checkpoint.applied_index, checkpoint.rows.slice(0, bytes), 0, std::move(checkpoint.messages)};
  jobs_.worker.submit(*this);
  upkeep_.on_checkpoint(checkpoint_->size_bytes());
  upkeep_.erase(checkpoint.rows.view().substr(bytes));
}

void Checkpointer::stage(std::vector<ImageStep> steps) {
  if (jobs_.is_failure_reported) return;
  if (std::ranges::contains(steps, ImageStep::Kind::install, &ImageStep::kind)) upkeep_.on_replacing();
  std::move(steps.begin(), steps.end(), std::back_inserter(staging_.waiting));
  if (!staging_.is_busy) staging_.begin();
}

void Checkpointer::Staging::begin() {
  is_busy = !waiting.empty();
  if (!is_busy) return;
  const auto has_rows = [](const ImageStep& candidate) {
    return candidate.kind == ImageStep::Kind::rows || candidate.kind == ImageStep::Kind::last_rows;
  };
  begins = has_rows(waiting.front()) && waiting.front().parts == 1;
  std::vector<Bytes> parts;
  std::size_t size = 0;
  do {
    step = std::move(waiting.front());
    waiting.pop_front();
    size += parts.emplace_back(std::move(step.rows)).size();
  } while (step.kind == ImageStep::Kind::rows && !waiting.empty() && has_rows(waiting.front()) &&
           waiting.front().image == step.image);
  rows.rows = Bytes::build(size, [&parts](char* out) {
    for (const Bytes& part : parts) out = copy_bytes(out, part.view());
  });
  owner.jobs_.worker.submit(*this);
}

void Checkpointer::Staging::run() {
  if (owner.jobs_.worker_has_failed) return;
  status = take_step();
  owner.jobs_.worker_has_failed = !status;
}

port::StorageStatus Checkpointer::Staging::take_step() {
  if (step.kind == ImageStep::Kind::install) return owner.jobs_.engine->install(std::move(staged));
  if (step.kind == ImageStep::Kind::drop) {
    staged.reset();
    return owner.jobs_.engine->drop_staged();
  }
  if (begins) {
    staged.reset();
    staged = TRY(owner.jobs_.engine->stage());
  }
  unsynced_bytes += rows.rows.size();
  if (step.kind == ImageStep::Kind::rows && unsynced_bytes < sync_bytes) return staged->write_unsynced(rows);
  unsynced_bytes = 0;
  const port::StorageStatus written = staged->write(rows);
  return written && step.kind == ImageStep::Kind::last_rows ? staged->check() : written;
}

void Checkpointer::Staging::done() {
  if (!owner.jobs_.has_succeeded(status)) return;
  rows.rows = Bytes();
  if (step.kind == ImageStep::Kind::install) {
    owner.jobs_.inbox.post(ImageInstalled{step.image});
  } else if (step.kind != ImageStep::Kind::drop) {
    owner.jobs_.inbox.post(ImageStaged{step.image, step.parts});
  }
  begin();
}

void Checkpointer::run() {
  if (jobs_.worker_has_failed) return;
  status_ = write_and_measure();
  jobs_.worker_has_failed = !status_;
}

port::StorageStatus Checkpointer::write_and_measure() {
  TRY(jobs_.engine->write(*checkpoint_));
  const std::uint64_t room = TRY(jobs_.engine->room_bytes());
  room_bytes_ = std::min(room, ample_disk_bytes);
  return Done{};
}

void Checkpointer::done() {
  if (!jobs_.has_succeeded(status_)) return;
  const LogIndex applied_index = checkpoint_->applied_index;
  checkpoint_.reset();
  write_nanoseconds_.record(static_cast<std::uint64_t>(jobs_.engine->write_took.nanoseconds()));
  // Each report is an input in the trace.
  if (std::max(room_bytes_, reported_room_bytes_) / 16 * 15 > std::min(room_bytes_, reported_room_bytes_))
    jobs_.inbox.post(DiskMeasured{reported_room_bytes_ = room_bytes_});
  jobs_.inbox.post(CheckpointWritten{applied_index});
}

}  // namespace metastore::storage
