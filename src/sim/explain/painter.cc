#include "sim/explain/painter.h"

#include "sim/recordings/texts.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {
namespace {

/// So many requests of a member are drawn at once, and so many watchers in all.
constexpr std::size_t request_rows = 8;
constexpr std::size_t watcher_lanes_max = 1'000;
constexpr std::string_view other_watchers = "watcher 0";

std::string member_lane_of(std::uint64_t trace) { return "member " + std::to_string(trace); }
std::string request_lane(std::uint64_t trace, std::size_t row) {
  return "client " + std::to_string(trace * 100 + (row > 0 ? row : request_rows + 1));
}

}  // namespace

void Painter::introduce(std::uint64_t trace, MemberId id, const std::string& name) {
  recordings_[trace].name = name;
  numbers_.emplace(id, trace);
  timeline_.on_boot(trace, id);
  timeline_.label(member_lane_of(trace), name);
  timeline_.label(request_lane(trace, 0), "more requests to " + name);
  for (std::size_t row = 1; row <= request_rows; ++row) timeline_.label(request_lane(trace, row), "request to " + name);
}

std::uint64_t Painter::number_of(const Scene& scene, MemberId id) {
  if (id == MemberId()) return 0;
  const std::uint64_t number = numbers_.try_emplace(id, recordings_.size() + numbers_.size() + 1).first->second;
  if (number > recordings_.size()) timeline_.label(member_lane_of(number), scene.name_of(id));
  return number;
}

void Painter::begin(const Scene& scene) {
  origin_ = WallTime{scene.at.wall.unix_nanoseconds / 1'000 * 1'000};
  timeline_.set_origin(*origin_);
  timeline_.label(std::string(other_watchers), "more watchers");
  for (const auto& [trace, recording] : recordings_) {
    if (trace != scene.trace) timeline_.set_state(trace, recording.state);
  }
}

void Painter::see(const Scene& scene, const Finding* violation) {
  elections_.see(scene);
  Recording& recording = recordings_[scene.trace];
  if (scene.at.wall > window_.to) return;
  if (!origin_ && window_.contains(scene.at.wall)) begin(scene);
  if (origin_) now_ = std::max(now_, Instant() + (scene.at.wall - *origin_));
  if (scene.kind == Scene::Kind::end) {
    const bool is_down = scene.ending == Scene::Ending::stopped || scene.ending == Scene::Ending::failed;
    recording.state = {.role = is_down ? "is down" : "is not recorded"};
  } else {
    const std::uint64_t former = recording.state.leader;
    recording.state = state_of(scene.replica->status(), number_of(scene, scene.replica->raft().leader()));
    // Without its trace, no lane shows that a member begins to lead.
    if (origin_ && recording.state.leader != former && recording.state.leader > recordings_.size())
      timeline_.add("network", MarkKind::network,
                    scene.name + " follows " + scene.name_of(scene.replica->raft().leader()));
  }
  if (origin_ && scene.kind == Scene::Kind::turn) draw_turn(scene);
  if (origin_ && violation != nullptr) draw_violation(scene, *violation);
  scene.kind == Scene::Kind::end ? draw_end(scene, recording) : follow_watchers(scene, recording, origin_.has_value());
  if (!origin_) return;
  if (!scene.note.empty()) {
    timeline_.add(member_lane_of(scene.trace), scene.note == "corrupt" ? MarkKind::violation : MarkKind::note,
                  "notes '" + scene.note + "'");
  }
  timeline_.set_state(scene.trace, recording.state);
  timeline_.end_moment(now_, scene.at.event);
}

void Painter::draw_turn(const Scene& scene) {
  const std::string lane = member_lane_of(scene.trace);
  if (scene.frozen > Duration()) {
    // Short freezes are common on a busy machine.
    const bool is_long = scene.frozen >= scene.replica->config().election_timeout / 2;
    timeline_.add(lane, is_long ? MarkKind::frozen : MarkKind::note, "did not run for " + span_text(scene.frozen));
    timeline_.add_band({lane, now_ - scene.frozen, now_});
  }
  for (const Input& input : scene.inputs) {
    timeline_.on_input(scene.trace, input);
    const auto link = [&](MemberId peer, const std::string& what) {
      timeline_.add("network", MarkKind::network, scene.name + what + scene.name_of(peer));
    };
    if (const auto* connected = get_if<PeerConnected>(&input.event)) link(connected->peer, " reaches ");
    if (const auto* lost = get_if<PeerLost>(&input.event)) link(lost->peer, " no longer hears ");
    if (const auto* gone = get_if<PeerUnreachable>(&input.event)) link(gone->peer, " is refused by ");
  }
  timeline_.on_effects(scene.trace, *scene.effects);
  for (const LogLine& line : scene.effects->log_lines) timeline_.add(lane, MarkKind::note, visible(line_text(line)));
  draw_requests(scene, recordings_[scene.trace]);
}

