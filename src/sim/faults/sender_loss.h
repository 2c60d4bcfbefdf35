// Kills the leader while a member receives its snapshot. The member's engine stalls for longer than an election, so
// that the next leader's snapshot arrives before the parts of the first one are written. Then the engine stalls again,
// and the member loses power. A member that confuses the two snapshots would start its log at a state that it does not
// have.
#ifndef METASTORE_SIM_FAULTS_SENDER_LOSS_H_
#define METASTORE_SIM_FAULTS_SENDER_LOSS_H_

#include <cstdint>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class SenderLoss final : private FaultContext, private port::Task {
 public:
  explicit SenderLoss(const FaultContext& context);

  /// A leader offers a snapshot to this machine's member.
  void on_offer(std::uint64_t number);
  void retire();
  /// How many leaders were lost in this way.
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;

  Prng prng_;
  Timer timer_;
  std::uint64_t left_;
  std::uint64_t receiver_ = 0;  ///< 0 if nothing is under way.
  std::uint64_t sender_ = 0;    ///< 0 once it has died.
  Instant written_at_;          ///< When the receiver's engine continues.
  std::uint64_t count_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_SENDER_LOSS_H_
