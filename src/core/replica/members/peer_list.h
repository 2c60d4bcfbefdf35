// Tells the peer link about the other members, and stops this member if it was removed. Both follow from the member
// table, and from peers that report the removal.
#ifndef METASTORE_CORE_REPLICA_MEMBERS_PEER_LIST_H_
#define METASTORE_CORE_REPLICA_MEMBERS_PEER_LIST_H_

#include <cstdint>
#include <optional>

#include "core/base/fields.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class PeerList {
 public:
  explicit PeerList(ReplicaState& state) : state_(state) {}

  /// Emits the peers if the member table has changed.
  void announce(Instant now, Effects& effects);
  void leave_if_removed(Instant now, Effects& effects);
  /// A peer reports that this member was removed. This member's own log may never show it.
  void on_expelled(Instant now);
  /// A snapshot has replaced the member table.
  void on_replaced() { announced_.reset(); }
  bool has_left() const { return has_left_; }
  Instant wake_at(Instant now) const;

 private:
  ReplicaState& state_;
  std::optional<std::uint64_t> announced_;  ///< The Members::version() that was announced last.
  Instant leaves_at_ = Instant::never();
  bool has_left_ = false;
  METASTORE_FIELDS(announced_, leaves_at_, has_left_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MEMBERS_PEER_LIST_H_
