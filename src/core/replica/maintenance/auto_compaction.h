// Decides when automatic compaction runs, and at which revision. It keeps the history of a period, or a number of
// revisions (etcd's --auto-compaction-mode). It only decides; the leader proposes the compaction. Source: the
// documentation and the behaviour of etcd's compactor.
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_AUTO_COMPACTION_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_AUTO_COMPACTION_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/replica/boundary/config.h"

namespace metastore {

class AutoCompaction {
 public:
  AutoCompaction(const Retention& retention, const Limits& limits, Instant now);

  /// When due() must be called next.
  Instant wake_at() const { return look_at_; }
  /// The revision to compact at, if a compaction is due. Before wake_at(), a call does nothing.
  std::optional<Revision> due(Instant now, Revision current, bool leads);

 private:
  std::optional<Revision> by_time(Instant now, Revision current, bool leads);
  std::optional<Revision> by_revisions(Revision current, bool leads);

  const Retention retention_;
  Duration look_interval_;  ///< The time between two looks at the current revision.
  Duration wait_;           ///< The time between two compactions. Before the first one it is the whole period.
  Instant look_at_ = Instant::never();
  Instant compacted_at_;
  Revision compacted_;
  std::deque<Revision> seen_;  ///< The current revision at each look during the last period.
  METASTORE_FIELDS(look_interval_, wait_, look_at_, compacted_at_, compacted_, seen_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_AUTO_COMPACTION_H_
