// Sends GOAWAY to the clients and ends their endless streams. Unary calls and backups get the request timeout to
// finish. Then it runs `drained` once.
#ifndef METASTORE_SERVER_SHUTDOWN_H_
#define METASTORE_SERVER_SHUTDOWN_H_

#include "api/gateway.h"
#include "archive/archiver.h"
#include "core/host/host.h"

namespace metastore::server {

class Shutdown final : private port::Task {
 public:
  struct Ports {
    port::Loop& loop;
    Host& host;
    api::Gateway& gateway;
    bool has_direct_calls;  ///< They bypass the gateway.
    archive::Archiver* archiver;
    port::Task& drained;
  };

  explicit Shutdown(const Ports& ports);
  ~Shutdown() { ports_.loop.cancel(*this); }

 private:
  void run() override;
  const Replica& replica() const { return ports_.host.replica(); }

  const Ports ports_;
  Instant announced_by_;
  Instant closed_by_;
  Instant drained_by_;
  bool is_stopping_ = false;  ///< The replica knows.
};

}  // namespace metastore::server

#endif  // METASTORE_SERVER_SHUTDOWN_H_
