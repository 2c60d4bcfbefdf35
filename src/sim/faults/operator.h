// Acts as the operator of a cluster: asks members to add, promote, update and remove others as the plan says, and
// starts added members on spare machines. It never waits for an answer. Instead it reads the results from the member
// tables of all running members.
#ifndef METASTORE_SIM_FAULTS_OPERATOR_H_
#define METASTORE_SIM_FAULTS_OPERATOR_H_

#include <cstdint>
#include <optional>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Operator final : private FaultContext, private port::Task {
 public:
  explicit Operator(const FaultContext& context);

  void perform(const ChangeMembers& change);
  void perform(const Flood& flood);
  void perform(const Admit& admit);
  /// Sends no more requests. It still starts members that were added, however late, and stops removed members that no
  /// other member is left to inform.
  void retire();
  /// Whether every member in the table of a running member may run.
  bool has_admitted_all() const;
  /// Adds its rows.
  void count(Counts& counts) const;
  /// Makes its next change now.
  void hurry();
  /// Whether a change that was requested may still take effect.
  bool may_change() const { return world_.now() <= asked_until_; }
  bool has_asked_for_move() const { return has_asked_for_move_; }

 private:
  void run() override;
  template <typename Kind>
  void decide(const Kind& kind);
  /// Returns none if no machine is suitable.
  std::optional<ChangeMembers> draw_change();
  /// The id under which running members list this machine's URL, if that is not its member yet.
  std::optional<MemberId> added_as(const Machine& machine) const;
  /// The machine whose member has applied the most; null if all are down.
  const Machine* best() const;
  /// Whether it runs, was removed, and all other members that it knows are gone.
  bool is_abandoned(const Machine& machine) const;
  /// Whether it was removed before its first start.
  bool can_never_start(const Machine& machine) const;
  void look();

  Prng prng_;
  Timer timer_;
  LogIndex known_at_;    ///< The highest applied index seen so far.
  Instant asked_until_;  ///< The last change may take effect until then.
  std::uint64_t changes_left_;
  std::uint64_t admitted_ = 0;
  std::uint64_t during_replacement_ = 0;
  bool has_asked_for_move_ = false;
  bool is_retired_ = false;
  bool is_shrinking_ = false;  ///< For now it prefers removing members to adding them.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_OPERATOR_H_
