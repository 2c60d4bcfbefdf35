// The oracle raft/transfer-ends. A leader that hands over takes no writes. So it must give up an unfinished transfer
// one election timeout after it was last asked. A leader that has removed itself steps down with the commit of that
// change, however many writes follow it, and tells a voter to campaign. A member that leads during its shutdown begins
// a transfer, if a voter is up to date.
#ifndef METASTORE_SIM_ORACLES_RAFT_TRANSFERS_H_
#define METASTORE_SIM_ORACLES_RAFT_TRANSFERS_H_

#include <cstdint>

#include "core/replica/boundary/input.h"
#include "sim/oracles/subject.h"

namespace metastore::sim {

class TransferOracle {
 public:
  explicit TransferOracle(const Subject& subject) : subject_(subject) {}

  void on_booted() {
    successor_ = MemberId();
    was_leaving_ = owes_transfer_ = false;
  }
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

 private:
  const Subject& subject_;
  Instant now_;  ///< By the member's clock, like the next one.
  Instant asked_at_;
  MemberId successor_;
  Term term_;
  bool was_leaving_ = false;    ///< It led, and its log had its own removal.
  bool owes_transfer_ = false;  ///< It stops, and has begun no transfer since.
  std::uint64_t given_up_ = 0;
  std::uint64_t left_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_TRANSFERS_H_
