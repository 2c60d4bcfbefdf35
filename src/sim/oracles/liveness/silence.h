// The oracle liveness/prompt-responses, at a client. A client that reads must receive something within the bound, if
// its member owes it a response, an event or a progress notification. This covers the whole way from the store through
// the gateway. A fault of other members is no excuse, because the member has all that it needs.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_SILENCE_H_
#define METASTORE_SIM_ORACLES_LIVENESS_SILENCE_H_

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/base/time.h"

namespace metastore::sim {

/// Measures one silence from repeated looks. It never counts the time before the first look that saw the debt.
class Silence {
 public:
  /// Returns for how long something has been owed without any progress. `moves` changes with each progress.
  /// `excused_at`: the last moment at which the member had a cause to wait.
  Duration look(Instant now, bool is_owed, std::uint64_t moves, Instant excused_at) {
    const bool has_moved = std::exchange(moves_, moves) != moves;
    since_ = has_moved || !is_running_ ? now : std::max(since_, excused_at);
    is_running_ = is_owed && excused_at < now;
    return is_running_ ? now - since_ : Duration();
  }

 private:
  Instant since_;
  std::uint64_t moves_ = 0;
  bool is_running_ = false;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_SILENCE_H_
