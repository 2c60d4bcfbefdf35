// One simulated machine and its running member, which is built from the production code over simulated ports. The
// member can be stopped, paused, killed, or lose its power. All its inputs and effects go into the rolling hash and to
// its oracles. Disks holds its data, Launcher starts its process, and Workers has its threads.
#ifndef METASTORE_SIM_CLUSTER_MACHINE_H_
#define METASTORE_SIM_CLUSTER_MACHINE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/host/port/executors.h"
#include "core/host/port/loop.h"
#include "server/member.h"
#include "sim/cluster/disks.h"
#include "sim/cluster/launcher.h"
#include "sim/cluster/message_faults.h"
#include "sim/cluster/surroundings.h"
#include "sim/cluster/trace_disk.h"
#include "sim/cluster/workers.h"
#include "sim/oracles/archive/archive_disk.h"
#include "sim/oracles/raft/own_commands.h"
#include "sim/oracles/storage/disks.h"
#include "sim/oracles/suite/member_oracles.h"
#include "sim/oracles/suite/oracles.h"
#include "sim/plan/addresses.h"
#include "sim/plan/origin.h"
#include "sim/plan/plan.h"
#include "sim/transport/client_transport.h"
#include "sim/world/calling.h"
#include "sim/world/counts.h"
#include "sim/world/crypto_sim.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"
#include "sim/world/trace_log.h"
#include "sim/world/world.h"

namespace metastore::sim {

class Machine final : private port::Supervisor, private port::Observer, private port::Logger {
 public:
  /// `transport` carries the requests of clients to this machine's member.
  Machine(const Surroundings& surroundings, ClientTransport& transport, std::uint64_t number);
  ~Machine() override;
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  /// The member was added to the cluster, and may be started on a disk of its own. Requires: !is_admitted().
  void admit(MemberId id);
  MemberId id() const { return disks_.id(); }
  /// The URL at which its member listens to peers from its next start on.
  const std::string& peer_url() const { return peer_url_; }
  void set_peer_url(const std::string& url);
  bool is_at_former_url() const { return !is_down() && booted_url_ != peer_url_; }
  /// Whether it has a member that was not removed, or that has not learned of its removal.
  bool is_admitted() const { return is_admitted_; }
  /// The member was removed, and is asked to stop for good. Requires: !is_down().
  void dismiss();
  /// The member is killed, and never starts again.
  void give_up();
  /// The former members of this machine, which were removed and have stopped.
  const std::vector<MemberId>& former() const { return former_; }
  /// Whether its member was not in the initial cluster.
  bool is_newcomer() const { return is_newcomer_; }

  auto& disks(this auto& self) { return self.disks_; }
  auto& launcher(this auto& self) { return self.launcher_; }

  /// The launcher calls these two at the end of a start. `damaged_path`: see Launcher::boot().
  Status<server::BootError> boot_member(const server::MemberOptions& options, const MemberSettings& settings);
  void on_boot_refused(const server::BootError& error, std::string_view damaged_path);
  /// Failed boots count too.
  std::uint64_t boots() const { return boots_; }
  std::uint64_t replies() const { return replies_; }
  /// Asks the process to stop. It ends once it has replied to all requests.
  void drain();
  /// Kills the process. What it wrote stays with the operating system.
  void kill();
  void power_off();

  /// Replaces the disk by an empty one, or the empty one by the original disk. Requires: is_down().
  void swap_disk();
  /// Kills the process, and replaces its files by an older copy. Requires: !is_down().
  void roll_back(const FilesSim& copy);
  /// Whether `peer` has applied the removal of the id that this machine had at its last loss.
  bool is_known_as_replaced_by(const Machine& peer) const {
    return disks_.doubted() && !peer.is_down() && peer.members().removed().contains(*disks_.doubted());
  }
  bool was_replaced() const { return was_replaced(disks_.id()); }
  bool was_replaced(MemberId id) const { return around_.oracles.raft().replaced.contains(id); }
  /// Delays the next job of the disk, for the log or for the engine, by `stall`. Requires: !is_down().
  void stall(Duration stall, bool is_engine) { (is_engine ? workers_.engine() : workers_.log()).stall_next(stall); }

