#include "sim/tools/scenes_posix.h"

#include "explain/texts.h"
#include "sim/tools/results_posix.h"
#include "tools/terminal/time_forms.h"
#include "tools/terminal/times_posix.h"

namespace metastore::sim {
namespace {

/// A turn that is later than this shows that the member did not run. Less is the usual noise of a busy machine.
constexpr Duration frozen_min = Duration::milliseconds(50);

/// A time of day means the one that is nearest to `near`. An age such as `10m` counts from now.
std::optional<WallTime> parse_time_near(const std::string& text, WallTime near) {
  const bool is_time_of_day = text.find(':') <= 2;
  // Such a time is the last one before the given moment.
  return tools::parse_typed_time(text, is_time_of_day ? near - Duration::seconds(-12 * 3'600) : tools::wall_clock());
}

}  // namespace

std::optional<explain::Window> Scenes::window(const Options& options, WallTime near) {
  explain::Window window;
  for (const auto& [name, end] : {std::pair("--from", &window.from), std::pair("--to", &window.to)}) {
    const auto given = options.asked.find(name);
    if (given == options.asked.end()) continue;
    const auto time = parse_time_near(given->second, near);
    if (!time) {
      print_error(std::string(name) + " " + explain::shown(given->second) + " is not " +
                  std::string(tools::time_forms));
      return std::nullopt;
    }
    *end = *time;
  }
  if (window.from <= window.to) return window;
  print_error("--from is later than --to");
  return std::nullopt;
}

std::optional<explain::Scene> Scenes::next() {
  while (ready_.empty()) {
    SideBySide::Track* const track = traces_.next();
    for (const SideBySide::Track& other : traces_.tracks()) {
      if (other.found == Replayer::Found::end)
        end_run(runs_[other.number - 1], explain::Scene::Ending::unrecorded, "is no longer recorded");
    }
    if (track == nullptr) break;
    take(*track);
  }
  if (ready_.empty()) return std::nullopt;
  explain::Scene scene = std::move(ready_.front());
  ready_.pop_front();
  return scene;
}

void Scenes::take(SideBySide::Track& track) {
  using enum Replayer::Found;
  Replayer& replayer = *track.replayer;
  recorder::Playback& playback = replayer.playback();
  Run& run = runs_[track.number - 1];
  const std::string& text = playback.text();
  if (track.found == cut) return end_run(run, explain::Scene::Ending::cut, "is killed, or its trace has a gap");
  if (track.found == running) return end_run(run, explain::Scene::Ending::unrecorded, "runs on");
  if (track.found == skipped)
    return end_run(run, explain::Scene::Ending::unrecorded, "has a gap in its trace: " + explain::visible(text));
  if (track.found == damage)
    return end_run(run, explain::Scene::Ending::unrecorded, "has a damaged trace: " + explain::visible(text));
  if (track.found == note && text == "stop") return end_run(run, explain::Scene::Ending::stopped, "stops");
  if (track.found == note && (text == "assertion" || text == "crash" || text == "error"))
    return end_run(run, explain::Scene::Ending::failed, "fails (" + text + ")");
  if (track.found == note) run.note = explain::visible(text);
  // An unfinished turn would end this process too.
  if (track.found != anchor && (track.found != turn || !playback.turn().is_finished)) return;
  explain::Scene scene{.kind = track.found == anchor ? explain::Scene::Kind::anchor : explain::Scene::Kind::turn,
                       .trace = track.number,
                       .member = playback.head().member,
                       .name = explain::shown(playback.head().name),
                       .at = {replayer.wall_now(), playback.now(), playback.events()},
                       .replica = playback.replica().get(),
                       .dialogue = &replayer.dialogue(),
                       .disk = playback.disk()};
  if (track.found == anchor) {
    end_run(run, explain::Scene::Ending::unrecorded, "is no longer recorded");
    run.wake_at = Instant::never();
  } else {
    effects_ = replayer.step();
    if (playback.is_skipping()) return end_run(run, explain::Scene::Ending::differs, "replays with other effects");
    scene.inputs = playback.turn().inputs;
    scene.effects = &effects_;
    const Instant due = std::max(std::exchange(run.wake_at, effects_.wake_at), run.last.at.now);
    if (scene.at.now > due + frozen_min) scene.frozen = scene.at.now - due;
  }
  scene.note = std::exchange(run.note, {});
  run.is_running = true;
  run.last = scene;
  ready_.push_back(std::move(scene));
}

void Scenes::end_run(Run& run, explain::Scene::Ending ending, std::string text) {
  if (!std::exchange(run.is_running, false)) return;
  ready_.push_back({.kind = explain::Scene::Kind::end,
                    .trace = run.last.trace,
                    .member = run.last.member,
                    .name = run.last.name,
                    .at = run.last.at,
                    .note = std::exchange(run.note, {}),
                    .ending = ending,
                    .ending_text = std::move(text)});
}

}  // namespace metastore::sim
