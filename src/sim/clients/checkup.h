// The oracle liveness/every-call-works: liveness at the client, for every kind of call. At the end of a run the cluster
// is whole and its history is checked. A client then makes the calls of checkup_script.txt, over the connections that
// the run has left. Each must get its answer in time, and only a drawn limit is an excuse.
#ifndef METASTORE_SIM_CLIENTS_CHECKUP_H_
#define METASTORE_SIM_CLIENTS_CHECKUP_H_

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "sim/clients/client.h"
#include "sim/clients/probe.h"
#include "sim/cluster/machine.h"

namespace metastore::sim {

class Checkup {
 public:
  Checkup(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines)
      : stage_(stage), transports_(transports), machines_(machines), prng_(stage.plan.seed, "checkup") {}

  /// Each step must be done within `bound`.
  void begin(Duration bound);
  bool has_begun() const { return bound_ > Duration(); }
  /// Call it after each event. Returns whether all calls have their answers.
  bool go_on();
  void count(Counts& counts) const;

 private:
  void wake() {}
  void pause(Duration length) { timer_ = stage_.world.after(length, waking_); }
  /// Chooses a voter once all have had the same leader for a while.
  void choose_member();
  void check_probes();
  /// What a member still holds in vain, as a sentence. Empty once each member was seen to hold nothing.
  /// They may never be idle at the same moment, because their archives keep reading.
  std::string find_leftover();
  void take_line(std::string line);
  bool applies(std::string_view section);
  std::string with_values(std::string line);
  void fail(const std::string& what);
  Machine& member() const { return *machines_[member_ - 1]; }

  Stage& stage_;
  ClientTransports& transports_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Prng prng_;
  Duration bound_;
  Instant stepped_at_;
  Calling<&Checkup::wake> waking_{*this};
  Timer timer_;
  std::deque<std::string> lines_;
  std::list<Probe> probes_;
  const Probe* awaited_ = nullptr;  ///< The next line waits for it.
  std::uint64_t member_ = 0;        ///< The numbers of machines.
  std::uint64_t leader_ = 0;
  std::uint64_t successor_ = 0;
  std::int64_t revision_ = 0;
  std::string token_;  ///< Of the last login.
  std::uint64_t keys_ = 0;
  std::size_t idle_machines_ = 0;
  bool is_skipping_ = false;
  bool is_leader_changing_ = false;
  std::uint64_t answered_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_CHECKUP_H_
