// The oracle calls/no-needless-refusal, at the replica. Each error that does not follow from the store has a cause in
// the member's inputs or state. "Too many requests" needs a log line that names a limit, and this oracle's own count
// must reach that limit. It needs only one member's view, so a replay uses it too.
#ifndef METASTORE_SIM_ORACLES_CALLS_REFUSALS_H_
#define METASTORE_SIM_ORACLES_CALLS_REFUSALS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "core/replica/replica.h"

namespace metastore::sim {

class RefusalOracle {
 public:
  /// `has_run`: the replica has had inputs that this oracle has not seen.
  RefusalOracle(const Replica& replica, bool has_run);

  void on_input(const Input& input);
  /// What can have held in a turn. A simulation knows it from outside (pressure.h). A replay asks the replica.
  struct Causes {
    bool is_memory_full = false;
    bool lacks_store = false;
  };
  /// Returns what is wrong, or "".
  std::string on_turn(const ReplicaStatus& status, const Effects& effects, Causes causes);
  /// Whether the last turn had a cause for "too many requests".
  bool is_overloaded() const { return is_overloaded_; }

 private:
  struct Call {
    kv::Method method = kv::Method::range;
    Instant since;
    Instant deadline;
    Bytes request = {};
    bool is_too_late = false;   ///< It came when the member was stopping.
    std::uint64_t waiting = 1;  ///< Its requests that may wait in the replica.
  };

  void begin(RequestId id, Call call);
  void forget(RequestId id);
  /// An upper bound of what the limit has counted in this turn.
  std::uint64_t reached(Limit limit) const;
  /// Whether this turn has applied an entry about an alarm. A later entry may have cleared that alarm already.
  bool has_applied_alarm(const ReplicaStatus& status) const;
  bool has_cause(const Call& call, ErrorCode error) const;
  std::string check_limits(const Effects& effects);
  std::string check_ends(const Effects& effects);
  void remember_state(const ReplicaStatus& status);

  const Replica& replica_;
  const bool has_run_;
  std::map<RequestId, Call> calls_;
  std::deque<Instant> peer_calls_;  ///< When those came that may still wait.
  std::uint64_t waiting_ = 0;
  std::uint64_t waiting_max_ = 0;  ///< In this turn.
  std::uint64_t backups_ = 0;      ///< In this run, like the next two.
  std::uint64_t streamed_bytes_ = 0;
  std::uint64_t size_max_ = 0;
  Instant now_;
  Instant alarmed_at_;
  bool has_leader_refused_ = false;
  bool is_overloaded_ = false;
  bool is_stopping_ = false;
  bool lacks_store_ = false;
  // At the end of the last turn.
  LogIndex last_;
  LogIndex committed_;
  LogIndex applied_;
  std::uint64_t unsaved_bytes_ = 0;
  Instant tight_at_;  ///< When memory was last full.
  bool was_full_ = has_run_ && replica_.is_memory_full();
  bool has_alarm_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_CALLS_REFUSALS_H_
