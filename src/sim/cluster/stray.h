// A member that runs beside the cluster by an operator's mistake: on a copy of a data directory, as a second cluster,
// or forced while the others serve. It runs the product's code and has no clients. The oracles see only what it does to
// the other members.
#ifndef METASTORE_SIM_CLUSTER_STRAY_H_
#define METASTORE_SIM_CLUSTER_STRAY_H_

#include <memory>
#include <string>

#include "server/member.h"
#include "sim/plan/plan.h"
#include "sim/world/crypto_sim.h"
#include "sim/world/engine_sim.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"

namespace metastore::sim {

class Stray final : private port::Supervisor, private port::Logger {
 public:
  /// `files` outlives it. `name` selects its random numbers.
  Stray(const Plan& plan, World& world, std::unique_ptr<port::Network> network, FilesSim& files, std::string name);

  /// It does not listen for clients.
  Status<server::BootError> boot(server::MemberOptions options);
  bool has_stopped() const { return has_stopped_; }
  /// Whether `peer` has admitted it.
  bool is_admitted_by(MemberId peer) const { return member_->peer_link().answering(peer) != nullptr; }
  const net::PeerLink& peer_link() const { return member_->peer_link(); }

 private:
  void member_failed(const port::StorageError&) override { has_stopped_ = true; }
  void member_removed() override {}
  void log(const std::vector<LogLine>&) override {}

  const Plan& plan_;
  World& world_;
  const std::string name_;
  FilesSim& files_;
  EnginesSim engines_{files_};
  CryptoSim crypto_;
  LoopSim loop_;
  const std::unique_ptr<port::Network> network_;
  std::unique_ptr<server::LocalMember> member_;
  bool has_stopped_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_STRAY_H_
