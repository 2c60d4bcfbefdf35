// liveness/prompt-responses for long work. The other oracles of time restart their clocks at each step of it, so they
// accept a job that takes a round trip for each part. Here the cluster is calm and its links are long. After the
// checkup, it gets one job after another, each of hundreds of parts, and has a few round trips and syncs for each.
#ifndef METASTORE_SIM_FAULTS_BULK_JOBS_H_
#define METASTORE_SIM_FAULTS_BULK_JOBS_H_

#include <string_view>

#include "sim/faults/fault_context.h"
#include "sim/faults/operator.h"

namespace metastore::sim {

class BulkJobs final : private FaultContext, private port::Task {
 public:
  BulkJobs(const FaultContext& context, Operator& cluster_operator)
      : FaultContext(context), operator_(cluster_operator) {}

  void begin() {
    await(&BulkJobs::stop_follower);
    run();
  }
  bool has_begun() const { return leader_ > 0 || is_over(); }
  bool is_over() const { return step_ == nullptr; }
  void count(Counts& counts) const;

 private:
  /// A step is repeated until it names the next one.
  using Step = void (BulkJobs::*)();

  void run() override;
  /// The step has so many round trips and as many syncs, after a heartbeat. Others have as long as they need.
  void await(Step step, std::string_view job = "", std::int64_t rounds = 1'000);
  void submit(const Request& request);
  void put(std::uint64_t count);
  std::int64_t leases() const;

  void stop_follower();
  void start_follower();
  void see_follower();
  void see_caught_up();
  void see_granted();
  void see_first_expiry();
  void see_last_expiry();
  void see_learner();
  void promote();

  Operator& operator_;
  const Duration round_trip_ = plan_.peers.network.delay_max * 2;
  Timer timer_;
  Step step_ = &BulkJobs::stop_follower;
  std::string_view job_;
  Instant began_;
  Instant due_ = Instant::never();
  std::uint64_t leader_ = 0;
  std::uint64_t follower_ = 0;
  LogIndex target_;
  std::uint64_t puts_ = 0;
  std::uint64_t timed_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_BULK_JOBS_H_
