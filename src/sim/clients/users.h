// The users of a run. An administrator changes users, roles and permissions, while users log in, watch and try changes
// of their own. The first clients send their requests with these users' credentials; all others have root's
// certificate. Like the noise of disks and networks, this follows from the seed and is not written down as actions.
#ifndef METASTORE_SIM_CLIENTS_USERS_H_
#define METASTORE_SIM_CLIENTS_USERS_H_

#include <cstdint>

#include "sim/clients/auth_workload.h"
#include "sim/clients/client.h"
#include "sim/transport/client_transport.h"
#include "sim/world/calling.h"

namespace metastore::sim {

class Users {
 public:
  Users(Stage& stage, ClientTransports& transports);

 private:
  void act();
  void act_at(ClientTransport& transport);

  Stage& stage_;
  ClientTransports& transports_;
  Prng prng_;
  AuthWorkload workload_;
  std::uint64_t acts_ = 0;
  Calling<&Users::act> acting_{*this};
  Timer timer_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_USERS_H_
