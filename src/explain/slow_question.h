// `explain --slower-than`: each unary call that the replica held for longer, and where it waited. A call is in one
// stage at a time. A write's stages follow from its entry, which is known only when it is applied.
#ifndef METASTORE_EXPLAIN_SLOW_QUESTION_H_
#define METASTORE_EXPLAIN_SLOW_QUESTION_H_

#include <array>
#include <map>
#include <set>

#include "explain/fact.h"

namespace metastore::explain {

class SlowQuestion {
 public:
  /// An empty `client` stands for all. Its bytes outlive this.
  SlowQuestion(Duration limit, std::string_view client, Window window)
      : limit_(limit), client_(client), window_(window) {}
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  /// A trace tells more stages apart than `top` does. Each is printed under the name that `top` has for it.
  enum class Stage : std::uint8_t {
    queue,
    frozen,
    forwarded,
    election,
    disk,
    quorum,
    apply,
    answer,
    defragment,
    client,
    password
  };
  static constexpr std::size_t stages = static_cast<std::size_t>(Stage::password) + 1;
  /// A member's time, and how much of it has passed without a leader, or without running.
  struct Clock {
    Instant now;
    Duration leaderless;
    Duration frozen;
  };
  struct EntryTimes {
    Clock appended;
    std::optional<Clock> durable = {};
    std::optional<Clock> committed = {};
  };
  struct Wait {
    /// The time since the last change belongs to the stage so far.
    void enter(Stage next, const Clock& clock);
    void follow(const EntryTimes& entry);

    Dialogue::Call call;
    Clock since;
    Stage stage = Stage::apply;
    std::array<Duration, stages> spent = {};
    LogIndex likely_entry = {};  ///< On the leader: the last one of the write that has this call's.
    std::uint64_t undrained_bytes = 0;
    bool has_outrun_disk = false;  ///< Its entry was committed before this member's own write was done.
  };
  struct Recording {
    Wait* find(RequestId id);

    Clock clock;
    bool has_leader = false;
    std::map<RequestId, Wait> waits;
    std::map<LogIndex, EntryTimes> entries;  ///< Those that are not applied.
    LogIndex durable;
    LogIndex committed;
    std::set<RequestId> unconfirmed;
    std::map<RequestId, std::uint64_t> confirmed;  ///< Reads that wait for entries, with the contexts of their rounds.
    std::set<RequestId> sending;                   ///< Large answers under way.
  };

  static Stage first_stage(const Dialogue::Call& call, bool is_leader);
  void see_turn(const Scene& scene, Recording& recording);
  static void follow_log(const Scene& scene, Recording& recording);
  static void follow_reads(const Scene& scene, Recording& recording);
  static void follow_answers(const Scene& scene, Recording& recording);
  void finish(const Scene& scene, Recording& recording, Wait& wait, const std::string& outcome);
  void add_if_slow(const Scene& scene, Recording& recording, Wait& wait, const std::string& outcome);

  const Duration limit_;
  const std::string_view client_;
  const Window window_;
  std::map<std::uint64_t, Recording> recordings_;
  std::vector<Fact> facts_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_SLOW_QUESTION_H_
