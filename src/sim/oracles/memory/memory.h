// The oracles of the subject `memory` (table.h) that are checked in each turn of one member.
#ifndef METASTORE_SIM_ORACLES_MEMORY_MEMORY_H_
#define METASTORE_SIM_ORACLES_MEMORY_MEMORY_H_

#include <map>
#include <set>
#include <tuple>

#include "sim/oracles/subject.h"

namespace metastore::sim {

class MemoryOracles {
 public:
  explicit MemoryOracles(const Subject& subject) : subject_(subject) {}

  void on_booted() { run_ = {}; }
  void on_input(const Input& input);
  void on_turn(const Effects& effects);
  void count(Counts& counts) const;

 private:
  /// The first cursor of a connection in the queue.
  struct Wait {
    std::uint64_t ticket = 0;
    std::map<std::uint64_t, std::uint64_t> others_bytes = {};  ///< Sent meanwhile, by connection.
  };
  struct Run {
    std::map<RequestId, std::uint64_t> connections;  ///< Of unary calls and backups.
    std::set<RequestId> open;
    /// The open puts and deletes, with the largest reply that needs no credit.
    std::map<RequestId, std::uint64_t> writes;
    bool has_served = false;     ///< Since the replica's pools were checked.
    bool was_connected = false;  ///< Since those of the gateway were.
    std::uint64_t watchers = 0;  ///< When the replica's pools were checked.
    std::set<std::uint64_t> full;
    std::uint64_t answers_bytes = 0;
    bool was_fetched = false;
    std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>
        level;  ///< The size of that pool, its bytes, and the reported ones.
    Instant level_since;
    std::map<std::uint64_t, Wait> waits;
  };

  void check_total();
  /// The gateway must tell the replica when the memory for responses becomes short, or has room again.
  void check_report();
  void check_pools(const Effects& effects);
  bool lacks_credit(std::uint64_t connection) const;
  void check_reply(const Reply& reply, std::uint64_t free_bytes);
  void check_part(std::uint64_t connection, const Chunk& chunk);
  void note_waits();
  void fail(Oracle oracle, const std::string& what) { subject_.verdict.fail({oracle, subject_.world.now(), what}); }

  const Subject& subject_;
  Run run_;
  std::uint64_t contested_parts_ = 0;
  std::uint64_t full_turns_ = 0;
  std::uint64_t idle_replicas_ = 0;
  std::uint64_t idle_gateways_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MEMORY_MEMORY_H_
