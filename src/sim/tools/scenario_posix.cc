// `run --plan FILE`: executes a scenario and compares the output with its transcript. `run --seed N --print-plan`:
// prints a drawn run as a scenario, each action before it is executed.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>

#include "sim/run/scenario.h"
#include "sim/tools/action_writer_posix.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/text_file_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;

void print_indented(std::string_view lines, std::string_view indent) {
  while (!lines.empty()) {
    const std::size_t end = std::min(lines.find('\n'), lines.size());
    std::printf("%s%s\n", std::string(indent).c_str(), std::string(lines.substr(0, end)).c_str());
    lines.remove_prefix(std::min(end + 1, lines.size()));
  }
}

}  // namespace

int run_scenario(const Options& options) {
  const auto text = read_text_file(options.plan_path);
  if (!text) return 2;
  std::string wrong;
  const auto commands = read_scenario(*text, wrong);
  if (!commands) {
    std::fprintf(stderr, "%s: %s\n", options.plan_path.c_str(), wrong.c_str());
    return 2;
  }
  Story story(options.is_trace_wanted);
  story.stop_at(options.until);
  const auto began = Clock::now();
  bool is_as_told = true;
  for (const Command& command : *commands) {
    std::printf("%s:%d %s\n", options.plan_path.c_str(), command.line, command.words.front().c_str());
    const std::string transcript = story.execute(command.words, command.input);
    std::fputs(story.take_trace().c_str(), stdout);
    print_indented(transcript, "  ");
    if (command.transcript != "?\n" && clean_text(transcript) != command.transcript) {
      is_as_told = false;
      print_indented(command.transcript, "  expected: ");
    }
    if (story.simulation() == nullptr || story.simulation()->violation()) break;
  }
  if (story.simulation() == nullptr) return 2;
  const Report report = story.simulation()->report();
  if (options.until != Instant::never() && !story.simulation()->is_over()) {
    print_result(stopped_text(options, story.simulation()->now()));
    return 0;
  }
  if (report.violation) {
    print_result(fail_text(options, *report.violation));
    return 1;
  }
  const auto wall = std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count();
  ResultLine line = run_line(is_as_told && story.has_converged() ? "PASS" : "FAIL", options);
  line.count("members", report.members).count("ops", report.operations).count("events", report.events);
  line.digits("sim_seconds", milliseconds_as_seconds(report.simulated.milliseconds()));
  print_result(line.count("wall_ms", wall).word("hash", report.hash).render(options));
  if (!story.has_converged()) std::printf("  a scenario ends with `converge`\n");
  return is_as_told && story.has_converged() ? 0 : 1;
}

int print_plan(const Options& options) {
  const Plan plan = drawn_plan(options);
  const std::string about = "The run of " + name_of(options) + ", written down.";
  const std::string frame = scenario_text(about, plan, "");
  const std::size_t actions_begin = frame.find("schedule\n") + std::string_view("schedule\n").size();
  std::fputs(frame.substr(0, actions_begin).c_str(), stdout);
  std::fflush(stdout);
  ActionWriter printer(stdout);
  Simulation simulation(plan, false, &printer);
  printer.set(simulation);
  const Report report = simulation.run();
  std::fputs(frame.substr(actions_begin).c_str(), stdout);
  return report.violation ? 1 : 0;
}

}  // namespace metastore::sim
