// The process as the system sees it: its use of resources, read anew at each call from /proc and the limits (proc(5),
// getrlimit(2)); and its standard descriptors.
#ifndef METASTORE_SERVER_PROCESS_PROCESS_POSIX_H_
#define METASTORE_SERVER_PROCESS_PROCESS_POSIX_H_

#include <string>

#include "core/base/result.h"
#include "core/host/port/process.h"

namespace metastore::server {

class ProcessPosix final : public port::Process {
 public:
  port::ProcessUse use() const override;
  std::uint64_t anonymous_bytes() const override;
  void trim() const override;
  std::uint64_t memory_limit_bytes() const override;
};

/// The machine's memory, or the lowest limit of the process's control groups (cgroups(7), both versions).
/// `root` stands before the paths in /proc and /sys. 0 if no file descriptor is free.
std::uint64_t usable_memory_bytes(const std::string& root = "");

/// Opens /dev/null in place of each standard descriptor that the parent has closed. Otherwise the next file would get
/// that number, and log lines would be written into it. Call it before any file is opened.
void open_standard_descriptors();

/// Keeps all memory from being swapped out, now and later. Errors: a sentence that says what to allow.
Status<std::string> lock_memory();

}  // namespace metastore::server

#endif  // METASTORE_SERVER_PROCESS_PROCESS_POSIX_H_
