#include "sim/tools/verdict_text.h"

#include <algorithm>

#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

std::string reproduce_words(const Options& options) {
  std::string words = run_words(options);
  if (!options.is_twice) return words;
  const std::string seed = std::to_string(*options.seed);
  return "swarm --seeds " + seed + ".." + seed + words.substr(("--seed " + seed).size()) + " --twice";
}

std::string with_reason(ResultLine line, std::string_view why, const Options& options) {
  const std::string words = reproduce_words(options);
  line.detail("message", why, "\n  " + std::string(why));
  return line.detail("reproduce", "metastore-sim " + words, "\n  reproduce: ./dev sim " + words).render(options);
}

/// The name comes last, because scripts take all between `oracle=` and ` at=` for the code.
ResultLine fail_line(const Options& options, Oracle oracle, const std::string& at) {
  return run_line("FAIL", options).word("oracle", oracle_code(oracle)).word("at", at).word("name", oracle_name(oracle));
}

}  // namespace

ResultLine run_line(std::string_view result, const Options& options) {
  ResultLine line(result);
  if (options.is_speed) return line.detail("run", "speed", " speed");
  return options.seed ? line.count("seed", *options.seed) : line.word("plan", options.plan_path);
}

std::string pass_text(const Options& options, const Report& report, std::int64_t wall_microseconds) {
  ResultLine line = run_line("PASS", options);
  line.count("members", report.members).count("ops", report.operations).count("events", report.events);
  line.digits("sim_seconds", milliseconds_as_seconds(report.simulated.milliseconds()));
  line.digits("wall_seconds", milliseconds_as_seconds(wall_microseconds / 1000));
  line.count("speedup", report.simulated.microseconds() / std::max<std::int64_t>(1, wall_microseconds));
  return line.word("hash", report.hash).render(options);
}

std::string stopped_text(const Options& options, Instant at) {
  return run_line("STOPPED", options).word("at", seconds_text(at)).render(options);
}

std::string fail_text(const Options& options, const Violation& violation) {
  return with_reason(fail_line(options, violation.oracle, seconds_text(violation.at)), violation.message, options);
}

std::string assertion_text(const Options& options, int signal) {
  return with_reason(fail_line(options, Oracle::no_failed_assertion, "?"),
                     "the process ended by signal " + std::to_string(signal), options);
}

std::string undecided_text(const Options& options, std::string_view why) {
  return with_reason(run_line("UNDECIDED", options), why, options);
}

std::string milliseconds_as_seconds(std::int64_t milliseconds) {
  std::string fraction = std::to_string(milliseconds % 1000);
  fraction.insert(0, 3 - fraction.size(), '0');
  return std::to_string(milliseconds / 1000) + "." + fraction;
}

}  // namespace metastore::sim
