// Measures the process for the ledger: the anonymous memory that no charge explains, and the limit of the cgroup. Both
// become inputs, so a replay needs no measurement. It also says when a limit is so low that the kernel would kill the
// member.
#ifndef METASTORE_SERVER_MEMORY_METER_H_
#define METASTORE_SERVER_MEMORY_METER_H_

#include <cstdint>
#include <vector>

#include "core/base/memory.h"
#include "core/host/port/files.h"
#include "core/host/port/process.h"
#include "core/replica/boundary/input.h"
#include "core/replica/replica.h"

namespace metastore::server {

class MemoryMeter {
 public:
  /// `process` outlives this.
  MemoryMeter(const port::Process& process, bool follows_cgroup)
      : process_(process), reads_limit_at_(follows_cgroup ? Instant() : Instant::never()) {}

  /// Called before each turn. `kernel_bytes` of the charges are in sockets, and not in the process.
  void measure(Instant now, const Memory& memory, std::uint64_t kernel_bytes, std::vector<Input>& inputs);
  /// Called before each turn. A member cannot refuse a committed entry, such as a delete that a larger member has
  /// taken. Errors: the store is too large for the limit, and its changes are about to exceed the real memory.
  port::StorageStatus check_room(const Replica& replica);

 private:
  const port::Process& process_;
  Instant reads_limit_at_;
  Instant measures_at_;
  std::uint64_t settled_bytes_ = 0;  ///< Memory::kept() before the entry that is half applied.
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_MEMORY_METER_H_
