// storage/defragment-frees: after a successful Defragment, dbSize is the size in use, and the engine has erased the
// records that compactions had freed before it, unless a backup still reads them.
#ifndef METASTORE_SIM_ORACLES_STORAGE_DEFRAGMENTS_H_
#define METASTORE_SIM_ORACLES_STORAGE_DEFRAGMENTS_H_

#include <set>
#include <string>

#include "sim/oracles/subject.h"

namespace metastore::sim {

class DefragmentOracle {
 public:
  explicit DefragmentOracle(const Subject& subject) : subject_(subject) {}

  void on_booted();
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const { counts.add("judged: erases before a Defragment", checked_); }

 private:
  void fail(std::string what) const;

  const Subject& subject_;
  std::set<RequestId> backups_;
  Revision freed_;  ///< Memory had no records up to this compaction when the last backup began, or has none now.
  Revision due_;    ///< The same, when the Defragment began.
  std::optional<LogIndex> finished_at_;  ///< The applied index, if one has finished in this turn.
  std::uint64_t in_use_bytes_ = 0;       ///< After the last turn.
  std::uint64_t checked_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_STORAGE_DEFRAGMENTS_H_
