// `report`: repeats a seed or a scenario and writes the page that shows it. `run --until-event` prints the text of the
// page's panels at a moment.
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <string>

#include "sim/page/report_page.h"
#include "sim/run/simulation.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/named_run_posix.h"
#include "sim/tools/result_line.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/run_painter.h"
#include "sim/tools/text_file_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

/// A page that must be written even if an assertion ends the process.
struct Unwritten {
  Diagram& diagram;
  const Simulation& simulation;
  std::string title;
  std::string plan;
  const Options& options;

  bool write(const std::string& verdict) const {
    if (!write_text_file(options.output_path, report_page(diagram, title, verdict, plan))) return false;
    ResultLine line("REPORT");
    line.word("to", options.output_path).count("moments", diagram.moments().size());
    line.count("happenings", diagram.happenings().size()).count("arrows", diagram.arrows().size());
    print_result(line.detail("verdict", verdict, " " + verdict).render(options));
    return true;
  }
};
Unwritten* unwritten = nullptr;

void on_abort(int) {
  // The assertion failed in this thread, between two complete statements, so the data in memory is consistent.
  const std::string verdict = "FAIL assertion at " + seconds_text(unwritten->simulation.now());
  unwritten->diagram.on_violation(verdict);
  unwritten->diagram.end_moment(unwritten->simulation.now(), unwritten->simulation.events());
  unwritten->write(verdict);
  std::fflush(nullptr);
  ::_exit(1);
}

class ActionsToDiagram final : public port::Task {
 public:
  explicit ActionsToDiagram(Diagram& diagram) : diagram_(diagram) {}
  void set(Simulation& simulation) { simulation_ = &simulation; }
  void run() override {
    for (const Action& action : simulation_->take_actions()) diagram_.on_action(action.kind);
  }

 private:
  Diagram& diagram_;
  Simulation* simulation_ = nullptr;
};

}  // namespace

int report_run(const Options& options) {
  if (!options.traces.empty()) return merge_traces(options);
  const auto run = named_run(options);
  return run ? write_report(options, *run) : 2;
}

int write_report(const Options& options, const WrittenRun& run) {
  Diagram diagram;
  RunPainter painter(diagram);
  ActionsToDiagram actions(diagram);
  Simulation simulation(run.plan, false, &actions, &diagram);
  actions.set(simulation);
  begin(simulation, run);
  Unwritten page{diagram, simulation, name_of(options), describe(run.plan), options};
  unwritten = &page;
  std::signal(SIGABRT, on_abort);
  while (simulation.step() && simulation.now() < options.until) painter.after_step(simulation);
  painter.after_step(simulation);
  std::signal(SIGABRT, SIG_DFL);
  const auto& violation = simulation.violation();
  const std::string verdict = violation              ? "FAIL " + oracle_text(violation->oracle) + " at " +
                                                           seconds_text(violation->at) + ": " + violation->message
                              : simulation.is_over() ? "PASS"
                                                     : "stopped at " + seconds_text(simulation.now());
  return page.write(verdict) ? 0 : 2;
}

int print_panels(const Options& options) {
  const auto run = named_run(options);
  if (!run) return 2;
  Simulation simulation(run->plan);
  begin(simulation, *run);
  for (std::size_t i = 0; i < options.until_events.size(); ++i) {
    while (simulation.events() < options.until_events[i] && simulation.step()) {
    }
    std::printf("event %llu at %s\n", static_cast<unsigned long long>(simulation.events()),
                seconds_text(simulation.now()).c_str());
    for (std::uint64_t member = 1; member <= simulation.machines().size(); ++member) {
      std::printf("%s\n", describe(member, state_of(simulation, member)).c_str());
    }
  }
  return 0;
}

}  // namespace metastore::sim
