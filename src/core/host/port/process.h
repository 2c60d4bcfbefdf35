// What the operating system reports about this process. The replica learns of it only by inputs.
#ifndef METASTORE_CORE_HOST_PORT_PROCESS_H_
#define METASTORE_CORE_HOST_PORT_PROCESS_H_

#include <cstdint>

#include "core/base/time.h"

namespace metastore::port {

struct ProcessUse {
  Duration cpu;          ///< User and system time of all threads.
  Duration thread_busy;  ///< The time in which the event loop ran, or waited for a CPU.
  WallTime started;
  std::uint64_t resident_bytes = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t virtual_bytes_max = 0;
  std::uint64_t descriptors = 0;
  std::uint64_t descriptors_max = 0;
  std::uint64_t dropped_log_lines = 0;
};

/// No call waits for the host.
class Process {
 public:
  virtual ~Process() = default;
  virtual ProcessUse use() const = 0;
  /// Resident, and without the page cache.
  virtual std::uint64_t anonymous_bytes() const = 0;
  /// Gives freed pages back to the system at once.
  virtual void trim() const = 0;
  /// That of its cgroups, or of the machine. It may be a moment old. 0 if it could not be read.
  virtual std::uint64_t memory_limit_bytes() const = 0;
};

}  // namespace metastore::port

#endif  // METASTORE_CORE_HOST_PORT_PROCESS_H_
