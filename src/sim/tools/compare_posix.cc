// `compare`: executes the same run twice, in two processes that may use different builds, and finds the first event
// after which their hashes differ. It reads the output of `run --hashes`.
#include <unistd.h>

#include <array>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "sim/tools/commands_posix.h"
#include "sim/tools/named_run_posix.h"
#include "sim/tools/result_line.h"
#include "sim/tools/results_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

struct Closer {
  void operator()(std::FILE* pipe) const { ::pclose(pipe); }
};
using Pipe = std::unique_ptr<std::FILE, Closer>;

std::string this_binary() {
  std::array<char, 4096> path;
  const ssize_t size = ::readlink("/proc/self/exe", path.data(), path.size());
  return size > 0 ? std::string(path.data(), static_cast<std::size_t>(size)) : "metastore-sim";
}

/// Reads one line without its line break. Returns false at the end.
bool read_line(const Pipe& pipe, std::string& line) {
  line.clear();
  for (int letter = std::fgetc(pipe.get()); letter != EOF; letter = std::fgetc(pipe.get())) {
    if (letter == '\n') return true;
    line += static_cast<char>(letter);
  }
  return !line.empty();
}

Pipe begin(const std::string& command) {
  Pipe pipe(::popen(command.c_str(), "r"));
  return pipe;
}

void print_event(const char* name, const std::string& command, const std::string& event) {
  std::printf("%s: %s --trace-event %s\n", name, command.c_str(), event.c_str());
  const Pipe pipe = begin(command + " --trace-event " + event);
  std::string line;
  while (pipe != nullptr && read_line(pipe, line)) std::printf("  %s\n", line.c_str());
}

}  // namespace

int print_hashes(const Options& options) {
  const auto run = named_run(options);
  if (!run) return 2;
  Simulation simulation(run->plan, options.trace_event > 0);
  begin(simulation, *run);
  if (options.trace_event > 0) {
    while (simulation.step() && simulation.events() < options.trace_event) simulation.take_trace();
    std::fputs(simulation.take_trace().c_str(), stdout);
    return 0;
  }
  while (simulation.step()) {
    std::printf("%llu %s\n", static_cast<unsigned long long>(simulation.events()), simulation.hash().c_str());
  }
  std::printf("%llu %s %s\n", static_cast<unsigned long long>(simulation.events()), simulation.hash().c_str(),
              simulation.violation() ? "FAIL" : "PASS");
  return 0;
}

int compare_runs(const Options& options) {
  const std::string run = run_words(options);
  // Another file is a run of its own, so the options of the first run do not apply to it.
  Options other_options;
  other_options.plan_path = options.other_plan_path;
  const std::string other_run = options.other_plan_path.empty() ? run : run_words(other_options);
  const std::string other = options.other_binary.empty() ? this_binary() : options.other_binary;
  const std::string first_command = shell_word(this_binary()) + " run --hashes " + run;
  const std::string second_command = shell_word(other) + " run --hashes " + other_run;
  const Pipe first = begin(first_command);
  const Pipe second = begin(second_command);
  if (first == nullptr || second == nullptr) return 2;
  std::string one, two, before;
  while (true) {
    const bool has_one = read_line(first, one);
    const bool has_two = read_line(second, two);
    if (!has_one && !has_two) break;
    if (has_one && has_two && one == two) {
      before = one;
      continue;
    }
    const std::string event = has_one ? one.substr(0, one.find(' ')) : two.substr(0, two.find(' '));
    ResultLine line("DIVERGED");
    line.detail("event", event, " at event " + event);
    print_result(
        line.detail("last_equal", before, ", equal up to " + (before.empty() ? "none" : before)).render(options));
    print_event("one", first_command, event);
    print_event("other", second_command, event);
    return 1;
  }
  if (before.empty()) return 2;
  print_result(ResultLine("EQUAL").detail("last_equal", before, " " + before).render(options));
  return 0;
}

}  // namespace metastore::sim
