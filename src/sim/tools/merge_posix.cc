// `merge`: replays several traces in the order of their wall clocks, and writes the page that shows them.
#include "sim/recordings/turn_text.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/report_page.h"
#include "sim/tools/side_by_side_posix.h"
#include "sim/tools/text_file_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

/// One member on the page.
struct MergedTrace {
  /// Adds what the replayer has found to the current moment.
  void show(Timeline& timeline) const {
    using enum Replayer::Found;
    recorder::Playback& playback = replayer->playback();
    const std::string& text = playback.text();
    if (found == turn) show_turn(timeline);
    if (found == turn || found == anchor) {
      const ReplicaStatus status = playback.replica()->status();
      return timeline.set_state(number, state_of(status, timeline.number_of(status.leader)));
    }
    if (found == skipped) return;
    const bool is_failure = found == note && text != "stop" && text != "signal";
    timeline.add(lane("member"),
                 is_failure      ? MarkKind::violation
                 : found == note ? MarkKind::note
                                 : MarkKind::fault,
                 found == cut ? "is killed, or its trace has a gap" : text);
    if (found != note || (text != "signal" && text != "corrupt")) timeline.set_state(number, {.role = "is down"});
  }

  void show_turn(Timeline& timeline) const {
    const recorder::Turn& turn = replayer->playback().turn();
    std::size_t requests = 0;
    for (const Input& input : turn.inputs) {
      timeline.on_input(number, input);
      const auto link = [&](MemberId peer, const std::string& what) {
        const std::uint64_t other = timeline.number_of(peer);
        timeline.add("network", MarkKind::network,
                     std::to_string(number) + what + (other > 0 ? std::to_string(other) : raft::describe(peer)));
      };
      if (const auto* connected = get_if<PeerConnected>(&input.event)) link(connected->peer, " reaches ");
      if (const auto* lost = get_if<PeerLost>(&input.event)) link(lost->peer, " no longer hears ");
      if (const auto* gone = get_if<PeerUnreachable>(&input.event)) link(gone->peer, " is refused by ");
      if (holds_alternative<ClientRequest>(input.event) && ++requests == 1)
        timeline.add(lane("client"), MarkKind::ask, input_text(input, *replayer->playback().replica()));
    }
    if (requests > 1) timeline.add(lane("client"), MarkKind::ask, std::to_string(requests - 1) + " more requests");
    // It would end this process too.
    if (!turn.is_finished) return;
    const bool was_exact = replayer->is_exact();
    const Effects effects = replayer->step();
    if (was_exact && !replayer->is_exact()) timeline.add(lane("member"), MarkKind::violation, "the replay differs");
    timeline.on_effects(number, effects);
    for (const LogLine& line : effects.log_lines) timeline.add(lane("member"), MarkKind::note, line_text(line));
    if (!effects.replies.empty())
      timeline.add(lane("client"), MarkKind::answer, "replies: " + std::to_string(effects.replies.size()));
  }

  std::string lane(const std::string& kind) const { return kind + " " + std::to_string(number); }

  std::uint64_t number = 0;
  Replayer* replayer = nullptr;
  Replayer::Found found = Replayer::Found::skipped;
};

}  // namespace

int merge_traces(const Options& options) {
  std::optional<SideBySide> all = SideBySide::open(options, stdout);
  if (!all) return 2;
  std::vector<MergedTrace> traces;
  for (const SideBySide::Track& track : all->tracks()) traces.push_back({track.number, track.replayer.get()});
  Timeline timeline(traces.front().replayer->playback().replica()->config().heartbeat_interval / 2);
  for (const MergedTrace& trace : traces) timeline.on_boot(trace.number, trace.replayer->playback().head().member);
  const SideBySide::Track* track = all->next();
  const std::int64_t began = track->replayer->wall_now().unix_nanoseconds;
  for (Instant now; track != nullptr && now < options.until; track = all->next()) {
    now = std::max(now, Instant::from_nanoseconds(track->replayer->wall_now().unix_nanoseconds - began));
    MergedTrace{track->number, track->replayer.get(), track->found}.show(timeline);
    timeline.end_moment(now, track->replayer->playback().events());
  }
  std::string title;
  std::string verdicts;
  bool is_exact = true;
  for (const MergedTrace& trace : traces) {
    title += (title.empty() ? "" : ", ") + trace.lane("member") + " is " + trace.replayer->playback().head().name;
    verdicts += trace.replayer->verdict() + " " + trace.replayer->place() + " clock=+" +
                seconds_text(Instant() + trace.replayer->shift()) + "\n";
    is_exact = is_exact && trace.replayer->is_exact();
  }
  const std::string path = options.output_path.empty() ? "report.html" : options.output_path;
  if (!write_text_file(path, report_page(timeline, title, is_exact ? "BIT-EXACT" : "FAIL: " + verdicts, verdicts)))
    return 2;
  std::printf("%sREPORT to=%s moments=%zu\n", verdicts.c_str(), path.c_str(), timeline.moments().size());
  return is_exact ? 0 : 1;
}

}  // namespace metastore::sim
