#include "sim/page/painter.h"

#include "explain/texts.h"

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
  diagram_.on_boot(trace, id);
  diagram_.label(member_lane_of(trace), name);
  diagram_.label(request_lane(trace, 0), "more requests to " + name);
  for (std::size_t row = 1; row <= request_rows; ++row) diagram_.label(request_lane(trace, row), "request to " + name);
}

std::uint64_t Painter::number_of(const explain::Scene& scene, MemberId id) {
  if (id == MemberId()) return 0;
  const std::uint64_t number = numbers_.try_emplace(id, recordings_.size() + numbers_.size() + 1).first->second;
  if (number > recordings_.size()) diagram_.label(member_lane_of(number), scene.name_of(id));
  return number;
}

void Painter::begin(const explain::Scene& scene) {
  origin_ = WallTime{scene.at.wall.unix_nanoseconds / 1'000 * 1'000};
  diagram_.set_origin(*origin_);
  diagram_.label(std::string(other_watchers), "more watchers");
  for (const auto& [trace, recording] : recordings_) {
    if (trace != scene.trace) diagram_.set_state(trace, recording.state);
  }
}

void Painter::see(const explain::Scene& scene, const Finding* violation) {
  elections_.see(scene);
  Recording& recording = recordings_[scene.trace];
  if (scene.at.wall > window_.to) return;
  if (!origin_ && window_.contains(scene.at.wall)) begin(scene);
  if (origin_) now_ = std::max(now_, Instant() + (scene.at.wall - *origin_));
  if (scene.kind == explain::Scene::Kind::end) {
    const bool is_down =
        scene.ending == explain::Scene::Ending::stopped || scene.ending == explain::Scene::Ending::failed;
    recording.state = {.role = is_down ? "is down" : "is not recorded"};
  } else {
    const std::uint64_t former = recording.state.leader;
    recording.state = state_of(scene.replica->status(), number_of(scene, scene.replica->raft().leader()));
    // Without its trace, no lane shows that a member begins to lead.
    if (origin_ && recording.state.leader != former && recording.state.leader > recordings_.size())
      diagram_.add("network", MarkKind::network,
                   scene.name + " follows " + scene.name_of(scene.replica->raft().leader()));
  }
  if (origin_ && scene.kind == explain::Scene::Kind::turn) draw_turn(scene);
  if (origin_ && violation != nullptr) draw_violation(scene, *violation);
  scene.kind == explain::Scene::Kind::end ? draw_end(scene, recording)
                                          : follow_watchers(scene, recording, origin_.has_value());
  if (!origin_) return;
  if (!scene.note.empty()) {
    diagram_.add(member_lane_of(scene.trace), scene.note == "corrupt" ? MarkKind::violation : MarkKind::note,
                 "notes '" + scene.note + "'");
  }
  diagram_.set_state(scene.trace, recording.state);
  diagram_.end_moment(now_, scene.at.event);
}

void Painter::draw_turn(const explain::Scene& scene) {
  const std::string lane = member_lane_of(scene.trace);
  if (scene.frozen > Duration()) {
    // Short freezes are common on a busy machine.
    const bool is_long = scene.frozen >= scene.replica->config().election_timeout / 2;
    diagram_.add(lane, is_long ? MarkKind::frozen : MarkKind::note,
                 "did not run for " + explain::span_text(scene.frozen));
    diagram_.add_band({lane, now_ - scene.frozen, now_});
  }
  for (const Input& input : scene.inputs) {
    diagram_.on_input(scene.trace, input);
    const auto link = [&](MemberId peer, const std::string& what) {
      diagram_.add("network", MarkKind::network, scene.name + what + scene.name_of(peer));
    };
    if (const auto* connected = get_if<PeerConnected>(&input.event)) link(connected->peer, " reaches ");
    if (const auto* lost = get_if<PeerLost>(&input.event)) link(lost->peer, " no longer hears ");
    if (const auto* gone = get_if<PeerUnreachable>(&input.event)) link(gone->peer, " is refused by ");
  }
  diagram_.on_effects(scene.trace, *scene.effects);
  for (const LogLine& line : scene.effects->log_lines) diagram_.add(lane, MarkKind::note, explain::line_text(line));
  draw_requests(scene, recordings_[scene.trace]);
}

void Painter::draw_requests(const explain::Scene& scene, Recording& recording) {
  using enum explain::Dialogue::Line::Kind;
  std::size_t more_asked = 0;
  std::size_t more_answered = 0;
  std::size_t more_failed = 0;
  for (const explain::Dialogue::Line& line : scene.dialogue->lines()) {
    const explain::Dialogue::Call& call = *line.call;
    if (call.is_stream() && call.method != kv::Method::lease_keep_alive) continue;
    if (line.kind == asked) {
      std::size_t row = 1;
      while (recording.busy_rows.contains(row)) ++row;
      recording.requests.emplace(call.id, Request{row <= request_rows ? row : 0, diagram_.next_moment(), now_});
      more_asked += row > request_rows;
      if (row > request_rows) continue;
      recording.busy_rows.insert(row);
      diagram_.add(request_lane(scene.trace, row), MarkKind::ask,
                   explain::request_text(call.method, line.message.view(), explain::brief) + ", from " +
                       explain::client_text(call));
    } else if ((line.kind == answered || line.kind == told) && recording.requests.contains(call.id)) {
      const bool is_drawn = recording.requests.lower_bound(call.id)->second.row > 0;
      answer(scene, call.id, is_drawn ? explain::response_text(line, explain::brief) : "");
      more_answered += !is_drawn;
      more_failed += !is_drawn && line.error.has_value();
    } else if (line.kind == ended || line.kind == left) {
      while (recording.requests.contains(call.id))
        answer(scene, call.id,
               line.error ? explain::response_text(line, explain::brief)
                          : "no answer: its client or the gateway canceled it");
    }
  }
  const std::string shared = request_lane(scene.trace, 0);
  if (more_asked > 0) diagram_.add(shared, MarkKind::ask, explain::count_text(more_asked, "request"));
  if (more_answered == 0) return;
  diagram_.add(shared, MarkKind::answer,
               explain::count_text(more_answered, "answer") +
                   (more_failed > 0 ? ", " + explain::count_text(more_failed, "error") : ""));
}

