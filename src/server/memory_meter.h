// Measures memory for the ledger: what the parts around the replica hold, the anonymous memory that no charge explains,
// and the limit of the cgroup. All become inputs, so a replay needs no measurement. It also says when a limit is so low
// that the kernel would kill the member.
#ifndef METASTORE_SERVER_MEMORY_METER_H_
#define METASTORE_SERVER_MEMORY_METER_H_

#include <cstdint>
#include <vector>

#include "api/gateway.h"
#include "api/locks/lock_service.h"
#include "archive/archiver.h"
#include "core/host/host.h"
#include "core/host/port/process.h"
#include "net/peer/peer_link.h"

namespace metastore::server {

class MemoryMeter final : public port::Meter {
 public:
  struct Sources {
    Host& host;
    const api::Gateway& gateway;
    const api::LockService& locks;
    const net::PeerLink& link;
    const std::unique_ptr<archive::Archiver>& archiver;  ///< May be null, like the process.
    const port::Process* process;
  };

  MemoryMeter(const Sources& sources, bool follows_cgroup)
      : of_(sources), reads_limit_at_(follows_cgroup ? Instant() : Instant::never()) {}
  void measure(Instant now, std::vector<Input>& inputs) override;

 private:
  /// `kernel_bytes` of the charges are in sockets, and not in the process.
  void measure_process(Instant now, const Memory& memory, std::uint64_t kernel_bytes, std::vector<Input>& inputs);
  /// A member cannot refuse a committed entry, such as a delete that a larger member has
  /// taken. Errors: the store is too large for the limit, and its changes are about to exceed the real memory.
  port::StorageStatus check_room(const Replica& replica);

  const Sources of_;
  Instant reads_limit_at_;
  Instant measures_at_;
  std::uint64_t settled_bytes_ = 0;  ///< Memory::kept() before the entry that is half applied.
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_MEMORY_METER_H_
