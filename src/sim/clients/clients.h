// All clients of a run. They are created in a fixed order, which decides the order of their first events.
// The scenario and the final phase address them by their numbers.
#ifndef METASTORE_SIM_CLIENTS_CLIENTS_H_
#define METASTORE_SIM_CLIENTS_CLIENTS_H_

#include <memory>
#include <vector>

#include "sim/clients/backup_client.h"
#include "sim/clients/client.h"
#include "sim/clients/lease_client.h"
#include "sim/clients/lock_client.h"
#include "sim/clients/stalling_clients.h"
#include "sim/clients/users.h"
#include "sim/clients/watcher.h"

namespace metastore::sim {

struct Clients {
  Clients(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines);

  /// Creates the numbered clients, once the machines exist. Leader transfers get the last ones.
  void add_numbered(Stage& stage, ClientTransports& transports);
  /// Requires: add_numbered() was called.
  void add_lock_clients(Stage& stage, ClientTransports& transports);
  const Client& surveyor() const { return *plain.front(); }
  /// Whether all but the surveyor have their answers.
  bool are_idle() const;
  /// Stops those that act in the final phase.
  void stop();

  BackupClient backup_client;
  Users users;
  StallingClients stalling;
  std::vector<std::unique_ptr<Client>> plain;  ///< The surveyor is the first. The clients of lock clients come last.
  Client auditor;
  Client writer;
  Client opportunist;  ///< Of RareMoments.
  std::vector<std::unique_ptr<Watcher>> watchers;
  std::vector<std::unique_ptr<LeaseClient>> lease_clients;
  std::vector<std::unique_ptr<LockClient>> lock_clients;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_CLIENTS_H_