void Painter::answer(const explain::Scene& scene, RequestId id, const std::string& text) {
  Recording& recording = recordings_[scene.trace];
  const Request request = recording.requests.extract(recording.requests.lower_bound(id)).mapped();
  if (request.row == 0) return;
  recording.busy_rows.erase(request.row);
  diagram_.answer(request_lane(scene.trace, request.row), request.moment,
                  "after " + explain::span_text(now_ - request.since) + ": " + text);
}

const std::string& Painter::lane_of(Watcher& watcher, bool needs_own) {
  if (!watcher.lane.empty() && !(needs_own && watcher.lane == other_watchers)) return watcher.lane;
  if (watcher_lanes_ >= watcher_lanes_max && !needs_own) return watcher.lane = other_watchers;
  watcher.lane = "watcher " + std::to_string(++watcher_lanes_);
  diagram_.label(watcher.lane, watcher.label);
  return watcher.lane;
}

void Painter::end_watcher(Watcher& watcher) {
  if (origin_ && lane_of(watcher) != other_watchers) diagram_.add_band({watcher.lane, watcher.since, now_});
}

void Painter::follow_watchers(const explain::Scene& scene, Recording& recording, bool is_shown) {
  std::size_t more = 0;
  for (const explain::Dialogue::Line& line : scene.dialogue->lines()) {
    if (line.watch == nullptr || line.kind == explain::Dialogue::Line::Kind::asked) continue;
    const explain::Dialogue::Watch& watch = *line.watch;
    const auto [place, is_new] = recording.watchers.try_emplace({line.call->id, watch.id});
    Watcher& watcher = place->second;
    if (is_new) watcher = {explain::watch_text(*line.call, watch) + " on " + scene.name, now_};
    const explain::WatchReport report = explain::WatchReport::of(line.message.view());
    const std::string why = explain::end_of_watch(line, report);
    if (is_shown && lane_of(watcher) == other_watchers) {
      ++more;
    } else if (is_shown && !why.empty()) {
      diagram_.add(watcher.lane, MarkKind::note, "ends: " + why);
    } else if (is_shown && is_new) {
      diagram_.add(watcher.lane, MarkKind::note,
                   "watches from revision " + std::to_string(watch.first_revision) + " on");
    } else if (is_shown && report.events.empty()) {
      diagram_.add(watcher.lane, MarkKind::note,
                   "is told of progress up to revision " + std::to_string(report.revision));
    } else if (is_shown) {
      const explain::WatchReport::Event& first = report.events.front();
      diagram_.add(
          watcher.lane, MarkKind::watch,
          std::string(first.is_delete ? "is sent delete " : "is sent put ") + explain::shown(first.key) +
              " of revision " + std::to_string(first.revision) +
              (report.events.size() > 1 ? " and " + explain::count_text(report.events.size() - 1, "more event") : ""));
    }
    if (why.empty()) continue;
    end_watcher(watcher);
    recording.watchers.erase(place);
  }
  if (more > 0) diagram_.add(std::string(other_watchers), MarkKind::watch, explain::count_text(more, "response"));
}

void Painter::draw_end(const explain::Scene& scene, Recording& recording) {
  for (auto& [id, watcher] : std::exchange(recording.watchers, {})) end_watcher(watcher);
  if (!origin_) return;
  while (!recording.requests.empty())
    answer(scene, recording.requests.begin()->first, "no answer: " + scene.name + " " + scene.ending_text);
  const bool is_wrong =
      scene.ending == explain::Scene::Ending::failed || scene.ending == explain::Scene::Ending::differs;
  const MarkKind kind = is_wrong                                      ? MarkKind::violation
                        : scene.ending == explain::Scene::Ending::cut ? MarkKind::fault
                                                                      : MarkKind::note;
  diagram_.add(member_lane_of(scene.trace), kind, scene.ending_text);
}

void Painter::draw_violation(const explain::Scene& scene, const Finding& violation) {
  auto& watchers = recordings_[scene.trace].watchers;
  const auto watcher = watchers.find({violation.call, violation.watch_id});
  diagram_.add(watcher != watchers.end() ? lane_of(watcher->second, true) : member_lane_of(scene.trace),
               MarkKind::violation, violation.text);
}

void Painter::finish() {
  if (!origin_) return;
  for (auto& [trace, recording] : recordings_) {
    for (auto& [id, watcher] : recording.watchers) end_watcher(watcher);
  }
  for (const explain::ElectionQuestion::Election& election : elections_.elections()) {
    if (election.fact.kind != "election") continue;
    diagram_.insert(Instant() + (election.fact.at - *origin_), "network",
                    election.is_planned ? MarkKind::election : MarkKind::unplanned_election, election.fact.text);
  }
}

}  // namespace metastore::sim
