// Executes the replica's effects for the engine, mainly checkpoints. They run on a worker thread of their own, one at a
// time, so that neither the loop nor the log waits for the engine. CheckpointWritten is posted when a checkpoint is
// durable, and ImageStaged when parts of a snapshot are written. Its last part makes all of them durable. Erases and a
// defragmentation are left to Upkeep. A storage failure is reported once and never retried. The class runs on the loop
// thread and does not touch data that the worker reads.
#ifndef METASTORE_STORAGE_CHECKPOINTER_H_
#define METASTORE_STORAGE_CHECKPOINTER_H_

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/host/port/engine.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "storage/disk_costs.h"
#include "storage/engine_jobs.h"
#include "storage/upkeep.h"

namespace metastore::storage {

/// Must outlive the worker's last job: destroy the worker first.
class Checkpointer final : public port::CheckpointExecutor, private port::Job {
 public:
  Checkpointer(std::unique_ptr<port::Engine> engine, port::Worker& worker, port::Inbox& inbox, const Limits& limits,
               port::Loop& loop);

  void write(Checkpoint checkpoint) override;
  void defragment() override { upkeep_.defragment(0); }
  void stage(std::vector<ImageStep> steps) override;
  /// For other work on the engine.
  EngineJobs& jobs() { return jobs_; }
  Upkeep& upkeep() { return upkeep_; }
  /// Whether a snapshot is being written, which may then replace the rows.
  bool is_staging() const { return staging_.is_busy; }

  /// As in the last DiskMeasured, or ample_disk_bytes before the first one.
  std::uint64_t room_bytes() const { return reported_room_bytes_; }
  /// How long each checkpoint took to become durable.
  const DiskDurations& write_nanoseconds() const { return write_nanoseconds_; }

 private:
  /// Waits in the worker's queue like a checkpoint. One job is one step of a snapshot, or several parts at once.
  struct Staging final : port::Job {
    Staging(Checkpointer& owner_, std::uint64_t sync_bytes_) : owner(owner_), sync_bytes(sync_bytes_) {}
    void begin();
    void run() override;
    void done() override;
    port::StorageStatus take_step();

    Checkpointer& owner;
    const std::uint64_t sync_bytes;  ///< Between two syncs. A restart drops an unfinished snapshot anyway.
    std::uint64_t unsynced_bytes = 0;
    std::deque<ImageStep> waiting;
    bool is_busy = false;
    ImageStep step;       ///< The step under way, without its rows.
    bool begins = false;  ///< The rows are the first of a snapshot.
    Checkpoint rows;      ///< All rows that this job writes.
    std::unique_ptr<port::Engine> staged;
    port::StorageStatus status = Done{};
  };

  void run() override;
  port::StorageStatus write_and_measure();
  void done() override;

  EngineJobs jobs_;
  std::optional<Checkpoint> checkpoint_;  ///< The checkpoint being written; the worker reads it.
  port::StorageStatus status_ = Done{};   ///< The result of that checkpoint.
  std::uint64_t room_bytes_ = 0;          ///< After it.
  std::uint64_t reported_room_bytes_ = ample_disk_bytes;
  DiskDurations write_nanoseconds_;
  Upkeep upkeep_;
  Staging staging_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_CHECKPOINTER_H_
