// liveness/quorum-serves: the cluster makes progress whenever it can. During a run there is always a next event, and
// time does not stand still. Once the faults have ended, a write commits, the newest revision is read, leases end,
// watchers receive every event, and finally all members catch up. Each step has a time bound that only a new answer
// extends. While some members stay broken, a quorum of the others must still do all of this except the last step.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_LIVENESS_H_
#define METASTORE_SIM_ORACLES_LIVENESS_LIVENESS_H_

#include <cstdint>
#include <optional>

#include "core/base/time.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// What the cluster has achieved since the faults ended. The last step, that all members catch up, has no field.
struct Served {
  bool is_written = false;
  bool is_read = false;  ///< The newest revision was read, and every unknown outcome was resolved.
  bool have_leases_ended = false;
  bool have_watchers_been_told = false;
  std::uint64_t answers = 0;  ///< Answers that count as progress and extend the bound.
  bool is_everybody_served() const { return is_written && is_read && have_leases_ended && have_watchers_been_told; }
};

class LivenessOracle {
 public:
  /// Called after each event of the run, and when no event was left.
  std::optional<Violation> on_event(Instant now, bool has_happened);
  /// The faults have ended, either for all members or for a quorum while the rest stays broken. Called again once the
  /// rest is repaired. `bound` is the longest time allowed between two answers.
  void on_faults_ended(Instant now, Duration bound, bool is_rest_broken);
  bool have_faults_ended() const { return bound_.has_value(); }
  /// A write was acknowledged, or a linearizable read answered, that was sent after the faults ended.
  void on_answer(Instant now);
  /// Called after each event from then on, until the cluster has done everything that it must.
  std::optional<Violation> on_served(Instant now, const Served& served);

  /// From the end of the faults to the first answer.
  std::optional<Duration> recovery() const { return recovery_; }

 private:
  Instant last_;
  std::uint64_t events_at_last_ = 0;
  std::optional<Duration> bound_;  ///< Set once the faults have ended.
  Instant ended_;
  bool is_rest_broken_ = false;
  Instant deadline_;
  std::uint64_t answers_ = 0;
  std::optional<Duration> recovery_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_LIVENESS_H_
