// `shrink DIR...`: replays a trace up to its failure, and searches for the smallest draft (draft.h) that violates the
// same rule. Every run is a child process, because it may end in a failed assertion.
#include <sys/mman.h>

#include <chrono>
#include <functional>

#include "sim/shrink/anonymize.h"
#include "sim/shrink/excerpt.h"
#include "sim/shrink/reductions.h"
#include "sim/shrink/resolver.h"
#include "sim/shrink/rules.h"
#include "sim/shrink/transcriber.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/failure_posix.h"
#include "sim/tools/replayer_posix.h"
#include "sim/tools/run_bounds_posix.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;
constexpr int unlimited_seconds = 1'000'000;

/// Where a replay has ended.
struct ReplayEnd {
  std::uint64_t turns = 0;
  RequestId call;
  bool is_exact = false;
};

bool is_assertion(const Failure& failure) { return failure.oracle == oracle_code(Oracle::no_failed_assertion); }

std::pair<Failure, ReplayEnd> replay_to_failure(const std::string& path, const Options& options) {
  // Shared memory outlives a child that crashes.
  void* const shared = ::mmap(nullptr, sizeof(ReplayEnd), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  ASSERT(shared != MAP_FAILED);
  ReplayEnd& end = *new (shared) ReplayEnd();
  const ChildEnd child = run_child(unlimited_seconds, [&](std::FILE* out) {
    RecordedClusterOracle cluster;
    const auto replayer = Replayer::open(path, options, nullptr);
    if (replayer == nullptr) return;
    replayer->check_with(cluster);
    for (auto found = replayer->next(); found != Replayer::Found::end; found = replayer->next()) {
      if (found != Replayer::Found::turn) continue;
      ++end.turns;
      replayer->step();
      if (const std::optional<Finding>& finding = replayer->finding()) {
        end.call = finding->call;
        return write_failure(Violation{finding->oracle, Instant(), finding->text}, out);
      }
    }
    end.is_exact = replayer->is_exact();
    std::fprintf(out,
                 "the replay ends in %s, not in a violation. Use the build that recorded the trace, and see "
                 "`replay` for details\n",
                 replayer->verdict().text.c_str());
  });
  std::pair result(failure_of(child), end);
  if (end.turns == 0 || (result.first.oracle.empty() && !end.is_exact)) {
    std::fputs(child.output.c_str(), stderr);
    result = {};
  }
  ::munmap(shared, sizeof(ReplayEnd));
  return result;
}

std::optional<Draft> transcribe(const std::string& path, const Options& options, const ReplayEnd& end, bool is_fatal) {
  const auto replayer = Replayer::open(path, options, nullptr);
  if (replayer == nullptr) return std::nullopt;
  recorder::Playback& playback = replayer->playback();
  Transcriber transcriber(end.call);
  bool was_stopped = true;
  for (std::uint64_t turns = 0; turns < end.turns;) {
    const Replayer::Found found = replayer->next();
    if (found == Replayer::Found::end) {
      std::fprintf(stderr, "%s has changed while it was read\n", path.c_str());
      return std::nullopt;
    }
    if (found == Replayer::Found::note) was_stopped = playback.text() == "stop";
    if (found == Replayer::Found::anchor)
      transcriber.on_anchor(*playback.replica(), playback.wall_now(), std::exchange(was_stopped, false));
    if (found != Replayer::Found::turn) continue;
    if (++turns == end.turns && is_fatal) {
      transcriber.on_fatal_turn(*playback.replica(), playback.turn().inputs, playback.wall_now());
    } else {
      const Effects effects = replayer->step();
      transcriber.on_turn(*playback.replica(), playback.turn().inputs, effects, playback.wall_now());
    }
  }
  return transcriber.finish(*playback.replica());
}

/// Writes each translated action before it is performed.
struct ActionEcho final : port::Task {
  void run() override {
    simulation->take_actions();
    std::fputs(action_line(simulation->next_action()).c_str(), out);
    std::fflush(out);
  }
  Simulation* simulation = nullptr;
  std::FILE* out = nullptr;
};

void run_draft(const Draft& draft, std::FILE* out, bool writes_actions = false) {
  ActionEcho echo;
  Simulation simulation(plan_of(draft), false, writes_actions ? &echo : nullptr);
  echo.simulation = &simulation;
  echo.out = out;
  Resolver resolver(draft, simulation);
  write_failure(simulation.run().violation, out);
  if (const mvcc::Store* store = resolver.store(); store != nullptr && !simulation.violation()) {
    std::fprintf(out, "as a scenario it passes too: its %zu actions make %s of %td recorded revisions\n",
                 draft.steps.size(), std::to_string(store->current_revision().value() - 1).c_str(),
                 std::ranges::count_if(draft.steps, &DraftStep::makes_revision));
  }
}

class DraftShrinker {
 public:
  DraftShrinker(Draft draft, Failure failure, const Options& options)
      : best_(std::move(draft)), failure_(std::move(failure)), options_(options) {}

  /// Returns the exit status.
  int run() {
    if (!reproduce()) {
      return give_up(is_late() ? "the failure did not come back in time; raise --seconds"
                               : "the failure does not come back when the calls run one after the other");
    }
    minimize();
    for (const bool keeps_shape : {false, true}) {
      const std::optional<ShrinkableRun> written = write_down(keeps_shape);
      if (!written) continue;
      const Failure failure =
          failure_of(run_child(run_seconds_, [&](std::FILE* out) { play(*written->plan(), written->actions, out); }));
      if (!is_same_rule(failure)) continue;
      if (!passes_elsewhere(options_, *written)) return give_up("the scenario does not pass with --with");
      return save_shrunk(options_, "a trace", *written, failure, runs_, seconds());
    }
    return give_up("the failure does not come back once keys, values and names are replaced");
  }

 private:
  using Reduction = void (*)(Draft&, std::size_t, std::size_t);
  /// Above this number of steps, it is worth trying lower limits.
  static constexpr std::size_t few_steps = 24;

  double seconds() const { return std::chrono::duration<double>(Clock::now() - began_).count(); }
  double seconds_left() const { return static_cast<double>(options_.seconds.value_or(shrink_seconds)) - seconds(); }
  bool is_late() const { return seconds_left() <= 0; }
  void tell(const std::string& text) const {
    std::fprintf(stderr, "%6.1fs %6zu runs: %s\n", seconds(), runs_, text.c_str());
  }
  static int give_up(const char* reason) {
    std::fprintf(stderr, "no scenario was written: %s\n", reason);
    return 1;
  }

  bool is_same_rule(const Failure& other) const {
    return other.oracle == failure_.oracle &&
           (is_assertion(other) ? other.message == failure_.message
                                : rule_of(other.message) == rule_of(failure_.message));
  }

  /// Keeps the first of `count` changes after which the draft still fails, and returns its number.
  std::optional<std::size_t> try_changes(std::size_t count, const std::function<void(std::size_t)>& change) {
    if (is_late()) return std::nullopt;
    bool fails = false;
    const auto body = [&](std::size_t i, std::FILE* out) {
      change(i);
      run_draft(best_, out);
    };
    const auto found = first_child(count, process_count(options_), run_seconds_, body, [&](const ChildEnd& end) {
      ++runs_;
      fails = is_same_rule(failure_of(end));
      return fails || is_late();
    });
    if (!found || !fails) return std::nullopt;
    change(*found);
    return found;
  }

  bool reproduce() {
    for (const Excerpt& excerpt : excerpts_of(best_)) {
      if (is_late()) break;
      tell("trying " + excerpt.text());
      const double began = seconds();
      run_seconds_ = static_cast<int>(seconds_left()) + 1;
      if (!try_changes(1, [&](std::size_t) { excerpt.cut(best_); })) continue;
      run_seconds_ = candidate_seconds_max + static_cast<int>(3 * (seconds() - began));
      return true;
    }
    return false;
  }

  /// Applies the reduction to ever smaller ranges of the items, as long as there are at most `parts_max` ranges.
  template <typename Item>
  void reduce(const std::vector<Item>& items, Reduction reduction, std::size_t parts_max = SIZE_MAX) {
    for (std::size_t size = items.size(); size > items.size() / parts_max; size = size == 1 ? 0 : (size + 1) / 2) {
      const std::size_t before = best_.steps.size();
      const bool is_whole = size >= items.size();
      // Counting from the end keeps the place when items are removed.
      for (std::size_t left = items.size(); left > 0;) {
        const auto kept = try_changes((left + size - 1) / size, [&](std::size_t i) {
          const std::size_t begin = items.size() - left + i * size;
          reduction(best_, begin, std::min(begin + size, items.size()));
        });
        if (kept && is_whole) return;
        left -= kept ? std::min(left, (*kept + 1) * size) : left;
      }
      if (best_.steps.size() < before) tell(std::to_string(best_.steps.size()) + " actions");
    }
  }

  void lower_limits() {
    for (const std::string_view limit : lowered_limits) {
      const auto line = [&](std::size_t i) {
        return "limit " + std::string(limit) + "=" + std::to_string(2 << (3 * i));
      };
      try_changes(3, [&](std::size_t i) { best_.settings.push_back(line(i)); });
    }
  }

  void simplify_last_steps(std::size_t count) {
    for (DraftStep& step : std::span(best_.steps).last(std::min(count, best_.steps.size()))) {
      for (bool has_changed = true; has_changed && !is_late();) {
        const std::vector<ActionKind> simpler = simpler_actions(step.action.kind);
        has_changed = try_changes(simpler.size(), [&](std::size_t i) { step.action.kind = simpler[i]; }).has_value();
      }
    }
  }

  void minimize() {
    tell("the failure is back, with " + std::to_string(best_.steps.size()) + " actions");
    reduce(best_.steps, remove_pauses, 2);
    reduce(best_.steps, remove_requests, 8);
    reduce(best_.steps, remove_steps, 16);
    if (best_.steps.size() > few_steps) lower_limits();
    // A simpler failing call needs fewer keys. Only a wait may follow it.
    simplify_last_steps(2);
    reduce(best_.steps, remove_steps);
    for (std::size_t before = SIZE_MAX; best_.steps.size() < before;) {
      before = best_.steps.size();
      simplify_last_steps(before);
      reduce(best_.steps, remove_steps);
    }
    // Twice, because a lower bound can go only after its upper bound.
    for (int i = 0; i < 2; ++i) reduce(best_.settings, remove_settings);
    reduce(best_.steps, remove_pauses);
    reduce(best_.steps, round_pauses);
    if (is_late()) tell("out of time; a higher --seconds may give a shorter scenario");
  }

  /// The anonymous scenario, as it is read from its text.
  std::optional<ShrinkableRun> write_down(bool keeps_shape) {
    const ChildEnd end = run_child(run_seconds_, [&](std::FILE* out) {
      anonymize(best_, keeps_shape);
      run_draft(best_, out, true);
    });
    std::string wrong;
    std::optional<std::vector<Action>> actions = read_actions(action_lines(end), wrong);
    if (!actions) {
      tell("the run cannot be written down: " + wrong);
      return std::nullopt;
    }
    // The failure may come while the run waits for its next action.
    if (const std::size_t next = actions->size() - best_.members; next < best_.steps.size())
      actions->push_back({best_.steps[next].action.at, Wait()});
    const Plan plan = plan_of(best_);
    return ShrinkableRun{settings(plan), *std::move(actions), plan.seed};
  }

  Draft best_;
  const Failure failure_;
  const Options& options_;
  const Clock::time_point began_ = Clock::now();
  int run_seconds_ = 0;
  std::size_t runs_ = 0;
};

int shrink_trace(const std::string& path, const Options& options) {
  std::fprintf(stderr, "replaying %s\n", path.c_str());
  const auto [failure, end] = replay_to_failure(path, options);
  if (end.turns == 0) return 2;
  const std::string verdict = end.is_exact ? "does not fail" : "fails by " + failure.name() + ": " + failure.message;
  std::fprintf(stderr, "it %s\n", verdict.c_str());
  std::optional<Draft> draft = transcribe(path, options, end, is_assertion(failure));
  if (!draft) return 2;
  std::fprintf(stderr, "it has %zu actions\n", draft->steps.size());
  if (!end.is_exact) return DraftShrinker(*std::move(draft), failure, options).run();
  if (options.traces.size() > 1) return 2;
  // This shows whether the conversion itself invents a failure.
  Excerpt{.is_cluster = draft->members > 1}.cut(*draft);
  const auto seconds = static_cast<int>(options.seconds.value_or(shrink_seconds));
  const ChildEnd child = run_child(seconds, [&](std::FILE* out) { run_draft(*draft, out); });
  const Failure other = failure_of(child);
  const std::string result =
      other.oracle.empty() ? child.output : "as a scenario it does not pass: " + other.message + "\n";
  std::fputs(result.c_str(), stderr);
  return 2;
}

}  // namespace

int shrink_traces(const Options& options) {
  int status = 2;
  for (const std::string& path : options.traces) {
    if (status != 0) status = std::min(status, shrink_trace(path, options));
  }
  return status;
}

}  // namespace metastore::sim
