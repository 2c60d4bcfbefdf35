// Executes the replica's effects for Snapshot calls. Each slice of a file is one job on the engine's worker, so it runs
// between checkpoints and never on the loop. A member that keeps nothing has no engine and no worker: there the replica
// sends a copy of its rows first, and the slices are made on the loop. A failed read fails only its call (law 4).
#ifndef METASTORE_BACKUP_EXPORTER_H_
#define METASTORE_BACKUP_EXPORTER_H_

#include <cstddef>
#include <map>
#include <vector>

#include "backup/snapshot_writer.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "storage/engine_memory.h"
#include "storage/scrub.h"

namespace metastore::backup {

/// Must outlive the worker's last job: destroy the worker first.
class Exporter final : public port::BackupExecutor {
 public:
  /// The three pointers are null if the member keeps nothing.
  Exporter(port::Engine* engine, port::Worker* worker, storage::Scrub* scrub, port::Inbox& inbox,
           std::size_t slice_bytes)
      : engine_(engine), worker_(worker), scrub_(scrub), inbox_(inbox), slice_bytes_(slice_bytes) {}

  void take(std::vector<BackupStep> steps) override;

 private:
  struct Call final : port::Job {
    Call(Exporter& owner_, RequestId id_) : owner(owner_), id(id_) {}
    void run() override;
    void done() override;

    Exporter& owner;
    const RequestId id;
    storage::EnginesMemory copy;
    SnapshotWriter writer;
    port::StorageResult<SnapshotWriter::Slice> slice = SnapshotWriter::Slice();
  };

  port::Engine* const engine_;
  port::Worker* const worker_;
  storage::Scrub* const scrub_;
  port::Inbox& inbox_;
  const std::size_t slice_bytes_;
  std::map<RequestId, Call> calls_;
};

}  // namespace metastore::backup

#endif  // METASTORE_BACKUP_EXPORTER_H_
