// `shrink`: records a failing run in a child process and removes what is not needed for the failure.
#include <unistd.h>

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
#include "sim/tools/result_line.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/shrink.h"
#include "sim/tools/text_file_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;
/// A smaller run that takes longer than this does not count as failing in the same way.
constexpr int candidate_seconds_max = 20;
constexpr int first_seconds_max = 300;
constexpr std::uint64_t seconds_max = 300;

/// How a run failed.
struct Failure {
  std::string oracle;  ///< Its code; "" if the run did not fail.
  std::string message;
  Instant at = Instant::never();  ///< never() if unknown.

  /// A run that does not end has no oracle, and its code is its name.
  std::string name() const {
    const OracleRow* const row = std::ranges::find(oracle_table, std::string_view(oracle), &OracleRow::code);
    return row == std::end(oracle_table) ? oracle : std::string(row->name);
  }
};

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

std::string after(const std::string& text, std::string_view mark) {
  const std::size_t begin = text.rfind(mark);
  if (begin == std::string::npos) return "";
  const std::size_t end = text.find('\n', begin + mark.size());
  return text.substr(begin + mark.size(), end - begin - mark.size());
}

Failure failure_of(const ChildEnd& end) {
  if (end.is_late) return {"late", "it does not end"};
  if (end.is_killed) return {oracle_code(Oracle::no_failed_assertion), after(end.output, "assertion failed: ")};
  const auto at = parse_duration(after(end.output, "\nAT "));
  return {after(end.output, "\nORACLE "), after(end.output, "\nMESSAGE "), at ? Instant() + *at : Instant::never()};
}

void write_failure(const Report& report, std::FILE* out) {
  if (!report.violation) return;
  std::fprintf(out, "\nORACLE %s\nMESSAGE %s\nAT %s\n", oracle_code(report.violation->oracle).c_str(),
               report.violation->message.c_str(), duration_text(report.violation->at - Instant()).c_str());
}

void play(const Plan& plan, const std::vector<Action>& actions, std::FILE* out) {
  Simulation simulation(plan);
  for (const Action& action : actions) {
    if (!simulation.can_perform(action.kind)) return;
  }
  simulation.play(actions);
  simulation.conclude();
  write_failure(simulation.run(), out);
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
      if (passes_elsewhere(runs[begin])) {
        failure_ = std::move(failure);
        return begin;
      }
      ++begin;
    }
    return std::nullopt;
  }
  bool is_late() const { return Clock::now() - began_ > std::chrono::seconds(options_.seconds.value_or(seconds_max)); }
  void tell(const ShrinkableRun& run) {
    std::fprintf(stderr, "%6.1fs %6zu runs: %zu events, %zu faults, %zu settings\n", seconds(), runs_, run.events(),
                 run.faults(), run.settings.size());
  }
  double seconds() const { return std::chrono::duration<double>(Clock::now() - began_).count(); }
  std::size_t runs() const { return runs_; }
  const Failure& failure() const { return failure_; }
  /// Whether the run passes with the other binary, if one was given.
  bool passes_elsewhere(const ShrinkableRun& run) const {
    if (options_.other_binary.empty()) return true;
    const std::string path = options_.output_path + ".candidate";
    if (!write_text_file(path, scenario_text("", *run.plan(), run.actions))) return false;
    const ChildEnd end = run_child(candidate_seconds_max, [&](std::FILE* out) {
      ::dup2(::fileno(out), STDOUT_FILENO);
      ::execl(options_.other_binary.c_str(), options_.other_binary.c_str(), "run", "--plan", path.c_str(), nullptr);
    });
    std::remove(path.c_str());
    return end.output.find("\nPASS plan=") != std::string::npos;
  }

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
      write_failure(simulation.run(), out);
    });
    // Ignores an incomplete last line and every line that is not an action. The writer did not write them.
    std::string actions;
    for (std::size_t begin = 0; begin < end.output.size();) {
      const std::size_t line_end = std::min(end.output.find('\n', begin), end.output.size());
      const std::string line = end.output.substr(begin, line_end - begin);
      begin = line_end + 1;
      if (!line.empty() && line[0] >= '0' && line[0] <= '9') actions += line + "\n";
    }
    const auto written = read_written_run(scenario_text("", run.plan, actions), wrong);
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
  const std::string about =
      "Minimized from " + origin + ", which failed by " + runner.failure().name() + ":\n" + runner.failure().message;
  const std::string& path = options.output_path;
  if (!write_text_file(path, scenario_text(about, *small.plan(), small.actions))) return 1;
  const auto tenths = static_cast<std::uint64_t>(runner.seconds() * 10);
  ResultLine line("SHRUNK");
  line.word("to", path).word("oracle", runner.failure().oracle).count("events", small.events());
  line.count("faults", small.faults()).count("settings", small.settings.size()).count("runs", runner.runs());
  line.digits("seconds", std::to_string(tenths / 10) + "." + std::to_string(tenths % 10));
  print_result(line.word("name", runner.failure().name()).render(options));
  return 0;
}

}  // namespace metastore::sim
