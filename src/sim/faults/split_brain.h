// Splits a cluster into two groups that each have a leader, and asks both leaders for changes of members. The leader is
// cut off, alone or with a minority. As soon as the others have elected a new leader, the network is often split again
// along another line; at the end it is restored. If the leader is the only voter, it crashes instead, right after it
// has received a change. This tests changes that are overwritten, and two changes made without knowledge of each other.
// Source: the bug of single-server changes (Ongaro, raft-dev, 2015-07-10).
#ifndef METASTORE_SIM_FAULTS_SPLIT_BRAIN_H_
#define METASTORE_SIM_FAULTS_SPLIT_BRAIN_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/prng.h"
#include "sim/faults/fault_context.h"
#include "sim/faults/operator.h"
#include "sim/faults/partitions.h"
#include "sim/world/calling.h"
#include "sim/world/counts.h"

namespace metastore::sim {

struct SplitBrainCounts {
  std::uint64_t split_brains = 0;
  std::uint64_t led_twice = 0;  ///< Split brains in which the others elected a leader.
  std::uint64_t torn = 0;       ///< Of these, those in which the new leader lost a part of its group at once.
  std::uint64_t changes = 0;    ///< Changes that were requested meanwhile.
  std::uint64_t floods = 0;     ///< Split brains in which the old leader received more requests than it could commit.
  std::uint64_t lone = 0;       ///< Crashes of an only voter that had just been asked to add a member.
};

class SplitBrain final : private FaultContext, private port::Task {
 public:
  SplitBrain(const FaultContext& context, Operator& an_operator, Partitions& partitions);

  /// This machine's member has become leader.
  void on_leader(std::uint64_t number);
  void retire();
  /// Adds its rows.
  void count(Counts& counts) const;

 private:
  using Numbers = std::vector<std::uint64_t>;

  void run() override;
  void begin();
  /// Runs just after the others have elected a leader.
  void go_on();
  void end();
  /// Asks for some changes, mostly of members that the asked one cannot reach.
  void ask_for_changes(std::uint64_t asked, const Numbers& away);
  std::optional<ChangeMembers> draw_change(std::uint64_t asked, const Numbers& away);
  void flood();
  void strike(std::uint64_t number);
  /// Moves `count` drawn numbers out of `numbers` into a group of their own.
  Numbers take_some(Numbers& numbers, std::uint64_t count);
  void wait(Duration longest);
  /// Whether the members that were cut off need a snapshot by now.
  bool is_left_behind() const;

  Operator& operator_;
  Partitions& partitions_;
  Prng prng_;
  Prng floods_;
  Calling<&SplitBrain::go_on> going_on_{*this};
  Timer timer_;
  Timer continuation_;
  std::uint64_t left_;
  std::uint64_t deposed_ = 0;  ///< The leader from before the current split brain; 0 if there is none.
  std::uint64_t elected_ = 0;  ///< The leader that the others have elected since.
  bool is_removing_ = false;   ///< Both leaders are asked for removals.
  bool is_short_ = false;      ///< The split ends as soon as the members that were cut off have fallen behind.
  Instant until_;
  SplitBrainCounts counts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_FAULTS_SPLIT_BRAIN_H_
