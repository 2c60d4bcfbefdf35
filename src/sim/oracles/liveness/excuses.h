// The oracle liveness/no-self-made-fault. Other oracles excuse a member for a full queue, a slow disk, a snapshot, a
// space alarm or its removal. The member reports all of these itself, so a bug could make its own excuse. This oracle
// traces each of them to the plan: to a drawn limit, to a disk that is really at work, or to an operator's request.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_EXCUSES_H_
#define METASTORE_SIM_ORACLES_LIVENESS_EXCUSES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "sim/oracles/liveness/pressure.h"

namespace metastore::sim {

/// What has happened on any member, and can be a cause on all others.
struct SharedCauses {
  std::set<MemberId> removals_asked;
  std::set<std::pair<Term, std::uint64_t>> damaged_snapshots;  ///< By the term and the image of their offers.
  bool has_memory_filled = false;
  std::uint64_t store_bytes_max = 0;
  std::uint64_t request_cost_max = 0;
};

/// Checks one run of a member.
class ExcuseOracle {
 public:
  ExcuseOracle(const Subject& subject, const Pressure& pressure, SharedCauses& causes)
      : subject_(subject), pressure_(pressure), causes_(causes) {}

  void on_input(const Input& input);
  /// Returns what is wrong, or "". So do the private functions.
  std::string_view on_turn(const ReplicaStatus& status, const Effects& effects);

 private:
  std::string_view check_workers(const Effects& effects);
  /// Entries and gets never wait for the bulk fetches of lists. Only a write with ignore_value waits for a checkpoint.
  std::string_view check_fetches(const ReplicaStatus& status, const Effects& effects);
  std::string_view check_queues(const Effects& effects);
  std::string_view check_snapshots(const ReplicaStatus& status, const Effects& effects);
  /// A leader keeps the entries after a snapshot for a peer that answers, however little memory it has.
  std::string_view check_held_entries(const Effects& effects);
  /// It keeps the compacted records for a voter until its memory is tight.
  std::string_view check_held_records(const Effects& effects);
  /// A member may refuse only an outdated or damaged snapshot.
  std::string_view check_offer(const ReplicaStatus& status, const Effects& effects) const;
  std::string_view check_alarms(const ReplicaStatus& status);
  std::string_view check_removal(const Effects& effects) const;

  const Subject& subject_;
  const Pressure& pressure_;
  SharedCauses& causes_;
  LogWriteId write_begun_;
  LogWriteId write_done_;
  std::uint64_t fetches_ = 0;              ///< Under way.
  std::set<std::uint64_t> light_fetches_;  ///< Their ids, without the bulk fetches.
  std::uint64_t overflowed_ = 0;
  std::uint64_t queued_bytes_ = 0;        ///< For all peers, with the messages of the last turn.
  std::optional<Envelope> offer_;         ///< The last offer of a snapshot to this member.
  std::map<MemberId, LogIndex> offered_;  ///< The snapshots that this member is sending.
  std::uint64_t failed_snapshots_ = 0;    ///< For voters.
  bool has_lost_entries_ = false;
  bool is_still_full_ = false;  ///< Its memory was full, and it has freed little since.
  LogIndex compacted_ = subject_.replica().raft().compacted_index();
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_EXCUSES_H_
