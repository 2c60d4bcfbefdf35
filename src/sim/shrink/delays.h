// Finds in the turns of one recorded member how long its disk and its links usually take, and when one of them held it
// up. The transcriber turns each such delay into a fault.
#ifndef METASTORE_SIM_SHRINK_DELAYS_H_
#define METASTORE_SIM_SHRINK_DELAYS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/replica/replica.h"

namespace metastore::sim {

class Delays {
 public:
  struct Delay {
    enum class Of : std::uint8_t {
      disk,    ///< A write to the log.
      links,   ///< A follower heard nothing from its leader, or a leader from any peer.
      leader,  ///< The leader's process was gone, until the member followed another one.
    };
    Of of = Of::disk;
    Instant began;
    Instant ended;
    Instant idle_since = {};  ///< When the disk had finished its former write.
  };

  /// After the turn was stepped. `now` is by the clock of the scenario. Returns the delays that have ended in this
  /// turn.
  std::vector<Delay> on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                             Instant now);
  /// The delays that last until the end of the trace.
  std::vector<Delay> unfinished(const Replica& replica, Instant now) const;
  /// Medians. Zero if the trace has no example.
  Duration disk_time() const { return median(writes_); }
  Duration link_time() const { return median(round_trips_) / 2; }

 private:
  static Duration median(std::vector<Duration> times);
  static bool is_long(const Replica& replica, Duration time) { return time > replica.config().heartbeat_interval * 2; }

  std::deque<std::pair<LogWriteId, Instant>> unwritten_;
  Instant written_at_;
  std::map<MemberId, Instant> asked_at_;  ///< Peers that have not responded since.
  std::optional<Instant> heard_at_;
  std::optional<Instant> leader_gone_at_;
  MemberId leader_;
  std::vector<Duration> writes_;
  std::vector<Duration> round_trips_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_DELAYS_H_
