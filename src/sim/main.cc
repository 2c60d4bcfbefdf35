// metastore-sim: the command line of the simulator. One table lists each command's name, help and function. Each
// command has a file of its own.
#include <algorithm>
#include <cstdio>
#include <string_view>
#include <vector>

#include "sim/tools/commands_posix.h"
#include "sim/tools/options.h"

namespace {

using metastore::sim::Options;

// Each file holds one raw string. ./dev prints it without its first and last line.
constexpr std::string_view general_help =
#include "sim/tools/help/sim.txt"
    ;
constexpr std::string_view run_help =
#include "sim/tools/help/run.txt"
    ;
constexpr std::string_view swarm_help =
#include "sim/tools/help/swarm.txt"
    ;
constexpr std::string_view shrink_help =
#include "sim/tools/help/shrink.txt"
    ;
constexpr std::string_view report_help =
#include "sim/tools/help/report.txt"
    ;
constexpr std::string_view compare_help =
#include "sim/tools/help/compare.txt"
    ;
constexpr std::string_view replay_help =
#include "sim/tools/help/replay.txt"
    ;
constexpr std::string_view merge_help =
#include "sim/tools/help/merge.txt"
    ;
constexpr std::string_view explain_help =
#include "sim/tools/help/explain.txt"
    ;
constexpr std::string_view fork_help =
#include "sim/tools/help/fork.txt"
    ;

struct Command {
  std::string_view name;
  std::string_view help;
  bool is_of_one_run;
  int (*run)(const Options&);
};

constexpr Command commands[] = {
    {"run", run_help, true, metastore::sim::run_command},
    {"swarm", swarm_help, false, metastore::sim::run_swarm},
    {"shrink", shrink_help, true, metastore::sim::shrink_run},
    {"report", report_help, true, metastore::sim::report_run},
    {"compare", compare_help, true, metastore::sim::compare_runs},
    {"replay", replay_help, true, metastore::sim::replay_trace},
    {"merge", merge_help, true, metastore::sim::merge_traces},
    {"explain", explain_help, true, metastore::sim::explain_traces},
    {"fork", fork_help, true, metastore::sim::fork_trace},
};

/// Prints the text without its first line break. Returns the exit status.
int print(std::string_view help, std::FILE* out) {
  std::fputs(help.data() + 1, out);
  return out == stdout ? 0 : 2;
}

}  // namespace

int main(int argc, char** argv) {
  // Failed seeds must be reported at once, even if stdout is a pipe or a file.
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  std::vector<std::string_view> words(argv + 1, argv + argc);
  const auto command = std::find_if(std::begin(commands), std::end(commands), [&words](const Command& one) {
    return !words.empty() && words.front() == one.name;
  });
  const bool is_known = command != std::end(commands);
  const std::string_view help = is_known ? command->help : general_help;
  const auto is_help = [](std::string_view word) { return word == "--help" || word == "-h"; };
  if (std::any_of(words.begin(), words.end(), is_help)) return print(help, stdout);
  if (!is_known) return print(help, stderr);
  words.erase(words.begin());
  const auto options = metastore::sim::parse_options(words, help);
  if (!options || command->is_of_one_run != metastore::sim::has_one_run(*options)) return print(help, stderr);
  return command->run(*options);
}
