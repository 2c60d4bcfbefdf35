// Damages some snapshots that a member sends, as its memory or a bug could. Each copy of the damaged part gets the same
// damage. So the receiver must refuse exactly these snapshots, and the leader must send others.
#ifndef METASTORE_SIM_CLUSTER_SNAPSHOT_DAMAGE_H_
#define METASTORE_SIM_CLUSTER_SNAPSHOT_DAMAGE_H_

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "core/base/prng.h"
#include "core/replica/boundary/peer_messages.h"

namespace metastore::sim {

class SnapshotDamage {
 public:
  /// The term of a snapshot's sender, and its number there.
  using Id = std::pair<Term, std::uint64_t>;

  /// Adds each snapshot that it damages to `damaged`.
  SnapshotDamage(std::uint32_t percent, Prng prng, std::set<Id>& damaged)
      : percent_(percent), prng_(prng), damaged_(damaged) {}

  /// Returns whether it has changed the part.
  bool strike(SnapshotPart& part);
  /// Later snapshots stay whole.
  void heal() { percent_ = 0; }

 private:
  struct Transfer {
    bool is_doomed = false;
    std::uint64_t parts = 0;  ///< Sent so far.
    std::optional<SnapshotPart> damaged = {};
  };

  SnapshotPart damage(SnapshotPart part);

  std::uint32_t percent_;
  Prng prng_;
  std::set<Id>& damaged_;
  std::map<Id, Transfer> transfers_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_SNAPSHOT_DAMAGE_H_
