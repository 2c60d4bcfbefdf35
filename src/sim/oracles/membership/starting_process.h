// A process between its start and the boot of its member. It runs the product's Startup on a machine, and checks that
// the files of a former member stay: in their places while it waits, and under other names later.
#ifndef METASTORE_SIM_ORACLES_MEMBERSHIP_STARTING_PROCESS_H_
#define METASTORE_SIM_ORACLES_MEMBERSHIP_STARTING_PROCESS_H_

#include <map>
#include <optional>
#include <string>

#include "server/startup/startup.h"
#include "sim/oracles/verdict.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"

namespace metastore::sim {

class StartingProcess {
 public:
  struct Ports {
    World& world;
    port::Network& network;
    FilesSim& files;
    port::Logger& logger;
    Verdict& verdict;
    port::Task& done;
  };

  StartingProcess(const server::Configuration& flags, const server::DirectoryState& directory, Prng prng,
                  const Ports& ports);

  const server::Startup& startup() const { return *startup_; }
  /// See Startup, for both.
  Result<std::optional<server::MemberOptions>, std::string> finish();
  bool on_boot_failed(const port::StorageError& error);
  bool is_displaced() const { return ports_.files.is_displaced(); }
  /// Whether a disk fault, a power cut or a kill has hit it since the start.
  bool has_disk_failed() const { return ports_.files.interruptions() > interruptions_ || ports_.files.has_broken(); }

 private:
  void note_files();
  void check_files(bool may_be_renamed);

  const Ports ports_;
  const std::uint64_t crashes_;
  const std::uint64_t interruptions_ = ports_.files.interruptions();
  std::map<std::string, std::string> former_;  ///< The contents of the former member's files, by path.
  LoopSim loop_;
  std::optional<server::Startup> startup_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MEMBERSHIP_STARTING_PROCESS_H_
