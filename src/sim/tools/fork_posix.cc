// `fork`: replays a trace up to a moment, and lets the simulator go on from there.
#include <chrono>

#include "explain/turn_text.h"
#include "sim/plan/origin.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/named_run_posix.h"
#include "sim/tools/replayer_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

std::optional<ForkOrigin> replay_to_origin(Replayer& replayer, const StopAt& stop) {
  recorder::Playback& playback = replayer.playback();
  for (Replayer::Found found = replayer.next(); found != Replayer::Found::end; found = replayer.next()) {
    if (found == Replayer::Found::anchor && replayer.has_skipped(stop)) break;
    if (found != Replayer::Found::turn) continue;
    // Only a fixed build completes the turn in which the member failed.
    const bool is_named =
        stop.event >= playback.first_event() && stop.event - playback.first_event() < playback.turn().inputs.size();
    if (!playback.turn().is_finished && !is_named) continue;
    replayer.step();
    if (replayer.finding()) break;
    Replica& replica = *playback.replica();
    const bool is_reached = replayer.event() >= stop.event || replayer.is_past_time(stop);
    if (!is_reached || replica.members().find(replica.config().member) == nullptr) continue;
    if (auto owed = replica.change_host()) {
      return ForkOrigin{std::move(playback.replica()), *std::move(owed), playback.now(), members_of(replica),
                        replica.config().is_redacted};
    }
  }
  return std::nullopt;
}

std::optional<std::vector<Action>> read_faults(const std::string& path) {
  std::optional<std::string> text = path.empty() ? "" : read_text_file(path);
  if (!text) return std::nullopt;
  std::string wrong;
  auto actions = read_actions(*text, wrong);
  if (!actions) print_error(path + ": " + wrong);
  return actions;
}

int run_fork(const Options& options) {
  const auto began = std::chrono::steady_clock::now();
  const auto stop = StopAt::parse(options.stop_at);
  const auto faults = read_faults(options.faults_path);
  RecordedClusterOracle cluster;
  auto replayer = stop && faults ? Replayer::open(options.traces[0], {}, stdout) : nullptr;
  if (replayer == nullptr) return 2;
  replayer->check_with(cluster);
  std::optional<ForkOrigin> origin = replay_to_origin(*replayer, *stop);
  if (replayer->finding()) {
    print_result(replayer->with_name(replayer->placed_verdict()).render(options));
    return 1;
  }
  if (!origin && replayer->differs())
    return print_error("this build leaves the trace before --at; fork at event " + std::to_string(replayer->event()));
  if (!origin) return print_error("the trace has no complete turn at or after --at " + options.stop_at);
  replayer->say_checked();
  replayer->say("forked at " + replayer->place() +
                " revision=" + std::to_string(origin->replica->status().revision.value()));
  replayer.reset();
  const WrittenRun run{origin->plan(*options.seed, !options.is_calm && options.faults_path.empty()), *faults};
  Simulation simulation(run.plan, options.is_trace_wanted);
  for (const Action& action : run.actions) {
    const bool is_repair = holds_alternative<Boot>(action.kind) || holds_alternative<Mend>(action.kind);
    if ((is_repair || is_fault(action)) && !holds_alternative<SwapDisk>(action.kind) &&
        simulation.can_perform(action.kind))
      continue;
    return print_error(options.faults_path + ": '" + action_text(action.kind) +
                       "' is no fault that these members can have");
  }
  if (!options.output_path.empty()) return write_report(options, run);
  begin(simulation, run);
  const auto print_trace = [&] { std::fputs(explain::visible_lines(simulation.take_trace()).c_str(), stdout); };
  while (simulation.step()) print_trace();
  print_trace();
  const Report report = simulation.report();
  const auto wall = std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() - began);
  print_result(report.violation ? explain::visible_lines(fail_text(options, *report.violation))
                                : pass_text(options, report, wall.count()));
  return report.violation ? 1 : 0;
}

}  // namespace

int fork_trace(const Options& options) { return run_bounded(options, run_fork); }

}  // namespace metastore::sim
