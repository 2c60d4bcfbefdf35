// Scenarios are runs that are written down, not drawn, in the grammar of all scripts of this repository. `cluster`
// creates the members and configures disks and networks. An action (action.h) happens at once. `schedule` lists actions
// with their times. `converge` ends all faults and checks the whole history. The output of a command is its transcript,
// and the file states what it must be. A drawn run can be written down as a scenario, which then repeats exactly the
// same run.
#ifndef METASTORE_SIM_RUN_SCENARIO_H_
#define METASTORE_SIM_RUN_SCENARIO_H_

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sim/plan/action.h"
#include "sim/plan/plan.h"
#include "sim/run/simulation.h"

namespace metastore::sim {

struct Command {
  std::vector<std::string> words;  ///< The first is its verb.
  std::string input;               ///< In lines.
  std::string transcript;          ///< The expected transcript, in lines.
  int line = 0;
};

/// Parses a file. If it is not a scenario, returns none and sets `wrong` to the place and the reason.
std::optional<std::vector<Command>> read_scenario(std::string_view text, std::string& wrong);

/// The lines of a plan that differ from story_plan().
std::vector<std::string> settings(const Plan& plan);

/// The file of a run with this plan and these actions, expected to pass. `about` becomes a comment; it may have several
/// lines.
std::string scenario_text(std::string_view about, const Plan& plan, const std::vector<Action>& actions);
/// The same for actions that are already text, one a line.
std::string scenario_text(std::string_view about, const Plan& plan, std::string_view actions);
/// The line of an action in a scenario.
std::string action_line(const Action& action);

/// The settings and actions of a file that has only the commands that scenario_text() writes.
struct WrittenRun {
  Plan plan;
  std::vector<Action> actions;
};
std::optional<WrittenRun> read_written_run(std::string_view text, std::string& wrong);
/// Reads lines of the form "TIME ACTION". If another line is found, returns none and copies it to `wrong`.
std::optional<std::vector<Action>> read_actions(std::string_view input, std::string& wrong);

/// The plan from which scenarios start: no drawn requests or faults, and everything takes about a millisecond.
Plan story_plan();

/// Runs one scenario, command by command.
class Story {
 public:
  /// If `noise` is not 0, it replaces the file's seed.
  explicit Story(bool is_trace_wanted = false, std::uint64_t noise = 0)
      : is_trace_wanted_(is_trace_wanted), noise_(noise) {}

  /// Executes one command and returns its transcript, in lines.
  std::string execute(const std::vector<std::string>& words, std::string_view input);
  /// Null until `cluster` was executed.
  Simulation* simulation() { return simulation_.get(); }
  const Plan& plan() const { return plan_; }
  bool has_converged() const { return has_converged_; }
  std::string take_trace() { return simulation_ == nullptr ? "" : simulation_->take_trace(); }
  /// Stops the run at this time.
  void stop_at(Instant until) { until_ = until; }

 private:
  std::string begin(const std::vector<std::string>& words, std::string_view input);
  std::string schedule(std::string_view input);
  std::string advance(const std::vector<std::string>& words);
  std::string await_response();
  std::string name(const std::vector<std::string>& words);
  std::string status() const;
  /// As the leader knows them.
  std::string members() const;
  /// Each line of `input` names a row of the counts that must not be zero.
  std::string converge(std::string_view input);
  std::string act(const std::vector<std::string>& words);
  /// Resolves a word that stands for a member: a number, a name that was assigned, "leader" (of the latest term), or
  /// "follower" and "other" (the first and second member that runs and does not lead). Returns "" if there is no such
  /// member.
  std::string number_of(const std::string& word) const;
  /// Replaces names in the words by numbers. Returns false if a name stands for no member.
  bool resolve(std::vector<std::string>& words) const;
  std::string answer_of(std::uint64_t client) const;
  /// Returns false if the run is over or stopped.
  bool step();

  const bool is_trace_wanted_;
  const std::uint64_t noise_;
  Plan plan_;
  std::unique_ptr<Simulation> simulation_;
  std::map<std::string, std::string> names_;  ///< The names of members, with their numbers.
  Instant until_ = Instant::never();
  bool has_converged_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_RUN_SCENARIO_H_
