// The oracle cost/in-proportion, for one run of a member. It counts checkpoints, syncs, Raft messages and their bytes,
// and bounds each by the work that was asked for (docs/internals/architecture.md). The bounds are generous: they find a
// cost of the wrong order, and not one that is twice too high.
#ifndef METASTORE_SIM_ORACLES_COST_COST_H_
#define METASTORE_SIM_ORACLES_COST_COST_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "sim/oracles/subject.h"

namespace metastore::sim {

class CostOracle {
 public:
  explicit CostOracle(const Subject& subject) : subject_(subject) {}

  void on_booted();
  void on_input(const Input& input);
  /// `is_calm`: the cluster has recovered from its last fault. Messages count only then, because faults repeat them.
  void on_turn(const ReplicaStatus& status, const Effects& effects, bool is_calm);
  void count(Counts& counts) const;

 private:
  struct Write {
    LogWriteId id;
    std::uint64_t syncs_before = 0;
    std::uint64_t bytes = 0;
  };
  /// Since the cluster was last disturbed.
  struct Spell {
    Instant since;
    std::uint64_t work = 0;  ///< Requests of clients and peers, and entries.
    std::uint64_t messages = 0;
    std::uint64_t reads = 0;  ///< The requests among the work.
    std::uint64_t rounds = 0;
    std::uint64_t read_round = 0;
    std::map<MemberId, LogIndex> sent = {};  ///< The last entry that each peer was sent.
    std::uint64_t new_bytes = 0;
    std::uint64_t repeated_bytes = 0;
  };
  /// Since the boot, or since the last snapshot. The first checkpoint is free, because it may have the whole state.
  struct Engine {
    std::optional<Instant> since = {};
    std::uint64_t stored_before = 0;  ///< All that the store had ever held by then.
    std::uint64_t entries_bytes = 0;
    std::uint64_t applying_turns = 0;  ///< An interval without an entry needs no checkpoint.
    std::uint64_t freed_before = 0;
    std::uint64_t demands = 2;  ///< Backups, defragmentations and compactions. Each may begin with a checkpoint.
    Revision compacted = {};
    std::uint64_t checkpoints = 0;
    std::uint64_t bytes = 0;
  };
  struct Run {
    LogIndex applied;
    std::uint64_t freed = 0;  ///< Records.
    Engine engine = {};
    std::uint64_t syncs_allowed = 0;
    std::uint64_t written_bytes = 0;
    std::map<MemberId, bool> is_blocked = {};  ///< The links, as this member sees them.
    bool may_test_disk = false;  ///< A peer has reported beside a blocked link, so a write without content may follow.
    raft::HardState hard_state = {};
    std::deque<Write> unsynced = {};
    std::uint64_t unsynced_bytes = 0;
    std::uint64_t syncs_awaited = 0;  ///< At most, by the longest queue since it was last empty.
    Spell spell = {};
    std::pair<Term, LogIndex> hash = {};  ///< The last state hash that it has reported.
    std::uint64_t hash_reports = 0;       ///< Of that hash, since a peer has last asked for one.
  };

  /// A checkpoint is due after its interval, or after many changes. It writes each change once.
  void check_checkpoint(const Checkpoint& checkpoint);
  /// The writes of a turn share one sync. A new commit index needs none, unless it commits a change of the members.
  void check_syncs(const Effects& effects);
  /// All writes that wait share one sync.
  void check_group_commit(LogWriteId written);
  void check_messages(const Effects& effects);
  void on_append(MemberId to, const raft::AppendRequest& append);
  /// Further syncs that so many bytes of the log cause: for full batches, and for new segments.
  std::uint64_t syncs_for(std::uint64_t bytes) const;
  void demand(std::uint64_t cost, std::uint64_t bound, std::string_view what);
  const Config& config() const { return subject_.replica().config(); }

  const Subject& subject_;
  Run run_;
  std::uint64_t checkpoints_ = 0;
  std::uint64_t calm_messages_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_COST_COST_H_