  void stall_fetches(Duration stall) { workers_.stall_fetches(stall); }
  /// Suspends the process for `length`. Its clock and its operating system continue. Requires: !is_down().
  void pause(Duration length);
  /// Resumes the process if it is paused.
  void resume();
  bool is_paused() const { return paused_at_.has_value(); }
  /// Its last boot, or the end of its last pause.
  Instant steady_since() const { return subject_.steady_since; }
  /// Moves the wall clock forward, or back if `by` is negative.
  void jump(Duration by);

  /// Call this after each event. It cleans up a member that failed, stopped or lost its power. True if the member went
  /// down.
  bool settle();
  bool is_down() const { return member_ == nullptr; }
  /// Whether it accepts the connections of clients.
  bool is_ready() const { return run_.is_ready; }
  bool is_draining() const { return run_.is_draining; }
  /// Whether the member has begun to stage or install a part of a snapshot since the last call.
  bool take_image_step() { return std::exchange(run_.has_image_step, false); }
  /// Whether the member was offered a snapshot since the last call.
  bool take_offer() { return std::exchange(run_.has_offer, false); }
  /// Whether its log has restarted at the mark of a snapshot since the last call.
  bool take_installing() { return std::exchange(run_.has_begun_installing, false); }
  /// Whether a member has booted on a disk for the first time since the last call.
  bool take_first_boot() { return std::exchange(run_.is_first_boot, false); }
  /// Whether the member became leader since the last call.
  bool take_leadership() { return std::exchange(run_.has_begun_to_lead, false); }
  /// The last peer that the member has told to campaign since the last call, or 0.
  MemberId take_successor() { return std::exchange(run_.successor, {}); }
  /// From now on, none of its messages to peers is lost, repeated or late, and its archive works.
  void heal() {
    message_faults_.heal();
    snapshot_damage_.heal();
    archive_.heal();
  }
  ArchiveDisk& archive() { return archive_; }
  /// Whether its archive can restore this entry, or there is no archive. Requires: !is_down().
  bool has_archived(LogIndex index) const {
    return member_->archiver() == nullptr ||
           (archive_.is_compared() && member_->archiver()->figures().restorable >= index);
  }
  void drop_late_messages() { message_faults_.drop_late(); }
  /// Drops those too, and its disk stalls no more. Returns when the stalls under way are over.
  Instant calm_down();

  /// The state of its member for the service oracle, without `speaks_to`. Requires: !is_down().
  /// The last checkpoint of this run. A restart applies the later entries again.
  LogIndex checkpointed() const { return member_oracles_.checkpointed(); }
  RunningMember running_member() const { return member_oracles_.running_member(); }
  /// Null while it owes its clients nothing: it is down, paused or stopping, or does not accept them yet.
  const PromptnessObserver* serving() const;
  /// Whether its member believes that it is connected to `peer`. Requires: !is_down().
  bool is_connected(MemberId peer) const { return member_->peer_link().is_connected(peer); }

