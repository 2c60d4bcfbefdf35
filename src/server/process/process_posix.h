// The process as the system sees it: its use of resources (proc(5), getrlimit(2)), and its standard descriptors.
// The event loop must never open a file or list a directory, so a thread samples the figures that need this.
#ifndef METASTORE_SERVER_PROCESS_PROCESS_POSIX_H_
#define METASTORE_SERVER_PROCESS_PROCESS_POSIX_H_

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

#include "core/base/result.h"
#include "core/host/port/process.h"

namespace metastore::server {

class ProcessPosix final : public port::Process {
 public:
  /// Call it on the event loop's thread. The counter outlives this.
  explicit ProcessPosix(const std::atomic<std::uint64_t>& dropped_log_lines);
  ~ProcessPosix() override;
  ProcessPosix(const ProcessPosix&) = delete;
  ProcessPosix& operator=(const ProcessPosix&) = delete;

  port::ProcessUse use() const override;
  std::uint64_t anonymous_bytes() const override;
  void trim() const override;
  std::uint64_t memory_limit_bytes() const override { return memory_limit_bytes_; }

 private:
  void sample_until_stopped();

  const std::atomic<std::uint64_t>& dropped_log_lines_;
  const WallTime started_;
  // The loop itself reads these two files of /proc, which only print counters. The memory must be measured at the
  // moment at which it is compared with the ledger.
  const int statm_;
  const int schedstat_;
  std::atomic<std::uint64_t> memory_limit_bytes_;
  std::atomic<std::uint64_t> descriptors_;
  std::mutex mutex_;
  std::condition_variable stop_;
  bool is_stopping_ = false;  ///< Under the mutex.
  std::thread sampler_;
};

std::uint64_t machine_memory_bytes();
/// The machine's memory, or the lowest limit of the process's control groups (cgroups(7), both versions).
/// `root` stands before the paths in /proc and /sys. 0 if no file descriptor is free.
std::uint64_t usable_memory_bytes(const std::string& root = "");

/// The cores on which the process may run, or the lowest CPU limit of its control groups in whole cores. At least 1.
std::size_t usable_cores(const std::string& root = "");

/// Opens /dev/null in place of each standard descriptor that the parent has closed. Otherwise the next file would get
/// that number, and log lines would be written into it. Call it before any file is opened.
void open_standard_descriptors();

/// Keeps all memory from being swapped out, now and later. Errors: a sentence that says what to allow.
Status<std::string> lock_memory();

/// Switches transparent huge pages off if the limit is small. Where the system enables them for all memory, each arena
/// of the allocator takes megabytes. A large member keeps them, because they save CPU time. Call it before any thread
/// starts.   Source: PR_SET_THP_DISABLE in prctl(2).
void fit_pages_to(std::uint64_t memory_limit_bytes);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_PROCESS_PROCESS_POSIX_H_
