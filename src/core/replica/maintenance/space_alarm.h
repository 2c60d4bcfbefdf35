// Enforces the quota of the state. A write without room raises the alarm NOSPACE. Its client is refused after that, so
// that it finds the alarm when it looks. The alarm stays until an operator clears it (etcd: Quota and alarms).
// A voter whose memory is full raises it too. Entries before the alarm's entry are applied and answered as usual.
//
// With Config::heals_quota, a member clears its alarm once enough is free, because only it knows its memory. The leader
// clears those of members that cannot.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_SPACE_ALARM_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_SPACE_ALARM_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/fields.h"
#include "core/kv/cost.h"
#include "core/replica/maintenance/quota.h"
#include "core/replica/requests/calls.h"
#include "core/replica/requests/proposal_router.h"
#include "core/replica/shared/replica_state.h"

namespace metastore {

class SpaceAlarm {
 public:
  SpaceAlarm(ReplicaState& state, Calls& calls, ProposalRouter& proposals, const Reconfiguration& changes)
      : state_(state),
        calls_(calls),
        proposals_(proposals),
        changes_(changes),
        quota_(state.config.quota_bytes, state.config.heals_quota) {
    on_file(state.config.unused_file_bytes);
  }

  const Quota& quota() const { return quota_; }
  /// Whether a request of this cost may be proposed.
  bool has_room(std::uint64_t cost) const {
    return quota_.has_room(quota_.counted_bytes(), cost) && (cost == 0 || !state_.is_memory_full());
  }
  void refuse(Instant now, const ClientRequest& client, Effects& effects);

  /// The size of the applied state has changed.
  void on_size() { quota_.on_size(kv::size_in_use(*state_.applier)); }
  /// The state is that of another file: at the start, and after a snapshot from the leader.
  void on_file(std::uint64_t unused_bytes) { quota_.on_file(kv::size_in_use(*state_.applier), unused_bytes); }
  void on_defragmented() { quota_.on_defragmented(kv::size_in_use(*state_.applier)); }
  void on_alarms(const kv::Applied& applied, Effects& effects);
  /// Wants the alarm if the write has exceeded the quota. `in_use_bytes` is the size before the write.
  void on_applied(const kv::Applied& applied, std::uint64_t in_use_bytes, Effects& effects);
  /// Proposes to raise or to clear the alarm, if that is due.
  void run(Instant now, Effects& effects);
  void on_replaced() { on_file(0); }
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  void raise_if_wanted(Instant now, Effects& effects);
  void clear_if_healed(Instant now, Effects& effects);
  bool may_clear(MemberId raiser) const;
  void answer_refused(Effects& effects);

  ReplicaState& state_;
  Calls& calls_;
  ProposalRouter& proposals_;
  const Reconfiguration& changes_;
  Quota quota_;
  std::vector<Waiting::Key> refused_;  ///< Answered once the alarm is raised.
  bool is_wanted_ = false;
  std::optional<Waiting::Key> proposed_;   ///< The proposal of this member's alarm, if it is under way.
  std::optional<Waiting::Key> clearing_;   ///< The last proposal to clear an alarm.
  absl::btree_set<MemberId> below_quota_;  ///< Only their memory explains their alarms.
  bool is_memory_full_ = false;            ///< As last logged.
  bool is_crowded_ = false;                ///< As last logged.
  // No decision depends on is_crowded_.
  METASTORE_FIELDS(below_quota_, is_memory_full_, quota_, refused_, is_wanted_, proposed_, clearing_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_SPACE_ALARM_H_
