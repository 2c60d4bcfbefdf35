// Lets a follower catch up no faster than its engine writes. Until its checkpoint is durable, a large value is in
// memory three times: in the log, in the store and in the engine's pages. So while too many changes wait, the follower
// delays its acknowledgements, and the leader's window fills. This happens only while the follower lacks committed
// entries, and the other voters that it is connected to form a majority without it.
//
// Any follower delays once the waiting changes threaten its memory limit. A learner raises no alarm, so it also delays
// once the store has outgrown its memory. It must not delay earlier: it would miss the deletes that free a full
// cluster, and could not replace one of its members.
#ifndef METASTORE_CORE_REPLICA_CATCH_UP_PACE_H_
#define METASTORE_CORE_REPLICA_CATCH_UP_PACE_H_

#include <optional>
#include <vector>

#include "core/base/fields.h"
#include "core/replica/requests/reconfiguration.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class CatchUpPace {
 public:
  CatchUpPace(const ReplicaState& state, const Reconfiguration& changes) : state_(state), changes_(changes) {}

  /// Called with all messages of a turn, after its checkpoint was taken.
  /// `is_applying_delayed`: committed entries wait for the engine, so further ones pile up in the log.
  void run(std::vector<Envelope>& messages, bool is_applying_delayed = false);
  void on_replaced() {}
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  bool is_dispensable() const;
  bool must_delay() const;

  const ReplicaState& state_;
  const Reconfiguration& changes_;
  // Of the last acknowledgement that was sent unchanged.
  Term term_;
  LogIndex match_index_;
  std::optional<Envelope> delayed_;
  METASTORE_FIELDS(term_, match_index_, delayed_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_CATCH_UP_PACE_H_
