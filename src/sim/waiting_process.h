// A process with --auto-rejoin between its start and the boot of its member. It runs the product's Rejoin on a machine,
// and checks that the files of the former member stay: in their places while it waits, and under other names later.
#ifndef METASTORE_SIM_WAITING_PROCESS_H_
#define METASTORE_SIM_WAITING_PROCESS_H_

#include <map>
#include <optional>
#include <string>

#include "server/rejoin/rejoin.h"
#include "sim/judge.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"

namespace metastore::sim {

class WaitingProcess {
 public:
  struct Ports {
    World& world;
    port::Network& network;
    FilesSim& files;
    port::Logger& logger;
    Judge& judge;
    port::Task& done;
  };

  WaitingProcess(const server::Configuration& configuration, const server::Doubt& doubt, Prng prng, const Ports& ports);

  /// See Rejoin::finish().
  Result<server::Bootstrap, std::string> finish();

 private:
  void check_files(bool may_be_renamed);

  const Ports ports_;
  const std::uint64_t crashes_;
  std::map<std::string, std::string> former_;  ///< The contents of the former member's files, by path.
  LoopSim loop_;
  std::optional<server::Rejoin> rejoin_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_WAITING_PROCESS_H_