void Painter::draw_requests(const Scene& scene, Recording& recording) {
  using enum Dialogue::Line::Kind;
  std::size_t more_asked = 0;
  std::size_t more_answered = 0;
  std::size_t more_failed = 0;
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    const Dialogue::Call& call = *line.call;
    if (call.is_stream() && call.method != kv::Method::lease_keep_alive) continue;
    if (line.kind == asked) {
      std::size_t row = 1;
      while (recording.busy_rows.contains(row)) ++row;
      recording.requests.emplace(call.id, Request{row <= request_rows ? row : 0, timeline_.next_moment(), now_});
      more_asked += row > request_rows;
      if (row > request_rows) continue;
      recording.busy_rows.insert(row);
      timeline_.add(request_lane(scene.trace, row), MarkKind::ask,
                    request_text(call.method, line.message.view(), brief) + ", from " + client_text(call));
    } else if ((line.kind == answered || line.kind == told) && recording.requests.contains(call.id)) {
      const bool is_drawn = recording.requests.lower_bound(call.id)->second.row > 0;
      answer(scene, call.id, is_drawn ? response_text(line, brief) : "");
      more_answered += !is_drawn;
      more_failed += !is_drawn && line.error.has_value();
    } else if (line.kind == ended || line.kind == left) {
      while (recording.requests.contains(call.id))
        answer(scene, call.id, line.error ? response_text(line, brief) : "no answer: its client has left");
    }
  }
  const std::string shared = request_lane(scene.trace, 0);
  if (more_asked > 0) timeline_.add(shared, MarkKind::ask, count_text(more_asked, "request"));
  if (more_answered == 0) return;
  timeline_.add(shared, MarkKind::answer,
                count_text(more_answered, "answer") + (more_failed > 0 ? ", " + count_text(more_failed, "error") : ""));
}

void Painter::answer(const Scene& scene, RequestId id, const std::string& text) {
  Recording& recording = recordings_[scene.trace];
  const Request request = recording.requests.extract(recording.requests.lower_bound(id)).mapped();
  if (request.row == 0) return;
  recording.busy_rows.erase(request.row);
  timeline_.answer(request_lane(scene.trace, request.row), request.moment,
                   "after " + span_text(now_ - request.since) + ": " + text);
}

const std::string& Painter::lane_of(Watcher& watcher, bool needs_own) {
  if (!watcher.lane.empty() && !(needs_own && watcher.lane == other_watchers)) return watcher.lane;
  if (watcher_lanes_ >= watcher_lanes_max && !needs_own) return watcher.lane = other_watchers;
  watcher.lane = "watcher " + std::to_string(++watcher_lanes_);
  timeline_.label(watcher.lane, watcher.label);
  return watcher.lane;
}

void Painter::end_watcher(Watcher& watcher) {
  if (origin_ && lane_of(watcher) != other_watchers) timeline_.add_band({watcher.lane, watcher.since, now_});
}

void Painter::follow_watchers(const Scene& scene, Recording& recording, bool is_shown) {
  std::size_t more = 0;
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    if (line.watch == nullptr || line.kind == Dialogue::Line::Kind::asked) continue;
    const Dialogue::Watch& watch = *line.watch;
    const auto [place, is_new] = recording.watchers.try_emplace({line.call->id, watch.id});
    Watcher& watcher = place->second;
    if (is_new) watcher = {watch_text(*line.call, watch) + " on " + scene.name, now_};
    const WatchReport report = WatchReport::of(line.message.view());
    const std::string why = end_of_watch(line, report);
    if (is_shown && lane_of(watcher) == other_watchers) {
      ++more;
    } else if (is_shown && !why.empty()) {
      timeline_.add(watcher.lane, MarkKind::note, "ends: " + why);
    } else if (is_shown && is_new) {
      timeline_.add(watcher.lane, MarkKind::note,
                    "watches from revision " + std::to_string(watch.first_revision) + " on");
    } else if (is_shown && report.events.empty()) {
      timeline_.add(watcher.lane, MarkKind::note,
                    "is told of progress up to revision " + std::to_string(report.revision));
    } else if (is_shown) {
      const WatchReport::Event& first = report.events.front();
      timeline_.add(watcher.lane, MarkKind::watch,
                    std::string(first.is_delete ? "is sent delete " : "is sent put ") + shown(first.key) +
                        " of revision " + std::to_string(first.revision) +
                        (report.events.size() > 1 ? " and " + count_text(report.events.size() - 1, "more event") : ""));
    }
    if (why.empty()) continue;
    end_watcher(watcher);
    recording.watchers.erase(place);
  }
  if (more > 0) timeline_.add(std::string(other_watchers), MarkKind::watch, count_text(more, "response"));
}

void Painter::draw_end(const Scene& scene, Recording& recording) {
  for (auto& [id, watcher] : std::exchange(recording.watchers, {})) end_watcher(watcher);
  if (!origin_) return;
  while (!recording.requests.empty())
    answer(scene, recording.requests.begin()->first, "no answer: " + scene.name + " " + scene.ending_text);
  const bool is_wrong = scene.ending == Scene::Ending::failed || scene.ending == Scene::Ending::differs;
  const MarkKind kind = is_wrong                             ? MarkKind::violation
                        : scene.ending == Scene::Ending::cut ? MarkKind::fault
                                                             : MarkKind::note;
  timeline_.add(member_lane_of(scene.trace), kind, scene.ending_text);
}

void Painter::draw_violation(const Scene& scene, const Finding& violation) {
  auto& watchers = recordings_[scene.trace].watchers;
  const auto watcher = watchers.find({violation.call, violation.watch_id});
  timeline_.add(watcher != watchers.end() ? lane_of(watcher->second, true) : member_lane_of(scene.trace),
                MarkKind::violation, violation.text);
}

void Painter::finish() {
  if (!origin_) return;
  for (auto& [trace, recording] : recordings_) {
    for (auto& [id, watcher] : recording.watchers) end_watcher(watcher);
  }
  for (const ElectionQuestion::Election& election : elections_.elections()) {
    if (election.fact.kind != "election") continue;
    timeline_.insert(Instant() + (election.fact.at - *origin_), "network",
                     election.is_planned ? MarkKind::election : MarkKind::unplanned_election, election.fact.text);
  }
}

}  // namespace metastore::sim
