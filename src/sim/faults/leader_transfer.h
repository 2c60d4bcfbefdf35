// Moves leadership without a crash, by asking the leader now and then to transfer it to another member. In some seeds
// the old leader is cut off from its successor. Until it notices, there are two leaders, and a client may renew a lease
// at the old one after the new one has ended it. In others the successor cannot be reached, so the transfer fails.
#ifndef METASTORE_SIM_FAULTS_LEADER_TRANSFER_H_
#define METASTORE_SIM_FAULTS_LEADER_TRANSFER_H_

#include <cstdint>
#include <optional>

#include "core/base/prng.h"
#include "sim/clients/lease_client.h"
#include "sim/faults/fault_context.h"
#include "sim/faults/partitions.h"
#include "sim/world/counts.h"

namespace metastore::sim {

struct LeaderTransferCounts {
  std::uint64_t moves = 0;
  std::uint64_t deposed = 0;  ///< Leaders that still believed to lead while another one did.
};

class LeaderTransfer final : private FaultContext, private port::Task {
 public:
  /// The clients through which it sends its requests.
  struct Hands {
    Client* client = nullptr;
    LeaseClient* lease_client = nullptr;
    std::uint64_t lease_client_id = 0;
  };

  /// Draws nothing before begin().
  LeaderTransfer(const FaultContext& context, Partitions& partitions);

  /// Requires: the plan has leader transfers.
  void begin(const Hands& hands);
  void perform(const MoveLeader& move);
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  /// The deposed leader, and the requests sent to it meanwhile.
  struct Contest {
    std::uint64_t deposed = 0;
    Instant until;
    bool has_revoked = false;
  };

  void run() override;
  void begin_contest(std::uint64_t leader, std::uint64_t successor);
  /// Asks for a transfer to a member that the leader cannot reach, while clients go on writing.
  void begin_in_vain(std::uint64_t leader, std::uint64_t successor);
  /// Whether the successor's log is up to date. Only then is it told to take over, although the leader no longer
  /// receives messages.
  bool is_level(std::uint64_t leader, std::uint64_t successor) const;
  void go_on(Contest& contest);
  void look_soon();
  template <typename Kind>
  void decide(const Kind& kind);
  std::uint64_t draw_successor(std::uint64_t leader);

  Partitions& partitions_;
  Hands hands_;
  Prng prng_;
  Timer turn_;
  std::int64_t lease_ = 0;  ///< The latest lease that it has asked for.
  std::optional<Contest> contest_;
  std::uint64_t moves_left_;
  LeaderTransferCounts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_LEADER_TRANSFER_H_