  /// Requires: !is_down().
  ReplicaStatus status() const { return member_->replica().status(); }
  /// The newest entry that was removed from its log. Requires: !is_down().
  LogIndex compacted_index() const { return member_->replica().raft().compacted_index(); }
  /// Requires: !is_down().
  const Members& members() const { return member_->replica().members(); }
  /// The sets of voters that its member may use now or after its next start: those of its log and of its member table,
  /// as of the last time that it ran.
  std::vector<std::vector<MemberId>> configurations() const;
  /// Whether it knows the data ids of all members. Requires: !is_down().
  bool knows_all_members() const;
  FilesSim& files() { return disks_.files(); }
  const FilesSim& files() const { return disks_.files(); }
  /// Runs the member's own checks, which walk over all its state. Requires: !is_down().
  void check_invariants() const { member_->replica().check_invariants(); }
  const MessageFaultCounts& messages() const { return message_faults_.counts(); }
  bool holds_vote_for(MemberId candidate) const { return message_faults_.holds_vote_for(candidate); }
  /// Requires, for both: !is_down().
  const Replica& replica() const { return member_->replica(); }
  bool was_memory_full() const { return was_memory_full_; }
  const Subject& subject() const { return subject_; }
  const storage::Scrub& scrub() const { return *member_->scrub(); }
  const net::PeerLink& peer_link() const { return member_->peer_link(); }
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  /// What has happened since the member started.
  struct Run {
    bool is_ready = false;
    bool is_removed = false;
    bool is_draining = false;
    bool is_drained = false;
    bool has_failed = false;
    Term led_term;  ///< The latest term that it led.
    MemberId successor;
    OwnCommands own_commands;
    // The faults take these, to strike at the worst moment.
    bool is_first_boot = false;
    bool has_image_step = false;
    bool has_offer = false;
    bool has_begun_installing = false;
    bool has_begun_to_lead = false;
  };

  class Drained final : public port::Task {
   public:
    explicit Drained(bool& is_drained) : is_drained_(is_drained) {}
    void run() override { is_drained_ = true; }

   private:
    bool& is_drained_;
  };

  void member_failed(const port::StorageError& error) override;
  void member_ready() override { run_.is_ready = true; }
  void member_removed() override { dismiss(); }
  void on_input(const Input& input) override;
  void on_effects(const Effects& effects) override;
  void log(const std::vector<LogLine>& lines) override;

  void clear();

  Surroundings around_;
  ClientTransport& transport_;
  std::uint64_t number_;
  std::string peer_url_ = peer_url_of(number_);
  std::string booted_url_;
  const std::string name_;
  const std::unique_ptr<port::Network> network_;
  SnapshotDamage snapshot_damage_{around_.plan.damaged_snapshot_percent,
                                  Prng(around_.plan.seed, "snapshots of " + name_),
                                  around_.oracles.causes().damaged_snapshots};
  MessageFaults message_faults_;
  std::uint64_t boots_ = 0;
  std::uint64_t replies_ = 0;
  Disks disks_{around_, number_, boots_};
  ArchiveDisk archive_{around_.plan, around_.world, number_};
  CryptoSim crypto_;
  std::unique_ptr<LoopSim> loop_;
  std::unique_ptr<server::LocalMember> member_;
  Workers workers_{around_.plan, around_.world};
  std::optional<server::StoragePorts> idle_storage_;  ///< Owns the workers if the member stores nothing.
  TraceDisk trace_{around_.plan, name_};
  std::optional<Instant> paused_at_;
  Calling<&Machine::resume> resuming_{*this};
  Timer resumption_;
  Duration jumped_;
  bool is_admitted_ = false;
  Launcher launcher_{around_, number_, *this, disks_, *network_, *this};
  bool is_calm_ = false;
  bool was_memory_full_ = false;
  bool is_newcomer_;
  std::vector<MemberId> former_;
  Run run_;
  Drained drained_{run_.is_drained};
  std::vector<std::vector<MemberId>> last_configurations_;
  Subject subject_{around_.plan, around_.world, around_.history, around_.oracles, number_};
  MemberOracles member_oracles_{subject_, around_.oracles};
  DiskOracle disk_oracle_;
  std::uint64_t failed_first_boots_ = 0;
  std::uint64_t downgrades_ = 0;
  std::map<std::string, std::uint64_t, std::less<>> facts_;
  std::string encoded_;  ///< Scratch.
};

/// The machine whose member leads. If several do, the one with the latest term. A paused member may only believe that
/// it leads.
std::optional<std::uint64_t> leading_machine(const std::vector<std::unique_ptr<Machine>>& machines);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLUSTER_MACHINE_H_
