// Runs drafts in child processes, because a run may end in a failed assertion, and says how they fail.
#ifndef METASTORE_SIM_SHRINK_TRIALS_POSIX_H_
#define METASTORE_SIM_SHRINK_TRIALS_POSIX_H_

#include <chrono>

#include "sim/oracles/violation.h"
#include "sim/shrink/shrinker.h"
#include "sim/tools/children_posix.h"
#include "sim/tools/options.h"

namespace metastore::sim {

struct Failure {
  std::string oracle;  ///< Its code; "" if the run did not fail.
  std::string rule;    ///< See Violation::rule. Each assertion is a rule of its own.
  std::string message;
  Instant at = Instant::never();  ///< never() if unknown.

  /// A child calls the first, and its parent the second.
  static void write(const std::optional<Violation>& violation, std::FILE* out);
  static Failure of(const ChildEnd& end);
  bool is_like(const Failure& other) const { return oracle == other.oracle && rule == other.rule; }
  /// A run that does not end has no oracle, and its code is its name.
  std::string name() const;
};

/// The actions in a child's output. Prints an error and returns none if they cannot be read.
std::optional<std::vector<Action>> actions_in(const ChildEnd& end);

class ChildTrials final : public Trials {
 public:
  explicit ChildTrials(const Options& options) : options_(options) {}

  /// Runs the draft once, with all the time that is left. Later runs may take a few times as long.
  ChildEnd run(Draft& draft, const std::function<void(Draft&)>& change = {});
  /// Runs it once, and returns its translated actions with this run's revisions. None unless it fails in the same way.
  std::optional<Draft> resolved(Draft draft);
  std::optional<std::size_t> first_failing(Draft& draft, std::size_t count, const Change& change) override;
  bool is_late() const override { return seconds() >= late_at_; }
  /// Grants the whole time again.
  void restart() { late_at_ = seconds() + seconds_max_; }
  void on_smaller(const Draft& draft) override;

  /// Whether it passes with the simulator of --with, if one was given. Requires: it is resolved.
  bool passes_elsewhere(const Draft& draft) const;
  void tell(const std::string& text) const;
  double seconds() const { return std::chrono::duration<double>(std::chrono::steady_clock::now() - began_).count(); }
  std::size_t runs() const { return runs_; }

  Failure wanted;  ///< resolved() updates its message.

 private:
  const Options& options_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  const int seconds_max_ = static_cast<int>(options_.seconds.value_or(300));
  double late_at_ = seconds_max_;
  int run_seconds_max_ = 20;
  std::size_t runs_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_TRIALS_POSIX_H_
