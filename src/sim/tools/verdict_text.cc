#include "sim/tools/verdict_text.h"

#include <algorithm>

#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

/// "seed=5".
std::string label(const Options& options) {
  if (options.is_speed) return "speed";
  return options.seed ? "seed=" + std::to_string(*options.seed) : "plan=" + options.plan_path;
}

std::string reproduce_words(const Options& options) {
  std::string words = run_words(options);
  if (!options.is_twice) return words;
  const std::string seed = std::to_string(*options.seed);
  return "swarm --seeds " + seed + ".." + seed + words.substr(("--seed " + seed).size()) + " --twice";
}

std::string lines(const std::string& verdict, std::string_view why, const Options& options) {
  return verdict + "\n  " + std::string(why) + "\n  reproduce: ./dev sim " + reproduce_words(options) + "\n";
}

/// The name comes last, because scripts take all between `oracle=` and ` at=` for the code.
std::string fail_line(const Options& options, Oracle oracle, const std::string& at) {
  return "FAIL " + label(options) + " oracle=" + oracle_code(oracle) + " at=" + at + " name=" + oracle_name(oracle);
}

}  // namespace

std::string pass_text(const Options& options, const Report& report, std::int64_t wall_microseconds) {
  const std::int64_t speedup = report.simulated.microseconds() / std::max<std::int64_t>(1, wall_microseconds);
  return "PASS " + label(options) + " members=" + std::to_string(report.members) +
         " ops=" + std::to_string(report.operations) + " events=" + std::to_string(report.events) +
         " sim_seconds=" + milliseconds_as_seconds(report.simulated.milliseconds()) +
         " wall_seconds=" + milliseconds_as_seconds(wall_microseconds / 1000) + " speedup=" + std::to_string(speedup) +
         " hash=" + report.hash + "\n";
}

std::string fail_text(const Options& options, const Violation& violation) {
  return lines(fail_line(options, violation.oracle, seconds_text(violation.at)), violation.message, options);
}

std::string assertion_text(const Options& options, int signal) {
  return lines(fail_line(options, Oracle::no_failed_assertion, "?"),
               "the process ended by signal " + std::to_string(signal), options);
}

std::string undecided_text(const Options& options, std::string_view why) {
  return lines("UNDECIDED " + label(options), why, options);
}

std::string milliseconds_as_seconds(std::int64_t milliseconds) {
  std::string fraction = std::to_string(milliseconds % 1000);
  fraction.insert(0, 3 - fraction.size(), '0');
  return std::to_string(milliseconds / 1000) + "." + fraction;
}

}  // namespace metastore::sim
