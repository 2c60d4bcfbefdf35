// Tells the PromptnessOracle (liveness/prompt-responses) about the calls of one member, and what each of them needs.
// Calls that wait for another client are left out: large transactions, which take turns; changes of members and of the
// leader; defragmentations and physical compactions, which wait for readers; and calls with keys or values
// in their responses, while unread responses can fill the memory.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_OBSERVER_H_
#define METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_OBSERVER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "sim/oracles/liveness/pressure.h"
#include "sim/oracles/liveness/promptness.h"

namespace metastore::sim {

class PromptnessObserver {
 public:
  PromptnessObserver(const Subject& subject, const Pressure& pressure, PromptnessOracle& promptness)
      : subject_(subject), pressure_(pressure), promptness_(promptness) {}

  void on_booted() { run_ = {}; }
  void on_input(const Input& input);
  void on_turn(const ReplicaStatus& status, const Effects& effects);
  void count(Counts& counts) const;

  /// The last moment at which the member was paused, fetched a value, checked a password, installed a snapshot, or had
  /// work left for a lagging task.
  Instant busy_at() const;
  /// The last moment at which it had a cause to send nothing on an open stream, on a new one, or for a unary call.
  Instant stream_excused_at() const { return std::max(busy_at(), pressure_.short_at()); }
  Instant request_excused_at() const { return std::max(stream_excused_at(), pressure_.unread_requests_at()); }
  Instant call_excused_at() const;
  const mvcc::Store& store() const { return subject_.replica().store(); }

 private:
  struct Run {
    std::map<RequestId, kv::Method> calls;           ///< All unary ones.
    std::set<RequestId> unconfirmed;                 ///< Reads that may still need the leader.
    std::vector<RequestId> local;                    ///< Those of this turn that need it only to learn of a token.
    std::map<RequestId, std::uint64_t> keep_alives;  ///< Without a response, by stream.
    std::set<Waiting::Key> renewable;                ///< Confirmed keep-alives that the last turn has left waiting.
    LogIndex applied;
    LogIndex committed;
    Term applied_term;
    Instant worked_at;
    Instant held_at;  ///< When `calls` last had a call.
  };

  void on_request(const ClientRequest& request);
  /// None if the call may wait for another client.
  std::optional<Need> need_of(const ClientRequest& request) const;
  /// Returns whether it was timed.
  bool stop_timing(RequestId id);
  void forget(RequestId id);
  /// A keep-alive may wait for the lease checkpoint under way, but not for a later one. On slow disks, it would time
  /// out before the bound shows that.
  void check_overtaking(const Effects& effects);
  void see_reads();
  void see_waits_for_clients(const ReplicaStatus& status);
  void see_log(const ReplicaStatus& status, const Effects& effects);
  bool is_installing() const { return run_.applied < subject_.replica().raft().compacted_index(); }

  const Subject& subject_;
  const Pressure& pressure_;
  PromptnessOracle& promptness_;
  Run run_;
  std::uint64_t installs_beside_reads_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_PROMPTNESS_OBSERVER_H_
