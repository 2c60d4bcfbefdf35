// metastore-sim: runs the simulator's commands of cli/table.cc. Each command has a file of its own.
#include <cstdio>
#include <string_view>
#include <vector>

#include "cli/command_line.h"
#include "core/base/version.h"
#include "recorder/format.h"
#include "server/process/exit_posix.h"
#include "sim/plan/profiles.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/options.h"
#include "sim/tools/results_posix.h"

namespace metastore::sim {
namespace {

constexpr std::pair<std::string_view, int (*)(const Options&)> simulator_commands[] = {
    {"run", run_command},      {"swarm", run_swarm},     {"shrink", shrink_run},  {"report", report_run},
    {"compare", compare_runs}, {"replay", replay_trace}, {"merge", merge_traces}, {"explain", explain_traces},
    {"fork", fork_trace},      {"crowd", run_crowds}};

int leave(const cli::Exit& exit) {
  std::fputs(exit.to_stdout.c_str(), stdout);
  std::fputs(exit.to_stderr.c_str(), stderr);
  return finish_output(exit.status);
}

int run_program(const std::vector<std::string_view>& words) {
  server::obey_signals_as_process_1();
  // Failed seeds must be reported at once, even if stdout is a pipe or a file.
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  cli::Program program{cli::Home::simulator};
  program.version = {{"metastore Version", std::string(metastore_version)},
                     {"Build", std::string(recorder::build_id())}};
  for (const Profile& profile : list_profiles()) program.profiles.push_back(profile.name);
  auto arguments = cli::read_command_line(program, words);
  if (!arguments) return leave(arguments.error());
  const Options options = options_of(arguments.value());
  if (arguments.value().mistake) return leave(*arguments.value().mistake);
  if (options.writes_json && !separate_results())
    return leave({2, {}, "metastore-sim: cannot write to standard output\n"});
  for (const auto& [name, run] : simulator_commands) {
    if (name == arguments.value().command->name) return finish_output(run(options));
  }
  UNREACHABLE();
}

}  // namespace
}  // namespace metastore::sim

int main(int argc, char** argv) { return metastore::sim::run_program({argv + 1, argv + argc}); }
