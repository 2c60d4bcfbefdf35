#include "sim/shrink/traces_posix.h"

#include <sys/mman.h>

#include "sim/shrink/transcriber.h"
#include "sim/tools/side_by_side_posix.h"

namespace metastore::sim {
namespace {

/// Where a replay has ended.
struct ReplayEnd {
  std::uint64_t turns = 0;  ///< Of all traces.
  std::uint64_t track = 0;
  RequestId call = {};
};

void replay_to_failure(const Options& options, ReplayEnd& end, std::FILE* out) {
  std::optional<SideBySide> traces = SideBySide::open(options, nullptr);
  if (!traces) return;
  traces->check();
  std::optional<ReplayEnd> difference;
  while (const SideBySide::Track* track = traces->next()) {
    if (track->found != Replayer::Found::turn) continue;
    end = {end.turns + 1, track->number};
    track->replayer->step();
    if (const std::optional<Finding>& finding = track->replayer->finding()) {
      end.call = finding->call;
      return Failure::write(Violation{finding->oracle, Instant(), finding->text, finding->rule}, out);
    }
    const recorder::Playback& playback = track->replayer->playback();
    if (!difference && playback.is_skipping() && playback.head().build == recorder::build_id()) difference = end;
  }
  if (difference) {
    end = *difference;
    return Failure::write(Violation{Oracle::replays_exactly, Instant(), "this build differs from its own trace"}, out);
  }
  for (const SideBySide::Track& track : traces->tracks()) {
    if (track.replayer->is_exact()) continue;
    end = {};
    std::fprintf(out, "the replay of %s ends in %s, not in a violation. %sSee `replay` for details\n",
                 options.traces[track.number - 1].c_str(), track.replayer->verdict().text.c_str(),
                 track.replayer->differs() ? "Use the build that recorded it. " : "");
  }
}

std::optional<Draft> transcribe(SideBySide& traces, const ReplayEnd& end, bool is_fatal) {
  // The failing member comes first. Other clusters and second traces of a member are left out.
  std::vector<MemberId> members;
  std::map<std::uint64_t, bool> was_stopped;
  const auto config = [&](std::uint64_t track) {
    return traces.tracks()[track - 1].replayer->playback().replica()->config();
  };
  for (std::uint64_t i = 0; i < traces.tracks().size(); ++i) {
    const std::uint64_t track = (end.track - 1 + i) % traces.tracks().size() + 1;
    if (config(track).cluster != config(end.track).cluster || std::ranges::contains(members, config(track).member))
      continue;
    members.push_back(config(track).member);
    was_stopped[track] = true;
  }
  Transcriber transcriber(members, end.call);
  for (std::uint64_t turns = 0; const SideBySide::Track* track = traces.next();) {
    using Found = Replayer::Found;
    Replayer& replayer = *track->replayer;
    recorder::Playback& playback = replayer.playback();
    turns += track->found == Found::turn;
    const bool is_aborted = turns == end.turns && is_fatal;
    const Effects effects = track->found == Found::turn && !is_aborted ? replayer.step() : Effects();
    if (!was_stopped.contains(track->number)) continue;
    Replica& replica = *playback.replica();
    if (track->found == Found::note) was_stopped[track->number] = playback.text() == "stop";
    if (track->found == Found::anchor)
      transcriber.on_anchor(replica, replayer.wall_now(), std::exchange(was_stopped[track->number], false));
    if (is_aborted) transcriber.on_fatal_turn(replica, playback.turn().inputs, replayer.wall_now());
    if (track->found == Found::turn && !is_aborted)
      transcriber.on_turn(replica, playback.turn().inputs, effects, replayer.wall_now());
    if (turns == end.turns) return transcriber.finish(replica);
  }
  std::fputs("a trace has changed while it was read\n", stderr);
  return std::nullopt;
}

}  // namespace

std::optional<std::pair<Draft, Failure>> draft_of_traces(Options options) {
  std::erase_if(options.traces, [](const std::string& path) {
    std::fprintf(stderr, "replaying %s\n", path.c_str());
    return !SideBySide::open({.traces = {path}}, nullptr);
  });
  if (options.traces.empty()) return std::nullopt;
  // Shared memory outlives a child that crashes.
  void* const shared = ::mmap(nullptr, sizeof(ReplayEnd), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  ASSERT(shared != MAP_FAILED);
  ReplayEnd& reached = *new (shared) ReplayEnd();
  constexpr int unlimited_seconds = 1'000'000;
  const ChildEnd child =
      run_child(unlimited_seconds, [&](std::FILE* out) { replay_to_failure(options, reached, out); });
  const ReplayEnd end = reached;
  ::munmap(shared, sizeof(ReplayEnd));
  if (end.turns == 0) std::fputs(child.output.c_str(), stderr);
  std::optional<SideBySide> traces = end.turns > 0 ? SideBySide::open(options, nullptr) : std::nullopt;
  std::optional<Draft> draft = traces ? transcribe(*traces, end, child.is_killed) : std::nullopt;
  if (!draft) return std::nullopt;
  return std::pair(*std::move(draft), Failure::of(child));
}

}  // namespace metastore::sim
