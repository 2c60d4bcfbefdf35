// Loses, repeats and delays whole messages between a member and its peer link. A delayed message may arrive after the
// run of the member that sent it. A real network that keeps the order of bytes does less than that, but the laws of the
// boundary allow it (effects.h). All other messages, and the delayed ones in the end, travel over the production link.
// Only SnapshotDamage may change a message.
#ifndef METASTORE_SIM_CLUSTER_MESSAGE_FAULTS_H_
#define METASTORE_SIM_CLUSTER_MESSAGE_FAULTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "core/base/prng.h"
#include "core/host/port/executors.h"
#include "core/replica/boundary/peer_messages.h"
#include "sim/cluster/snapshot_damage.h"
#include "sim/plan/plan.h"
#include "sim/world/world.h"

namespace metastore::sim {

struct MessageFaultCounts {
  std::uint64_t sent = 0;
  std::uint64_t lost = 0;
  std::uint64_t damaged = 0;
  std::uint64_t repeated = 0;
  std::uint64_t late = 0;
  std::uint64_t handed_over_late = 0;  ///< Late and repeated messages that became due.
};

/// One for each machine. It outlives the runs of the machine's member.
class MessageFaults final : public port::PeerExecutor {
 public:
  MessageFaults(World& world, const MessageFaultRates& faults, Prng prng);
  ~MessageFaults();
  MessageFaults(const MessageFaults&) = delete;
  MessageFaults& operator=(const MessageFaults&) = delete;

  void damage_snapshots_with(SnapshotDamage& damage) { snapshot_damage_ = &damage; }
  void open(port::PeerExecutor& link) { link_ = &link; }
  void close();
  /// The member is paused, or resumes. Late messages wait until it does.
  void pause() { is_paused_ = true; }
  void resume();
  /// From now on, no message is lost, repeated or late.
  void heal() { faults_ = {}; }
  void drop_late();

  void send(std::vector<Envelope> messages) override;
  void set_peers(std::vector<Peer> peers) override;
  void set_reports(const HealthReports& reports) override { link_->set_reports(reports); }
  /// The peer is found at `url`, whatever the member table says.
  void redirect(MemberId peer, std::string url) { urls_[peer] = std::move(url); }

  bool holds_vote_for(MemberId candidate) const;
  const MessageFaultCounts& counts() const { return counts_; }

 private:
  class Late;

  void hold(Envelope message);
  void hand_over(std::uint64_t late);

  World& world_;
  MessageFaultRates faults_;
  Prng prng_;
  MessageFaultCounts counts_;
  SnapshotDamage* snapshot_damage_ = nullptr;
  port::PeerExecutor* link_ = nullptr;
  std::map<std::uint64_t, std::unique_ptr<Late>> late_;
  std::map<MemberId, std::string> urls_;
  std::uint64_t next_late_ = 1;
  bool is_paused_ = false;
  std::vector<std::uint64_t> held_;  ///< Late messages that became due during a pause.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_MESSAGE_FAULTS_H_
