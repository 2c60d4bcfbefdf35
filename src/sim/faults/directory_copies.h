// Copies the data directory of a running member. Later the member goes back to that copy, or a second process starts on
// it. Raft cannot survive every rollback: a forgotten entry or vote may be the one that a quorum needs. So a rollback
// waits for a moment at which all other members hold what it forgets. Then the oracles need only one excuse: the member
// may vote again in a term that is over.
#ifndef METASTORE_SIM_FAULTS_DIRECTORY_COPIES_H_
#define METASTORE_SIM_FAULTS_DIRECTORY_COPIES_H_

#include <cstdint>
#include <memory>
#include <set>

#include "sim/cluster/stray.h"
#include "sim/faults/fault_context.h"

namespace metastore::sim {

class DirectoryCopies final : private FaultContext, private port::Task {
 public:
  explicit DirectoryCopies(const FaultContext& context);

  void perform(const UseCopy& use);
  /// Call it after each event. A member that has heard the original ever since the clone began must not admit it.
  void see(const Machine& machine);
  bool runs_clone() const { return clone_ != nullptr; }
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  void run() override;
  bool is_possible(const UseCopy& use) const;
  bool decide(const UseCopy& use);
  bool can_lose_log(const Machine& machine) const;
  void start_clone(const Machine& original);
  bool hears_original(const Machine& machine) const;

  Prng prng_;
  Timer timer_;
  FilesSim copy_{prng_};
  std::uint64_t copied_ = 0;  ///< The machine whose copy waits to be used.
  MemberId copied_id_;
  Term copied_in_;  ///< Its votes of earlier terms are in the copy.
  std::optional<FilesSim> clone_files_;
  std::unique_ptr<Stray> clone_;
  MemberId original_;
  std::set<MemberId> witnesses_;  ///< See see().
  std::uint64_t rollbacks_ = 0;
  std::uint64_t clones_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_DIRECTORY_COPIES_H_
