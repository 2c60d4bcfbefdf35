#include "sim/faults/clone.h"

#include <utility>

namespace metastore::sim {

Clone::Clone(const Plan& plan, World& world, NetworkSim& network, const Machine& original, const FilesSim& copy,
             const std::string& name)
    : files_(Prng(plan.seed, name)), loop_(world, Prng(plan.seed, name)), network_(network.at(plan.machines() + 1)) {
  files_.copy_from(copy);
  server::MemberOptions options = original.flags(settings_of(plan, 0)).member;
  options.peer_addresses = options.client_addresses = {};
  const auto worker = [&] { return std::make_unique<WorkerSim>(world, Prng(plan.seed, name), plan.disk); };
  server::MemberPorts ports{.loop = loop_,
                            .storage = server::StoragePorts{files_, engines_, worker(), worker(), worker(), worker()},
                            .crypto = {crypto_, nullptr},
                            .network = *network_,
                            .logger = *this,
                            .supervisor = *this};
  ports.crypto.workers.push_back(worker());
  member_ = server::LocalMember::boot(options, std::move(ports)).value();
}

}  // namespace metastore::sim
