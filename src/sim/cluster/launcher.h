// Takes the process of one machine from its start to the boot of a member. The product's startup decides whether the
// process waits, exits, boots a member of the cluster, or boots a stray. Each refused start needs a cause.
#ifndef METASTORE_SIM_CLUSTER_LAUNCHER_H_
#define METASTORE_SIM_CLUSTER_LAUNCHER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "sim/cluster/disks.h"
#include "sim/cluster/stray.h"
#include "sim/cluster/surroundings.h"
#include "sim/oracles/membership/starting_process.h"
#include "sim/world/calling.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Machine;

class Launcher {
 public:
  Launcher(const Surroundings& surroundings, std::uint64_t number, Machine& machine, Disks& disks,
           port::Network& network, port::Logger& logger)
      : around_(surroundings), number_(number), machine_(machine), disks_(disks), network_(network), logger_(logger) {}

  /// Of the next start.
  server::Configuration flags(const MemberSettings& settings) const;
  /// Starts a process, which runs `done` when it is ready to boot(). That may be at once. Requires: the machine is
  /// down and admitted. `configuration`: see settings_of().
  void start(port::Task& done, std::uint64_t configuration);
  /// Kills the process if its member has not booted, or is a stray.
  void end_start();
  /// Whether the process listens at its peer URL, and has no member yet.
  bool is_waiting() const { return process_ && process_->startup().listens(); }
  bool runs_stray() const { return stray_ != nullptr; }
  bool has_stray_stopped() const { return runs_stray() && stray_->has_stopped(); }

  /// Later starts lack --auto-rejoin, and listen for peers on all addresses, as kubeadm's first member does.
  void set_plain_flags(bool are_plain) { has_plain_flags_ = are_plain; }
  std::uint64_t stray_boots() const { return stray_boots_; }
  /// The starts that were refused because they would serve a second cluster.
  std::uint64_t second_cluster_refusals() const { return second_cluster_refusals_; }

  enum class Booted : std::uint8_t {
    tried,    ///< The member runs, or the process has ended.
    goes_on,  ///< The process waits, or runs a stray.
    again,    ///< Its directory has changed, so it needs another start().
  };
  /// Boots the member, without answers of peers if there was no start(). Requires: the power is on. The process may be
  /// down again afterwards, because the power or the disk failed, or because it refused the damaged file `damaged_path`
  /// by name.
  Booted boot(std::string_view damaged_path = "");
  void count(Counts& counts) const;

 private:
  /// Returns false if the machine has given up.
  bool begin_process(port::Task& done);
  void on_start_refused(const std::string& why, std::string_view damaged_path);
  Booted boot_stray(const server::MemberOptions& options);
  /// The directory's state, after a repair of the disk if that fails meanwhile.
  server::DirectoryState read_directory(const server::Configuration& flags);

  const Surroundings& around_;
  const std::uint64_t number_;
  Machine& machine_;
  Disks& disks_;
  port::Network& network_;
  port::Logger& logger_;
  std::uint64_t configuration_ = 0;  ///< Of the last start.
  Calling<&Launcher::end_start> unasked_{*this};
  std::optional<StartingProcess> process_;
  std::unique_ptr<Stray> stray_;
  bool has_plain_flags_ = false;
  std::uint64_t starts_ = 0;
  std::uint64_t stray_boots_ = 0;
  std::uint64_t second_cluster_refusals_ = 0;
  std::uint64_t empty_starts_ = 0;
  std::uint64_t refused_bootstraps_ = 0;
  std::uint64_t second_clusters_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_LAUNCHER_H_
