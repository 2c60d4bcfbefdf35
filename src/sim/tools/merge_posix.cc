// `merge`: replays several traces in the order of their wall clocks, and writes the page that shows them.
#include <map>

#include "sim/tools/commands_posix.h"
#include "sim/tools/replayer_posix.h"
#include "sim/tools/report_page.h"
#include "sim/tools/text_file_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

/// Finds how far the members' wall clocks must be moved so that no entry is acknowledged before it was sent, and no
/// acknowledgement arrives before it was sent.
class ClockShifts {
 public:
  void on_turn(std::size_t trace, const recorder::Playback& playback, const Effects& effects) {
    const std::int64_t now = playback.wall_now().unix_nanoseconds;
    for (const Envelope& sent : effects.messages) see(sent, &Trip::sent, trace, now);
    for (const Input& input : playback.turn().inputs) {
      if (const auto* arrived = get_if<Envelope>(&input.event)) see(*arrived, &Trip::arrived, trace, now);
    }
  }

  /// In nanoseconds. Source: Bellman and Ford, for a system of differences.
  std::vector<std::int64_t> of(std::size_t traces) const {
    std::vector<std::int64_t> shifts(traces);
    for (std::size_t round = 0; round < traces; ++round) {
      for (const auto& [message, trip] : trips_) {
        if (trip.sent.times != 1 || trip.arrived.times != 1) continue;
        std::int64_t& shift = shifts[trip.arrived.trace];
        shift = std::max(shift, trip.sent.at + shifts[trip.sent.trace] + 1 - trip.arrived.at);
      }
    }
    return shifts;
  }

 private:
  struct Sighting {
    std::size_t trace = 0;
    std::int64_t at = 0;
    std::uint64_t times = 0;
  };
  struct Trip {
    Sighting sent;
    Sighting arrived;
  };

  void see(const Envelope& envelope, Sighting Trip::* end, std::size_t trace, std::int64_t now) {
    const auto* append = get_if<raft::AppendRequest>(&envelope.message);
    const auto* reply = get_if<raft::AppendReply>(&envelope.message);
    if (reply != nullptr ? !reply->accepted : append == nullptr || append->entries.empty()) return;
    const auto entry = reply != nullptr ? std::pair(reply->term, reply->match_index)
                                        : std::pair(append->term, append->entries.back().index);
    Sighting& sighting = trips_[{envelope.from, envelope.to, entry}].*end;
    sighting = {trace, now, sighting.times + 1};
  }

  std::map<std::tuple<MemberId, MemberId, std::pair<Term, LogIndex>>, Trip> trips_;
};

/// One member on the page.
struct MergedTrace {
  std::int64_t now() const { return replayer->playback().wall_now().unix_nanoseconds + shift; }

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
        timeline.add(lane("client"), MarkKind::ask, input_text(input));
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
  std::int64_t shift = 0;
  std::unique_ptr<Replayer> replayer;
  Replayer::Found found = Replayer::Found::skipped;
};

/// Each is at its first anchor. Empty after an error.
std::vector<MergedTrace> open_merged(const Options& options) {
  const std::size_t count = options.traces.size();
  ClockShifts clocks;
  for (std::size_t i = 0; i < count && count > 1; ++i) {
    const auto replayer = Replayer::open(options.traces[i], options, nullptr);
    if (replayer == nullptr) return {};
    for (auto found = replayer->next(); found != Replayer::Found::end; found = replayer->next()) {
      if (found == Replayer::Found::turn && replayer->playback().turn().is_finished)
        clocks.on_turn(i, replayer->playback(), replayer->step());
    }
  }
  std::vector<MergedTrace> traces;
  for (const std::int64_t shift : clocks.of(count)) {
    const std::string& path = options.traces[traces.size()];
    MergedTrace trace{traces.size() + 1, shift, Replayer::open(path, options, stdout)};
    if (trace.replayer == nullptr) return {};
    while (!trace.replayer->has_begun() && trace.found != Replayer::Found::end) trace.found = trace.replayer->next();
    if (!trace.replayer->has_begun()) {
      std::fprintf(stderr, "%s has no usable anchor\n", path.c_str());
      return {};
    }
    traces.push_back(std::move(trace));
  }
  return traces;
}

}  // namespace

int merge_traces(const Options& options) {
  std::vector<MergedTrace> traces = open_merged(options);
  if (traces.empty()) return 2;
  Timeline timeline(traces.front().replayer->playback().replica()->config().heartbeat_interval / 2);
  for (const MergedTrace& trace : traces) timeline.on_boot(trace.number, trace.replayer->playback().head().member);
  const auto earliest = [&traces] {
    return std::ranges::min_element(traces, {}, [](const MergedTrace& trace) {
      return std::pair(trace.found == Replayer::Found::end, trace.now());
    });
  };
  const std::int64_t began = earliest()->now();
  Instant now;
  for (auto trace = earliest(); trace->found != Replayer::Found::end && now < options.until; trace = earliest()) {
    now = std::max(now, Instant::from_nanoseconds(trace->now() - began));
    trace->show(timeline);
    timeline.end_moment(now, trace->replayer->playback().events());
    trace->found = trace->replayer->next();
  }
  std::string title;
  std::string verdicts;
  bool is_exact = true;
  for (const MergedTrace& trace : traces) {
    title += (title.empty() ? "" : ", ") + trace.lane("member") + " is " + trace.replayer->playback().head().name;
    verdicts += trace.replayer->verdict() + " " + trace.replayer->place() + " clock=+" +
                seconds_text(Instant::from_nanoseconds(trace.shift)) + "\n";
    is_exact = is_exact && trace.replayer->is_exact();
  }
  const std::string path = options.output_path.empty() ? "report.html" : options.output_path;
  if (!write_text_file(path, report_page(timeline, title, is_exact ? "BIT-EXACT" : "FAIL: " + verdicts, verdicts)))
    return 2;
  std::printf("%sREPORT to=%s moments=%zu\n", verdicts.c_str(), path.c_str(), timeline.moments().size());
  return is_exact ? 0 : 1;
}

}  // namespace metastore::sim
