// A converted member cannot serve while most voters still run etcd. But a playbook restarts the next member only when
// this one has told the init system that it is ready. So it says so early, once a quorum of the voters responds as
// etcd. The member that tips the majority finds no such quorum, and is ready only when it serves.
#ifndef METASTORE_SERVER_TAKEOVER_EARLY_READY_POSIX_H_
#define METASTORE_SERVER_TAKEOVER_EARLY_READY_POSIX_H_

#include <list>

#include "core/replica/replica.h"
#include "net/peer/peer_inquiry.h"
#include "server/process/init_system_posix.h"

namespace metastore::server {

class EarlyReady final : private port::Task {
 public:
  /// Requires: the replica was recovered from the converted directory, so the conversion is durable.
  EarlyReady(port::Loop& loop, net::PeerNetworks networks, const Replica& replica, InitSystem& init_system)
      : loop_(loop), networks_(networks), replica_(replica), init_system_(init_system) {
    if (init_system.is_listening()) loop.run_soon(*this);
  }
  ~EarlyReady() { loop_.cancel(*this); }

 private:
  void run() override;

  port::Loop& loop_;
  const net::PeerNetworks networks_;
  const Replica& replica_;
  InitSystem& init_system_;
  std::list<net::PeerInquiry> inquiries_;  ///< One for each other voter.
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_TAKEOVER_EARLY_READY_POSIX_H_
