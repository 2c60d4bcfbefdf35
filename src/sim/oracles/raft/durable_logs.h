// Tracks what each member's disk is certain to hold. If a run stops serving requests, this tells whether it could
// have recovered: no member is to blame if the data is on no disk. It observes the boundary of each replica: the writes
// it issues, the writes reported durable, and its commit index. Data that a crash may have left by chance is not
// counted.
#ifndef METASTORE_SIM_ORACLES_RAFT_DURABLE_LOGS_H_
#define METASTORE_SIM_ORACLES_RAFT_DURABLE_LOGS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "core/base/tagged.h"
#include "sim/oracles/raft/log_outline.h"

namespace metastore::sim {

class DurableLogs {
 public:
  /// The member was started. Its log begins after entry `marked`, which a checkpoint covers.
  void on_boot(MemberId member, LogIndex marked, Term term);
  /// Recovery found this entry in the log.
  void on_found(MemberId member, LogIndex index, Term term);
  /// A write puts this entry into the log. It may replace the entry at this index and all later ones.
  void on_entry(MemberId member, LogWriteId write, LogIndex index, Term term);
  /// A write marks everything up to this entry as covered by a durable checkpoint or snapshot.
  void on_mark(MemberId member, LogWriteId write, LogIndex index, Term term);
  /// All writes up to this one are durable.
  void on_written(MemberId member, LogWriteId write);
  /// The member reports everything up to `index` as committed. Its log has these entries, durable or not.
  void on_committed(MemberId member, LogIndex index);
  /// Whatever was not durable counts as lost until recovery finds it.
  void on_crash(MemberId member);

  /// The log as the member has issued it, durable or not.
  const LogOutline& log_of(MemberId member) const { return disks_.at(member).log; }
  /// 0 if the member has never run.
  LogIndex end_of(MemberId member) const { return disks_.contains(member) ? log_of(member).last() : LogIndex(); }
  /// Whether this entry, or a checkpoint that covers it, is durable at this member.
  bool holds(MemberId member, LogIndex index, Term term) const;
  bool holds_all_committed(MemberId member) const { return holds(member, committed_, committed_term_); }

  /// Returns "recoverable: ..." or "not recoverable: ...", given the members that run and can write. Each of the
  /// `configurations` (sets of voters) may be the one in force.
  std::string verdict(const std::vector<MemberId>& running,
                      const std::vector<std::vector<MemberId>>& configurations) const;

 private:
  struct Write {
    LogWriteId id;
    LogIndex last;
  };
  struct Disk {
    LogOutline log;  ///< From the newest mark on.
    LogIndex marked;
    LogIndex durable;
    std::deque<Write> writes;  ///< Writes that are not durable yet.

    /// A new write replaces the entries from `first` on, so no earlier write makes them durable.
    void replace_from(LogIndex first);
  };

  static bool holds(const Disk& disk, LogIndex index, Term term);

  std::map<MemberId, Disk> disks_;
  LogIndex committed_;
  Term committed_term_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_RAFT_DURABLE_LOGS_H_
