// Tries to get a member elected while it installs a snapshot. When the member's log restarts at the snapshot's mark,
// its engine stalls for several election timeouts. Its log is then soon as up to date as any other, but its state is
// still the old one. Then the leader is asked to transfer leadership to it, or is killed. Meanwhile a member is added
// that needs entries no longer in the log: a leader without the new state could not send it a snapshot.
#ifndef METASTORE_SIM_FAULTS_ELECT_DURING_INSTALL_H_
#define METASTORE_SIM_FAULTS_ELECT_DURING_INSTALL_H_

#include <cstdint>
#include <optional>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/faults/leader_transfer.h"
#include "sim/faults/operator.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class ElectDuringInstall final : private FaultContext, private port::Task {
 public:
  ElectDuringInstall(const FaultContext& context, Operator& an_operator, LeaderTransfer& leader_transfer);

  /// The log of this machine's member restarts at the mark of a snapshot that it has staged.
  void on_installing(std::uint64_t number);
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  void begin();
  /// Finds a machine whose member lacks entries that have left the leader's log, or would lack them if it were added.
  std::optional<std::uint64_t> machine_behind(std::uint64_t leader) const;
  void look_soon();

  Operator& operator_;
  LeaderTransfer& leader_transfer_;
  Prng prng_;
  Timer timer_;
  std::uint64_t left_;
  std::uint64_t candidate_ = 0;  ///< The machine that is to be elected; 0 if nothing is under way.
  bool has_begun_ = false;       ///< Whether its engine stalls already.
  std::uint64_t newcomer_ = 0;   ///< The machine whose member was asked to be added; 0 if none.
  bool has_left_ = false;        ///< The leader was asked to transfer leadership, or was killed.
  Instant leaves_at_;
  Instant until_;
  std::uint64_t begun_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_ELECT_DURING_INSTALL_H_
