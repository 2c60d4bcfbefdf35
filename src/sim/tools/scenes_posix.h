// Turns the findings of traces that run side by side into scenes. It steps each turn, notices when a member did not
// run, and gives each run of a member an end.
#ifndef METASTORE_SIM_TOOLS_SCENES_POSIX_H_
#define METASTORE_SIM_TOOLS_SCENES_POSIX_H_

#include <deque>

#include "explain/scene.h"
#include "sim/tools/side_by_side_posix.h"

namespace metastore::sim {

class Scenes {
 public:
  explicit Scenes(SideBySide& traces) : traces_(traces), runs_(traces.tracks().size()) {}

  /// None after the last one. What it points to is valid until the next call.
  std::optional<explain::Scene> next();
  /// From --from and --to. Prints an error and returns none if they are invalid.   Requires: before next().
  std::optional<explain::Window> window(const Options& options) const {
    return window(options, traces_.tracks().front().replayer->wall_now());
  }
  /// A time of day means the one that is nearest to `near`.
  static std::optional<explain::Window> window(const Options& options, WallTime near);

 private:
  struct Run {
    bool is_running = false;
    explain::Scene last;  ///< Its pointers are stale.
    Instant wake_at = Instant::never();
    std::string note;
  };

  void take(SideBySide::Track& track);
  void end_run(Run& run, explain::Scene::Ending ending, std::string text);

  SideBySide& traces_;
  std::vector<Run> runs_;
  std::deque<explain::Scene> ready_;
  Effects effects_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_SCENES_POSIX_H_
