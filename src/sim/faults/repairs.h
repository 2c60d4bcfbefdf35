// Faults that a cluster must find by itself: damage under a running member, a second cluster, and a state that differs.
// They come one at a time after the checkup, when nothing else fails. Among other faults nearly any reaction would be
// right, and an alarm would stop all clients. Here only one reaction is right, and it must come within a bound. They
// follow from the plan alone, so a scenario needs no action.
#ifndef METASTORE_SIM_FAULTS_REPAIRS_H_
#define METASTORE_SIM_FAULTS_REPAIRS_H_

#include <optional>
#include <set>
#include <string>

#include "sim/clients/backup_call.h"
#include "sim/faults/disk_losses.h"
#include "sim/faults/fault_context.h"
#include "sim/faults/partitions.h"

namespace metastore::sim {

class Repairs final : private FaultContext, private port::Task {
 public:
  Repairs(const FaultContext& context, Partitions& partitions, Operator& cluster_operator, DiskLosses& disk_losses)
      : FaultContext(context), partitions_(partitions), operator_(cluster_operator), disk_losses_(disk_losses) {}

  /// `bound`: how long each step may take.
  void begin(Duration bound);
  bool has_begun() const { return bound_ > Duration(); }
  bool is_over() const { return has_begun() && step_ == nullptr; }
  void count(Counts& counts) const;

 private:
  /// A step is repeated until it names the next one.
  using Step = void (Repairs::*)();

  void run() override;
  void await(Step step, std::string_view what);
  void go_on() { await(&Repairs::begin_next, "the members come to rest"); }
  void end() { step_ = nullptr; }
  void fail(const std::string& what);

  void begin_next();
  void damage();
  void see_backup();
  void see_scrub();
  void see_mended();
  void grow();
  void await_refusal(Step step, std::string_view what);
  bool is_refused() const { return victim().launcher().second_cluster_refusals() > refusals_; }
  void see_first_start();
  void see_start_out_of_reach();
  void split_off();
  void see_second_cluster();
  void see_second_cluster_end();
  void see_marked_start();
  void corrupt();
  void see_verdict();
  /// Whether only the suspects have an alarm or refuse keys. Otherwise it fails the run.
  bool check_sides();
  void tempt_victim();
  void see_exclusion();
  void see_restart();
  void see_replacement();

  /// Whether all listed members serve under one leader. Sets `leader_`.
  bool is_at_rest();
  /// Requires: is_at_rest().
  void choose(std::uint64_t victim);
  std::uint64_t draw_running(std::uint64_t except = 0);
  Machine& victim() const { return machine_at(victim_); }
  bool has_taken(Duration time) const { return world_.now() >= since_ + time; }

  Partitions& partitions_;
  Operator& operator_;
  DiskLosses& disk_losses_;
  Prng prng_{plan_.seed, "repairs"};
  Timer timer_;
  Duration bound_;
  Step step_ = nullptr;
  std::string_view awaited_;
  Instant since_;    ///< The beginning of the step.
  Instant asks_at_;  ///< The next request of the step.
  bool will_damage_ = plan_.ends_with_scrub;
  bool will_split_ = plan_.ends_with_second_cluster;
  bool will_corrupt_ = plan_.ends_with_corruption;
  std::uint64_t leader_ = 0;
  std::uint64_t victim_ = 0;
  MemberId victim_id_;
  std::size_t voters_ = 0;
  bool is_replaceable_ = false;
  std::uint64_t passes_ = 0;     ///< Of the victim's scrub, before the damage.
  std::set<MemberId> suspects_;  ///< They must serve no keys, and get the alarm unless the start finds them.
  bool is_outvoted_ = false;
  bool may_get_majority_ = false;     ///< If the member that is down came back.
  bool may_have_voted_ = false;       ///< That member has hashed a point that the victim hashes again.
  std::uint64_t boots_ = 0;           ///< Of the victim, before the fault.
  std::string_view cause_;            ///< The mark of the replacement under way.
  std::optional<BackupCall> backup_;  ///< Of the damaged victim.
  std::uint64_t restored_ = 0;
  std::optional<std::uint64_t> stray_boots_max_;  ///< Of the victim, while it must not serve a second cluster.
  std::uint64_t refusals_ = 0;                    ///< Of the victim's starts, before the step.
  bool has_plain_flags_ = false;
  Counts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_REPAIRS_H_
