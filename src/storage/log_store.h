// Executes the replica's log writes on a worker thread, one batch at a time. Writes that arrive while a batch is being
// synced wait and share the next batch. LogWritten is posted for each batch after its fdatasync. A storage failure is
// reported once and never retried. The class runs on the loop thread and does not touch data that the worker reads.
#ifndef METASTORE_STORAGE_LOG_STORE_H_
#define METASTORE_STORAGE_LOG_STORE_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "core/base/limits.h"
#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "storage/wal.h"

namespace metastore::storage {

/// Must outlive the worker's last job: destroy the worker first.
class LogStore final : public port::LogExecutor, private port::Job {
 public:
  LogStore(std::unique_ptr<Wal> wal, const Limits& limits, port::Worker& worker, port::Inbox& inbox);

  /// For slow syncs. `log` outlives this.
  void log_to(port::Logger& log) { log_ = &log; }
  void write(std::vector<raft::LogWrite> writes) override;

  /// Both are as of the last completed job.
  const WalCosts& costs() const { return costs_; }
  const WalExtent& extent() const { return extent_; }

 private:
  enum class Work : std::uint8_t { none, batch, upkeep, failed };

  void run() override;
  void done() override;
  void begin_work(bool may_keep_up);
  void begin_batch();

  std::unique_ptr<Wal> wal_;
  const std::uint64_t batch_bytes_max_;
  port::Worker& worker_;
  port::Inbox& inbox_;
  port::Logger* log_ = nullptr;

  Work work_ = Work::none;              ///< The worker's current job.
  std::deque<raft::LogWrite> waiting_;  ///< Writes that have not begun.
  std::vector<raft::LogWrite> batch_;   ///< The worker reads it while work_ is `batch`.
  port::StorageStatus status_ = Done{};
  WalCosts costs_;
  WalExtent extent_;
};

}  // namespace metastore::storage

#endif  // METASTORE_STORAGE_LOG_STORE_H_
