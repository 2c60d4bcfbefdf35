// What may rightly delay or refuse a member's work, judged from outside. The oracles of time ask this class, and never
// the member, so that a bug cannot excuse itself. It knows the plan, the member's inputs and effects, its data, and the
// simulated links. Each answer is a generous upper bound.
#ifndef METASTORE_SIM_ORACLES_LIVENESS_PRESSURE_H_
#define METASTORE_SIM_ORACLES_LIVENESS_PRESSURE_H_

#include <cstdint>
#include <map>
#include <string>

#include "sim/oracles/subject.h"

namespace metastore::sim {

class Pressure {
 public:
  explicit Pressure(const Subject& subject) : subject_(subject) {}

  /// Call these three before those of the oracles.
  void on_booted() { run_ = {}; }
  void on_input(const Input& input);
  void on_turn(const Effects& effects);

  /// The last moment at which unread responses can have made their memory short.
  Instant short_at() const;
  bool is_short() const { return short_at() == subject_.world.now(); }
  /// Whether other responses can fill the connection of this open call.
  bool may_fill_connection(RequestId id) const;
  /// The last moment at which the gateway had a cause to leave a long request unread.
  Instant unread_requests_at() const;
  /// Whether the store can have left less than `percent` of its room, in this turn.
  bool may_be_full(std::uint64_t percent = 0) const { return run_.room_percent <= percent; }
  /// The least of its room that the store can have left, in this turn. Requires: the plan has a memory limit.
  std::uint64_t free_bytes_min() const { return room_bytes() * run_.room_percent / 100; }
  /// Whether it has left at most a twentieth, before and after this turn. New records may use the gaps.
  bool is_nearly_full() const { return run_.room_percent_max <= 5 && run_.gap_bytes == 0; }
  /// Whether the member can have freed its store for a snapshot, in this turn.
  bool may_lack_store() const { return run_.may_lack_store; }

 private:
  /// The responses that a connection has got since its link was last idle.
  struct Unread {
    std::uint64_t bytes = 0;
    Instant produced_at;
  };
  struct Run {
    std::map<RequestId, std::string> addresses;  ///< Of the open calls.
    std::map<std::string, Unread> unread;
    Instant short_at;
    std::uint64_t entries_bytes = 0;  ///< Of the entries that no checkpoint has.
    Instant awaited_log_at;           ///< When a backlog last waited for the log; never(): it still does.
    bool has_backlog = false;         ///< Without sockets, the plan itself charges the memory.
    std::uint64_t gap_bytes = 0;
    std::uint64_t last_room_percent = 100;
    std::uint64_t room_percent = 100;
    std::uint64_t room_percent_max = 100;
    bool is_staging = false;  ///< A snapshot was offered, and none was installed since.
    bool was_staging = false;
    bool may_lack_store = false;
  };

  void see_backlog(const Effects& effects);
  void produce(RequestId id, std::uint64_t bytes);
  /// The last moment at which the member can have held these responses. It may lie ahead.
  Instant unread_until(const std::string& address, const Unread& unread) const;
  std::uint64_t room_bytes() const;
  std::uint64_t room_percent() const;

  const Subject& subject_;
  Run run_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LIVENESS_PRESSURE_H_
