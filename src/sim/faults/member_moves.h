// Moves members to new peer URLs, as an operator does: first `member update`, and some time later a restart with new
// flags. Several members may be between the two steps. The flags of a machine change only once a member has applied the
// update.
#ifndef METASTORE_SIM_FAULTS_MEMBER_MOVES_H_
#define METASTORE_SIM_FAULTS_MEMBER_MOVES_H_

#include <cstdint>

#include "sim/faults/fault_context.h"
#include "sim/faults/operator.h"

namespace metastore::sim {

class MemberMoves final : private FaultContext, private port::Task {
 public:
  MemberMoves(const FaultContext& context, Operator& cluster_operator);

  /// Call this after each event.
  void see(const Machine& machine);
  /// Begins no more moves, and completes those that have begun.
  void retire();
  bool are_complete() const;
  void count(Counts& counts) const;

 private:
  void run() override;

  Operator& operator_;
  Prng prng_{plan_.seed, "moves"};
  Timer timer_;
  LogIndex known_at_;  ///< The highest applied index seen so far.
  std::uint64_t moves_ = 0;
  bool is_retired_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_MEMBER_MOVES_H_
