// A simulated client that renews leases. It opens a stream, picks a lease and renews it repeatedly, switches to another
// lease, pauses for a long time, and reconnects after a crash. Answers must arrive in the order of the requests.
#ifndef METASTORE_SIM_CLIENTS_LEASE_CLIENT_H_
#define METASTORE_SIM_CLIENTS_LEASE_CLIENT_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "core/base/prng.h"
#include "core/host/port/loop.h"
#include "sim/clients/client.h"
#include "sim/plan/action.h"
#include "sim/transport/client_call.h"
#include "sim/world/calling.h"
#include "sim/world/world.h"

namespace metastore::sim {

class ClientTransport;
class ClientTransports;

class LeaseClient final : private port::Task {
 public:
  /// Either one of the plan's own, or one that belongs to a lock client and acts only by actions.
  LeaseClient(Stage& stage, ClientTransports& transports, std::uint64_t id);

  void perform(const Renew& renew);
  void perform(const CloseLeaseClient& close);
  /// Whether the last lease that it found to have ended is this one.
  bool has_found_gone(std::int64_t lease) const { return gone_ == lease; }
  /// Stops all renewals at the end of a run, so that the leases can be seen to end.
  void retire();

 private:
  void run() override;
  template <typename Kind>
  void decide(const Kind& kind);
  bool has_stream() const { return call_ != nullptr && !call_->is_over(); }
  void take_news();

  Stage& stage_;
  ClientTransports& transports_;
  ClientTransport* transport_;  ///< To the member that it talks to.
  const std::uint64_t id_;
  const std::string name_;
  Prng prng_;
  Prng leader_prng_;  ///< Decides which streams require a leader.
  Calling<&LeaseClient::take_news> news_{*this};
  Timer turn_;
  std::unique_ptr<ClientCall> call_;
  std::deque<KeepAlive*> asked_;  ///< Requests on this stream that were not answered yet.
  std::int64_t lease_ = 0;        ///< The lease that it renews.
  std::int64_t gone_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_LEASE_CLIENT_H_
