#include "sim/cluster/stray.h"

#include <utility>

namespace metastore::sim {

Stray::Stray(const Plan& plan, World& world, std::unique_ptr<port::Network> network, FilesSim& files, std::string name)
    : plan_(plan),
      world_(world),
      name_(std::move(name)),
      files_(files),
      loop_(world, Prng(plan.seed, name_)),
      network_(std::move(network)) {}

Status<server::BootError> Stray::boot(server::MemberOptions options) {
  options.client_addresses = {};
  const auto worker = [&] { return std::make_unique<WorkerSim>(world_, Prng(plan_.seed, name_), plan_.disk); };
  server::MemberPorts ports{.loop = loop_,
                            .storage = server::StoragePorts{files_, engines_, worker(), worker(), worker(), worker()},
                            .crypto = {crypto_, nullptr},
                            .network = *network_,
                            .logger = *this,
                            .supervisor = *this};
  ports.crypto.workers.push_back(worker());
  member_ = TRY(server::LocalMember::boot(options, std::move(ports)));
  return Done{};
}

}  // namespace metastore::sim
