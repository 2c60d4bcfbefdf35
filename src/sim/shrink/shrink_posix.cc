// `shrink`: makes a draft (draft.h) of a failing seed, scenario or set of traces, minimizes it, and writes a scenario.
#include "sim/shrink/anonymize.h"
#include "sim/shrink/excerpt.h"
#include "sim/shrink/overlap.h"
#include "sim/shrink/traces_posix.h"
#include "sim/tools/action_writer_posix.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/result_line.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/text_file_posix.h"

namespace metastore::sim {
namespace {

std::optional<std::pair<Draft, Failure>> draft_of_seed(const Options& options) {
  constexpr int seconds_max = 300;
  Plan plan = drawn_plan(options);
  const ChildEnd end = run_child(seconds_max, [&plan](std::FILE* out) {
    ActionWriter writer(out);
    Simulation simulation(plan, false, &writer);
    writer.set(simulation);
    Failure::write(simulation.run().violation, out);
  });
  const auto actions = actions_in(end);
  plan.is_scripted = true;
  return actions ? std::optional(std::pair(Draft::of(plan, *actions), Failure::of(end))) : std::nullopt;
}

std::optional<std::pair<Draft, Failure>> draft_of_scenario(const Options& options) {
  std::string wrong;
  const auto text = read_text_file(options.plan_path);
  const auto written = text ? read_written_run(*text, wrong) : std::nullopt;
  if (text && !written) std::fprintf(stderr, "%s: %s\n", options.plan_path.c_str(), wrong.c_str());
  if (!written) return std::nullopt;
  Draft draft = Draft::of(written->plan, written->actions);
  const Failure failure = Failure::of(ChildTrials(options).run(draft));
  return std::pair(std::move(draft), failure);
}

/// Cuts a trace down to an excerpt that fails. A bug may show sooner in a scenario, where all members are checked at
/// all times. So another failure will do if no excerpt of that length has the recorded one.
bool find_excerpt(Draft& draft, ChildTrials& trials) {
  std::optional<std::pair<Excerpt, Failure>> found;
  for (const Excerpt& excerpt : excerpts_of(draft)) {
    if (trials.is_late() ||
        (found && (found->second.is_like(trials.wanted) || found->first.requests < excerpt.requests)))
      break;
    trials.tell("trying " + excerpt.text());
    const ChildEnd end = trials.run(draft, [&](Draft& copy) { excerpt.cut(copy); });
    const Failure failure = Failure::of(end);
    if (failure.is_like(trials.wanted) || (!found && !end.is_late && !failure.oracle.empty()))
      found = {excerpt, failure};
  }
  if (!found) return false;
  if (!found->second.is_like(trials.wanted))
    trials.tell("as a scenario it fails in another way, by " + found->second.name() + ": " + found->second.message);
  found->first.cut(draft);
  trials.wanted = found->second;
  return true;
}

/// Searches the delays under which an excerpt fails with its overlap. Each round has twice the attempts of the last.
bool find_race(Draft& draft, ChildTrials& trials) {
  trials.tell("it does not fail when the calls run one after the other; searching for a race");
  trials.restart();
  for (std::uint64_t first = 0, attempts = 6; !trials.is_late(); first += std::exchange(attempts, attempts * 2)) {
    for (const Excerpt& excerpt : overlapping_excerpts_of(draft)) {
      if (trials.is_late()) break;
      trials.tell("trying " + excerpt.text() + ", under " + std::to_string(attempts) + " sets of delays");
      Draft cut = draft;
      excerpt.cut(cut);
      const auto with_delays = [first](std::size_t i, Draft& copy) { draw_delays(copy, first + i); };
      const std::optional<std::size_t> found = trials.first_failing(cut, attempts, with_delays);
      if (!found) continue;
      with_delays(*found, cut);
      draft = std::move(cut);
      trials.restart();
      return true;
    }
  }
  return false;
}

/// Learns the revisions of a run. Actions after the violation did not cause it.
bool find_beginning(Draft& draft, ChildTrials& trials) {
  Draft beginning = draft;
  std::erase_if(beginning.steps, [&](const DraftStep& step) { return step.action.at > trials.wanted.at; });
  std::optional<Draft> resolved = trials.resolved(beginning);
  if (!resolved) resolved = trials.resolved(draft);
  if (resolved) draft = *resolved;
  return resolved.has_value();
}

int give_up(const Options& options, const Failure& failure, const char* reason) {
  std::fprintf(stderr, "it is a bug (%s), but no scenario was written: %s\n", failure.name().c_str(), reason);
  if (options.traces.empty()) return 1;
  std::fputs(
      "The trace itself still reproduces the bug, with the build that recorded it:\n"
      "  `metastore-sim replay` names the event, and prints a command that stops a debugger there\n"
      "  `metastore-sim explain` shows what happened to the call, the key or the watcher\n"
      "  `metastore trace redact` makes a copy without values and addresses\n",
      stderr);
  return 1;
}

int save_scenario(const Options& options, const Draft& draft, const ChildTrials& trials) {
  const Failure& failure = trials.wanted;
  if (!trials.passes_elsewhere(draft)) return give_up(options, failure, "the scenario does not pass with --with");
  const std::string about = "Minimized from " + (options.traces.empty() ? name_of(options) : "a trace") +
                            ", which failed by " + failure.name() + ":\n" + failure.message;
  if (!write_text_file(options.output_path, scenario_text(about, *draft.plan(), draft.actions()))) return 1;
  const auto tenths = static_cast<std::uint64_t>(trials.seconds() * 10);
  ResultLine line("SHRUNK");
  line.word("to", options.output_path).word("oracle", failure.oracle).count("events", draft.events());
  line.count("faults", draft.faults())
      .count("settings", settings(*draft.plan()).size() - (draft.seed != story_plan().seed))
      .count("runs", trials.runs());
  line.digits("seconds", std::to_string(tenths / 10) + "." + std::to_string(tenths % 10));
  print_result(line.word("name", failure.name()).render(options));
  return 0;
}

}  // namespace

int shrink_run(const Options& options) {
  const bool is_trace = !options.traces.empty();
  auto found = is_trace                    ? draft_of_traces(options)
               : options.plan_path.empty() ? draft_of_seed(options)
                                           : draft_of_scenario(options);
  if (!found) return 2;
  auto& [draft, failure] = *found;
  ChildTrials trials(options);
  if (failure.oracle.empty()) {
    std::fputs("it does not fail\n", stderr);
    if (!is_trace) return 2;
    // This shows whether the conversion itself invents a failure.
    const ChildEnd end = trials.run(draft, [](Draft& copy) { Excerpt{.is_cluster = true}.cut(copy); });
    const Failure other = Failure::of(end);
    std::fputs((other.oracle.empty() ? end.output : "as a scenario it does not pass: " + other.message + "\n").c_str(),
               stderr);
    return 2;
  }
  std::fprintf(stderr, "%s fails by %s: %s\n", is_trace ? "it" : name_of(options).c_str(), failure.name().c_str(),
               failure.message.c_str());
  trials.wanted = failure;
  trials.on_smaller(draft);
  if (is_trace && !find_excerpt(draft, trials) && !find_race(draft, trials))
    return give_up(options, failure, "the failure did not come back, with or without overlap");
  if (!is_trace && !find_beginning(draft, trials)) {
    return give_up(options, failure,
                   trials.is_late() ? "the failure did not come back in time; raise --seconds"
                                    : "the run no longer fails once it is written down");
  }
  draft = shrink(std::move(draft), trials);
  if (trials.is_late()) trials.tell("out of time; a higher --seconds may give a shorter scenario");
  for (const bool keeps_shape : {false, true}) {
    Draft last = draft;
    if (is_trace) anonymize(last, keeps_shape);
    // Other keys and values can change the delays of a race.
    const auto with_seed = [](std::size_t i, Draft& copy) { copy.seed += i; };
    if (is_trace && last.has_races()) {
      trials.restart();
      with_seed(trials.first_failing(last, 256, with_seed).value_or(0), last);
    }
    // The second run is that of the text.
    std::optional<Draft> written = trials.resolved(last);
    if (written && trials.resolved(Draft::of(*written->plan(), written->actions())))
      return save_scenario(options, *written, trials);
  }
  return give_up(options, failure, "the failure does not come back once keys, values and names are replaced");
}

}  // namespace metastore::sim
