// `merge`: replays several traces in the order of their wall clocks, and writes the page that shows them.
#include "explain/texts.h"
#include "sim/page/painter.h"
#include "sim/page/report_page.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/scenes_posix.h"
#include "sim/tools/text_file_posix.h"
#include "sim/world/trace_log.h"

namespace metastore::sim {

int merge_traces(const Options& options) {
  std::optional<SideBySide> traces = SideBySide::open(options, stdout);
  if (!traces) return 2;
  traces->check();
  Scenes scenes(*traces);
  const std::optional<explain::Window> window = scenes.window(options);
  if (!window) return 2;
  Diagram diagram(traces->tracks().front().replayer->playback().replica()->config().heartbeat_interval / 2);
  Painter painter(diagram, *window);
  std::string title;
  for (const SideBySide::Track& track : traces->tracks()) {
    const recorder::TraceHead& head = track.replayer->playback().head();
    painter.introduce(track.number, head.member, explain::shown(head.name));
    title += (title.empty() ? "" : ", ") + explain::shown(head.name);
  }
  std::optional<WallTime> began;
  std::set<std::uint64_t> drawn_findings;
  while (const std::optional<explain::Scene> scene = scenes.next()) {
    if (!began) began = scene->at.wall;
    if (Instant() + (scene->at.wall - *began) >= options.until) break;
    const std::optional<Finding>& finding = traces->tracks()[scene->trace - 1].replayer->finding();
    const bool is_new = finding && drawn_findings.insert(scene->trace).second;
    painter.see(*scene, is_new ? &*finding : nullptr);
  }
  painter.finish();
  if (diagram.moments().empty()) {
    return print_error("nothing is recorded between --from and --to; the traces begin at " +
                       explain::wall_text(*began));
  }
  std::string verdicts;
  std::string results;
  std::string passed = "BIT-EXACT";
  bool is_exact = true;
  for (const SideBySide::Track& track : traces->tracks()) {
    track.replayer->say_checked();
    ResultLine line = track.replayer->placed_verdict();
    line = track.replayer->with_name(line.word("clock", "+" + seconds_text(Instant() + track.replayer->shift())));
    if (const std::string why = track.replayer->why_not_compared(); !why.empty() && traces->tracks().size() > 1) {
      const std::string note = "the state of " + explain::shown(track.replayer->playback().head().name) +
                               " was not compared with the other members: " + why;
      track.replayer->say(note);
      verdicts += note + "\n";
      line.word("state", "not-compared");
      passed = "BIT-EXACT, but some states were not compared";
    }
    verdicts += line.text + "\n";
    results += line.render(options);
    is_exact = is_exact && track.replayer->is_exact();
  }
  const std::string& path = options.output_path;
  if (!write_text_file(path, report_page(diagram, title, is_exact ? passed : "FAIL: " + verdicts, verdicts))) return 2;
  print_result(results +
               ResultLine("REPORT").word("to", path).count("moments", diagram.moments().size()).render(options));
  return is_exact ? 0 : 1;
}

}  // namespace metastore::sim
