#include "core/host/timeline.h"

#include <doctest/doctest.h>

#include <string>

namespace metastore::timeline_test {

using port::Awaited;

Instant at(std::int64_t milliseconds) { return Instant::from_nanoseconds(0) + Duration::milliseconds(milliseconds); }

/// A member with a leader since 0 ms. Its call begins at 10 ms.
struct Turns {
  explicit Turns(bool is_leader) {
    state.is_leader = is_leader;
    turn(0);
  }
  void turn(std::int64_t milliseconds, std::uint64_t Milestones::* rising = nullptr) {
    state.at = at(milliseconds);
    if (rising != nullptr) ++(state.*rising);
    timeline.record(state);
  }
  /// queue, leader, disk, quorum, apply, answer.
  std::string waits(Awaited awaited, std::int64_t now) const {
    const port::Waits waits = timeline.waits(awaited, at(10), at(now));
    std::string text;
    for (const Duration wait : {waits.queue, waits.leader, waits.disk, waits.quorum, waits.apply, waits.answer}) {
      text += (text.empty() ? "" : " ") + std::to_string(wait.milliseconds());
    }
    return text;
  }

  Milestones state;
  Timeline timeline;
};

TEST_CASE("a write waits for its own entry to be durable, committed and applied, whatever later ones do") {
  Turns turns(true);
  turns.turn(11, &Milestones::appended);
  turns.turn(15, &Milestones::appended);
  CHECK(turns.waits(Awaited::entry, 18) == "1 0 7 0 0 0");
  turns.turn(31, &Milestones::persisted);
  turns.turn(331, &Milestones::committed);
  turns.turn(335, &Milestones::applied);
  CHECK(turns.waits(Awaited::applied_entry, 336) == "1 0 20 300 5 0");
  CHECK(turns.waits(Awaited::entry, 900) == "1 0 20 300 4 565");
}

TEST_CASE("a follower's write waits for the leader, and not for a disk that the quorum has overtaken") {
  Turns turns(false);
  turns.turn(10);
  // That of another client.
  turns.state.persisted = turns.state.committed = turns.state.applied = 1;
  turns.turn(12, &Milestones::appended);
  turns.turn(50, &Milestones::appended);
  turns.state.applied = 2;
  turns.turn(53, &Milestones::committed);
  CHECK(turns.waits(Awaited::applied_entry, 53) == "0 40 3 0 0 0");
}

TEST_CASE(
    "a linearizable read waits for an election, its round and the entries before it; a serializable one does not") {
  Turns turns(false);
  turns.turn(10, &Milestones::begun);
  turns.state.has_leader = false;
  turns.turn(20, &Milestones::confirmed);
  CHECK(turns.waits(Awaited::round, 500) == "0 490 0 0 0 0");
  turns.state.has_leader = true;
  turns.state.ready = 1;
  turns.turn(1'010, &Milestones::begun);
  turns.turn(1'030, &Milestones::confirmed);
  turns.turn(1'033, &Milestones::ready);
  CHECK(turns.waits(Awaited::round, 1'040) == "0 1000 0 20 3 7");
  CHECK(turns.waits(Awaited::nothing, 1'040) == "0 0 0 0 0 1030");
}

}  // namespace metastore::timeline_test
