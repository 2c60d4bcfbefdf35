#include "sim/clients/clients.h"

#include <algorithm>

namespace metastore::sim {

Clients::Clients(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines)
    : backup_client(stage, transports, machines),
      users(stage, transports),
      stalling(stage, transports, machines),
      auditor(stage, transports, Client::Role::auditor, stage.plan.all_clients() + 1),
      writer(stage, transports, Client::Role::writer, stage.plan.all_clients() + 2),
      opportunist(stage, transports, Client::Role::hand, stage.plan.all_clients() + 3) {}

void Clients::add_numbered(Stage& stage, ClientTransports& transports) {
  const Plan& plan = stage.plan;
  for (std::uint64_t id = 0; id <= plan.all_clients(); ++id) {
    const Client::Role role = id == 0              ? Client::Role::surveyor
                              : id <= plan.clients ? Client::Role::worker
                                                   : Client::Role::hand;
    plain.push_back(std::make_unique<Client>(stage, transports, role, id));
  }
  for (std::uint64_t id = 1; id <= plan.watchers + plan.lock_clients; ++id) {
    watchers.push_back(std::make_unique<Watcher>(stage, transports, id));
  }
  for (std::uint64_t id = 1; id <= plan.all_lease_clients(); ++id) {
    lease_clients.push_back(std::make_unique<LeaseClient>(stage, transports, id));
  }
}

void Clients::add_lock_clients(Stage& stage, ClientTransports& transports) {
  const Plan& plan = stage.plan;
  for (std::uint64_t id = 1; id <= plan.lock_clients; ++id) {
    const std::uint64_t watcher = plan.watchers + id;
    const std::uint64_t lease_client = plan.lease_clients + id;
    const LockClient::Hands hands = {*plain[plan.clients + id], *watchers[watcher - 1],
                                     *lease_clients[lease_client - 1], watcher, lease_client};
    lock_clients.push_back(std::make_unique<LockClient>(stage, transports, hands, id));
  }
}

void Clients::stop() {
  for (Client* client : {plain.front().get(), &auditor, &writer}) client->stop();
  for (const auto& watcher : watchers) watcher->stop();
}

bool Clients::are_idle() const {
  return opportunist.is_idle() &&
         std::all_of(plain.begin() + 1, plain.end(), [](const auto& client) { return client->is_idle(); });
}

}  // namespace metastore::sim
