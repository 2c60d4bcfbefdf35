// kv/members-agree: applying the same log entries leads to the same state, on every member and after every restart. The
// oracle remembers the hash of the replicated state for each applied index and compares it with every other member and
// every replay. This is valid because applied entries are committed, and committed entries are durable.
#ifndef METASTORE_SIM_ORACLES_KV_REPLAY_H_
#define METASTORE_SIM_ORACLES_KV_REPLAY_H_

#include <cstdint>
#include <map>
#include <optional>

#include "core/base/tagged.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

class ReplayOracle {
 public:
  /// A member has applied everything up to `applied`, and its state has this `hash`. `life` numbers the runs of all
  /// members, from 1 on.
  std::optional<Violation> on_applied(Instant now, std::uint64_t life, LogIndex applied, std::uint64_t hash);
  /// A member that has applied everything up to `applied` told a client this hash of its whole state.
  std::optional<Violation> on_told(Instant now, LogIndex applied, std::uint32_t hash);
  /// How often a reported hash could be compared with an earlier one.
  std::uint64_t told_again() const { return told_again_; }
  /// How often a state could be compared with that of another run.
  std::uint64_t checked() const { return checked_; }

 private:
  struct State {
    std::uint64_t hash = 0;
    std::uint64_t life = 0;  ///< The run that reached it last; 0 if none has.
  };

  std::map<LogIndex, State> states_;  ///< By applied index.
  std::uint64_t checked_ = 0;
  std::map<LogIndex, std::uint32_t> told_;
  std::uint64_t told_again_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_KV_REPLAY_H_
