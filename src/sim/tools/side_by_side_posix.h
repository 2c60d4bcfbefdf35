// Replays the traces of several members side by side, in the order of their wall clocks. A first pass finds how far
// each clock must be moved so that no message arrives before it was sent.
#ifndef METASTORE_SIM_TOOLS_SIDE_BY_SIDE_POSIX_H_
#define METASTORE_SIM_TOOLS_SIDE_BY_SIDE_POSIX_H_

#include <memory>
#include <vector>

#include "sim/tools/replayer_posix.h"

namespace metastore::sim {

class SideBySide {
 public:
  struct Track {
    std::uint64_t number = 0;  ///< From 1 on, in the order of the command line.
    std::unique_ptr<Replayer> replayer;
    Replayer::Found found = Replayer::Found::skipped;
  };

  /// Each track is at its first anchor. Prints an error and returns none if one has none. Findings go to `out`.
  static std::optional<SideBySide> open(const Options& options, std::FILE* out,
                                        const recorder::PlaybackMode& mode = {});

  /// Turns on the oracles of each member, and those across members. Requires: next() was not called.
  void check();
  /// The track with the earliest finding; null at the end of all. The caller steps a turn, unless it is unfinished.
  Track* next();
  const std::vector<Track>& tracks() const { return tracks_; }

 private:
  Duration clock_error_;
  std::unique_ptr<RecordedClusterOracle> cluster_;
  std::vector<Track> tracks_;
  Track* last_ = nullptr;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_SIDE_BY_SIDE_POSIX_H_
