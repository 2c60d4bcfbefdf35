// `replay`: runs one trace again and checks it, up to its end, a difference, an assertion or --until.
#include <unistd.h>

#include <csignal>

#include "recorder/block_writer.h"
#include "recorder/state_json.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/replayer_posix.h"

namespace metastore::sim {
namespace {

/// For the signal handlers and the debugger.
Replayer* replaying = nullptr;
const Options* replay_options = nullptr;

}  // namespace

extern "C" [[gnu::used]] void dump_state() {
  const Replica* const replica = replaying->playback().replica().get();
  if (replica != nullptr) std::fputs(recorder::state_json(*replica).c_str(), stdout);
}

namespace {

void on_replayed_assertion(int) {
  // The assertion failed in this thread, between two complete statements, so the data in memory is consistent.
  const recorder::Turn& turn = replaying->playback().turn();
  const bool is_same = !turn.is_finished && recorder::state_digest(*replaying->playback().replica()) == turn.digest;
  if (replay_options->is_dump_wanted) dump_state();
  replaying->say(turn.is_finished   ? "the member did not fail here"
                 : is_same          ? "the member failed in the same turn, with the same state"
                 : turn.digest == 0 ? "the member failed in the same turn"
                                    : "the member failed in the same turn, with another state");
  replaying->say_result(replaying->with_place(ResultLine("ASSERTION")));
  ::_exit(replay_options->stop_at == "assert" ? 0 : 1);
}

/// A debugger does not pass this signal on.
void on_break_without_debugger(int) {
  std::fputs("--break needs a debugger: gdb -ex run --args metastore-sim replay DIR --break N\n", stderr);
  ::_exit(2);
}

}  // namespace

int replay_trace(const Options& options) {
  if (options.follows) return follow_member(options);
  const auto stop = StopAt::parse(options.stop_at);
  if (!stop) return 2;
  RecordedClusterOracle cluster;
  using enum recorder::PlaybackMode::Values;
  const bool needs_values = options.is_dump_wanted || options.break_event > 0;
  const auto replayer = Replayer::open(options.traces[0], options, options.is_dump_wanted ? stderr : stdout,
                                       {.values = needs_values ? loaded : on_disk_if_live, .may_be_live = true});
  if (replayer == nullptr) return 2;
  replayer->check_with(cluster);
  replaying = replayer.get();
  replay_options = &options;
  std::signal(SIGTRAP, on_break_without_debugger);
  bool is_reached = false;
  while (!is_reached) {
    const Replayer::Found found = replayer->next();
    if (found == Replayer::Found::end || (found == Replayer::Found::anchor && replayer->has_skipped(*stop))) break;
    if (found == Replayer::Found::anchor) std::signal(SIGABRT, on_replayed_assertion);
    if (found != Replayer::Found::turn) continue;
    if (!replayer->is_past_time(*stop)) replayer->step(stop->event);
    is_reached = replayer->is_past_time(*stop) || replayer->event() >= stop->event;
  }
  if (options.is_dump_wanted) dump_state();
  const bool is_missed = !is_reached && !options.stop_at.empty();
  if (is_missed) replayer->say("the replay ends before --until " + options.stop_at);
  replayer->say_checked();
  replayer->say_result(replayer->with_name(replayer->placed_verdict()));
  return !replayer->has_begun() ? 2 : replayer->is_exact() && !is_missed ? 0 : 1;
}

}  // namespace metastore::sim
