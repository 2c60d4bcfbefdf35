// The outcome of one run. Oracles report their violations here, and the first violation ends the run.
#ifndef METASTORE_SIM_ORACLES_VERDICT_H_
#define METASTORE_SIM_ORACLES_VERDICT_H_

#include <array>
#include <optional>
#include <utility>

#include "sim/oracles/excuse.h"
#include "sim/oracles/violation.h"
#include "sim/world/counts.h"

namespace metastore::sim {

class Verdict {
 public:
  /// `is_fork`: the run continues a recording.
  explicit Verdict(bool is_fork) : is_fork_(is_fork) {}

  void fail(Violation violation) {
    if (!violation_ && !(is_fork_ && needs_all_calls(violation.oracle))) violation_ = std::move(violation);
  }
  void take(std::optional<Violation> violation) {
    if (violation) fail(std::move(*violation));
  }
  /// For a delay or a needless disturbance, which is often the symptom of a worse bug: a lost event is also late. The
  /// run goes on, and the first such violation counts if no other oracle fails.
  void defer(std::optional<Violation> violation) {
    if (!deferred_) deferred_ = std::move(violation);
  }
  /// Call it at the end of the run.
  void take_deferred() { take(std::exchange(deferred_, std::nullopt)); }
  /// Counts a use, and returns true. So it is the last term of a condition.
  bool excuses(Excuse excuse, std::uint64_t uses = 1) {
    excused_[static_cast<std::size_t>(excuse)] += uses;
    return true;
  }
  void count_excuses(Counts& counts) const {
    for (std::size_t i = 0; i < excused_.size(); ++i)
      counts.add("excuse: " + std::string(excuse_texts[i]), excused_[i]);
  }

  const std::optional<Violation>& violation() const { return violation_; }
  const std::optional<Violation>& deferred() const { return deferred_; }

 private:
  /// A forked member has calls from its recording, which these oracles have not seen.
  static bool needs_all_calls(Oracle oracle) {
    return oracle == Oracle::one_reply || oracle == Oracle::within_limits || oracle == Oracle::ends_without_leader ||
           oracle == Oracle::whole_responses;
  }

  const bool is_fork_;
  std::optional<Violation> violation_;
  std::optional<Violation> deferred_;
  std::array<std::uint64_t, std::size(excuse_texts)> excused_ = {};
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_VERDICT_H_
