// `shrink`: records a failing run in a child process and removes what is not needed for the failure.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <utility>

#include "sim/plan/words.h"
#include "sim/run/scenario.h"
#include "sim/tools/action_writer_posix.h"
#include "sim/tools/children_posix.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/failure_posix.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/shrink.h"
#include "sim/tools/text_file_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;
constexpr int first_seconds_max = 300;

/// Two runs fail in the same way if the same oracle reports them. Assertions and liveness/quorum-serves cover many
/// different bugs, so their messages must be equal as well. For liveness/quorum-serves only the part that names the
/// missing step counts, without the phase and without the note on recoverability.
bool is_same_way(const Failure& a, const Failure& b) {
  const auto words = [](const Failure& failure) -> std::string {
    if (failure.oracle == oracle_code(Oracle::no_failed_assertion)) return failure.message;
    if (failure.oracle != oracle_code(Oracle::quorum_serves)) return "";
    const std::size_t owed = failure.message.find(", but ");
    const std::size_t begin = owed == std::string::npos ? 0 : owed;
    return failure.message.substr(begin, failure.message.find(" (", begin) - begin);
  };
  return a.oracle == b.oracle && words(a) == words(b);
}

/// Executes the smaller runs and prints how small they have become.
class ChildRunner {
 public:
  ChildRunner(Failure failure, const Options& options)
      : failure_(std::move(failure)), options_(options), began_(Clock::now()) {}

  std::optional<std::size_t> first_failing(const std::vector<ShrinkableRun>& runs) {
    for (std::size_t begin = 0; begin < runs.size();) {
      Failure failure;
      const auto failing = first_child(
          runs.size() - begin, process_count(options_), candidate_seconds_max,
          [&](std::size_t i, std::FILE* out) {
            const ShrinkableRun& run = runs[begin + i];
            if (const auto plan = run.plan()) play(*plan, run.actions, out);
          },
          [&](const ChildEnd& end) {
            failure = failure_of(end);
            return is_same_way(failure, failure_);
          });
      runs_ += failing ? *failing + 1 : runs.size() - begin;
      if (!failing) return std::nullopt;
      begin += *failing;
      if (passes_elsewhere(options_, runs[begin])) {
        failure_ = std::move(failure);
        return begin;
      }
      ++begin;
    }
    return std::nullopt;
  }
  bool is_late() const {
    return Clock::now() - began_ > std::chrono::seconds(options_.seconds.value_or(shrink_seconds));
  }
  void tell(const ShrinkableRun& run) {
    std::fprintf(stderr, "%6.1fs %6zu runs: %zu events, %zu faults, %zu settings\n", seconds(), runs_, run.events(),
                 run.faults(), run.settings.size());
  }
  double seconds() const { return std::chrono::duration<double>(Clock::now() - began_).count(); }
  std::size_t runs() const { return runs_; }
  const Failure& failure() const { return failure_; }

 private:
  Failure failure_;
  const Options& options_;
  Clock::time_point began_;
  std::size_t runs_ = 0;
};

/// Returns the recorded run and its failure. If it does not fail or cannot be read, prints the reason and returns none.
std::optional<std::pair<WrittenRun, Failure>> find_failure(const Options& options) {
  WrittenRun run;
  ChildEnd end;
  std::string wrong;
  if (options.plan_path.empty()) {
    run.plan = drawn_plan(options);
    end = run_child(first_seconds_max, [&run](std::FILE* out) {
      ActionWriter writer(out);
      Simulation simulation(run.plan, false, &writer);
      writer.set(simulation);
      write_failure(simulation.run().violation, out);
    });
    const auto written = read_written_run(scenario_text("", run.plan, action_lines(end)), wrong);
    if (!written) {
      std::fprintf(stderr, "the run cannot be written down: %s\n", wrong.c_str());
      return std::nullopt;
    }
    run = *written;
  } else {
    const auto text = read_text_file(options.plan_path);
    if (!text) return std::nullopt;
    const auto written = read_written_run(*text, wrong);
    if (!written) {
      std::fprintf(stderr, "%s: %s\n", options.plan_path.c_str(), wrong.c_str());
      return std::nullopt;
    }
    run = *written;
    end = run_child(first_seconds_max, [&run](std::FILE* out) { play(run.plan, run.actions, out); });
  }
  const Failure failure = failure_of(end);
  if (failure.oracle.empty()) {
    std::fprintf(stderr, "it does not fail\n");
    return std::nullopt;
  }
  return std::pair(std::move(run), failure);
}

}  // namespace

int shrink_run(const Options& options) {
  if (!options.traces.empty()) return shrink_traces(options);
  auto found = find_failure(options);
  if (!found) return 2;
  auto& [run, failure] = *found;
  const std::string origin = name_of(options);
  std::fprintf(stderr, "%s fails by %s: %s\n", origin.c_str(), failure.name().c_str(), failure.message.c_str());
  ShrinkableRun whole{.settings = settings(run.plan), .actions = std::move(run.actions), .seed = run.plan.seed};
  std::erase_if(whole.settings, [](const std::string& line) { return line.starts_with("seed="); });
  ChildRunner runner(failure, options);
  runner.tell(whole);
  // Actions after the violation did not cause it.
  ShrinkableRun beginning = whole;
  std::erase_if(beginning.actions, [&](const Action& action) { return action.at > failure.at; });
  if (runner.first_failing({beginning})) {
    whole = std::move(beginning);
  } else if (!runner.first_failing({whole})) {
    std::fprintf(stderr, "the run no longer fails once it is written down\n");
    return 1;
  }
  const ShrinkableRun small = RunShrinker(whole, runner).shrink();
  return save_shrunk(options, origin, small, runner.failure(), runner.runs(), runner.seconds());
}

}  // namespace metastore::sim
