// Finds the commands that a member proposes without a client, such as an automatic compaction, in its log and in its
// messages to the leader. Each is reported once, in the turn in which it first appears there.
#ifndef METASTORE_SIM_ORACLES_RAFT_OWN_COMMANDS_H_
#define METASTORE_SIM_ORACLES_RAFT_OWN_COMMANDS_H_

#include <cstdint>
#include <vector>

#include "core/kv/command.h"
#include "core/replica/replica.h"

namespace metastore::sim {

class OwnCommands {
 public:
  /// The result is valid in this turn.
  std::vector<kv::Command> on_turn(const Replica& replica, const Effects& effects);

 private:
  LogIndex seen_;
  std::uint64_t newest_id_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_OWN_COMMANDS_H_
