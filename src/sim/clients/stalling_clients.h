// Clients that take a member's memory and then stall. They come in groups, one client after another, so that the
// member must choose among them. They only read, so the history does not need them. Like the users, they follow from
// the seed and are not written down as actions.
#ifndef METASTORE_SIM_CLIENTS_STALLING_CLIENTS_H_
#define METASTORE_SIM_CLIENTS_STALLING_CLIENTS_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "sim/clients/client.h"
#include "sim/cluster/machine.h"
#include "sim/oracles/memory/evictions.h"

namespace metastore::sim {

class StallingClients {
 public:
  StallingClients(Stage& stage, ClientTransports& transports, const std::vector<std::unique_ptr<Machine>>& machines);
  ~StallingClients();

  /// Call it after each event.
  void on_event();
  bool is_idle() const { return !timer_.is_pending(); }
  void count(Counts& counts) const;

 private:
  class Line;

  void act();
  void begin_group();
  void add_client();
  Duration stall_time() const;
  Machine& machine() const { return *machines_[member_ - 1]; }

  Stage& stage_;
  ClientTransports& transports_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Prng prng_;
  Calling<&StallingClients::act> acting_{*this};
  Timer timer_;
  std::uint64_t groups_ = 0;
  int final_attempts_ = 0;
  std::uint64_t evicted_ = 0;
  // Of the current group.
  std::optional<EvictionOracle> oracle_;
  std::uint64_t member_ = 0;
  Instant member_steady_since_;
  Stall usual_stall_ = Stall::unfinished_requests;
  std::uint64_t clients_left_ = 0;
  Instant comes_at_;
  Instant leaves_at_;
  Duration overstay_;  ///< Only during the workload.
  std::vector<std::unique_ptr<Line>> lines_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_CLIENTS_STALLING_CLIENTS_H_
