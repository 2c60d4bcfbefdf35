#include "sim/tools/failure_posix.h"

#include <unistd.h>

#include <algorithm>

#include "sim/plan/words.h"
#include "sim/tools/result_line.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/text_file_posix.h"

namespace metastore::sim {
namespace {

std::string after(const std::string& text, std::string_view mark) {
  const std::size_t begin = text.rfind(mark);
  if (begin == std::string::npos) return "";
  const std::size_t end = text.find('\n', begin + mark.size());
  return text.substr(begin + mark.size(), end - begin - mark.size());
}

}  // namespace

std::string Failure::name() const {
  const OracleRow* const row = std::ranges::find(oracle_table, std::string_view(oracle), &OracleRow::code);
  return row == std::end(oracle_table) ? oracle : std::string(row->name);
}

Failure failure_of(const ChildEnd& end) {
  if (end.is_late) return {"late", "it does not end"};
  if (end.is_killed) return {oracle_code(Oracle::no_failed_assertion), after(end.output, "assertion failed: ")};
  const auto at = parse_duration(after(end.output, "\nAT "));
  return {after(end.output, "\nORACLE "), after(end.output, "\nMESSAGE "), at ? Instant() + *at : Instant::never()};
}

void write_failure(const std::optional<Violation>& violation, std::FILE* out) {
  if (!violation) return;
  std::fprintf(out, "\nORACLE %s\nMESSAGE %s\nAT %s\n", oracle_code(violation->oracle).c_str(),
               violation->message.c_str(), duration_text(violation->at - Instant()).c_str());
}

void play(const Plan& plan, const std::vector<Action>& actions, std::FILE* out) {
  Simulation simulation(plan);
  for (const Action& action : actions) {
    if (!simulation.can_perform(action.kind)) return;
  }
  simulation.play(actions);
  simulation.conclude();
  write_failure(simulation.run().violation, out);
}

std::string action_lines(const ChildEnd& end) {
  std::string actions;
  for (std::size_t begin = 0; begin < end.output.size();) {
    const std::size_t line_end = std::min(end.output.find('\n', begin), end.output.size());
    const std::string line = end.output.substr(begin, line_end - begin);
    begin = line_end + 1;
    if (!line.empty() && line[0] >= '0' && line[0] <= '9') actions += line + "\n";
  }
  return actions;
}

bool passes_elsewhere(const Options& options, const ShrinkableRun& run) {
  if (options.other_binary.empty()) return true;
  const std::string path = options.output_path + ".candidate";
  if (!write_text_file(path, scenario_text("", *run.plan(), run.actions))) return false;
  const ChildEnd end = run_child(candidate_seconds_max, [&](std::FILE* out) {
    ::dup2(::fileno(out), STDOUT_FILENO);
    ::execl(options.other_binary.c_str(), options.other_binary.c_str(), "run", "--plan", path.c_str(), nullptr);
  });
  std::remove(path.c_str());
  return end.output.find("\nPASS plan=") != std::string::npos;
}

int save_shrunk(const Options& options, const std::string& origin, const ShrinkableRun& run, const Failure& failure,
                std::size_t runs, double seconds) {
  const std::string about =
      "Minimized from " + origin + ", which failed by " + failure.name() + ":\n" + failure.message;
  const std::string& path = options.output_path;
  if (!write_text_file(path, scenario_text(about, *run.plan(), run.actions))) return 1;
  const auto tenths = static_cast<std::uint64_t>(seconds * 10);
  ResultLine line("SHRUNK");
  line.word("to", path).word("oracle", failure.oracle).count("events", run.events());
  line.count("faults", run.faults()).count("settings", run.settings.size()).count("runs", runs);
  line.digits("seconds", std::to_string(tenths / 10) + "." + std::to_string(tenths % 10));
  print_result(line.word("name", failure.name()).render(options));
  return 0;
}

}  // namespace metastore::sim
