// `explain --elections`: each change of leader, with its cause. The former leader's recording usually tells the cause,
// often only after the election. So clues are collected for each term, and weighed at the end.
#ifndef METASTORE_EXPLAIN_ELECTION_QUESTION_H_
#define METASTORE_EXPLAIN_ELECTION_QUESTION_H_

#include <map>

#include "explain/fact.h"

namespace metastore::explain {

class ElectionQuestion {
 public:
  struct Election {
    Fact fact;
    Term term;
    bool is_planned = true;
  };

  explicit ElectionQuestion(Window window) : window_(window) {}
  void see(const Scene& scene);
  /// Also the leader at the beginning, and members that end without one.
  std::vector<Fact> answer() const;
  std::vector<Election> elections() const;

 private:
  /// An earlier one explains more.
  enum class Cause : std::uint8_t {
    moved,
    stopped,
    removed,
    failed,
    killed,
    frozen,
    stepped_down,
    handed_over,
    refused,
    silent
  };
  struct Clue {
    Cause cause = Cause::silent;
    Fact fact;
    WallTime until;
    MemberId successor = {};  ///< It explains only this member's election.
  };
  struct Reign {
    MemberId leader;
    std::string name;
    WallTime began;
    std::string seen_by;
    bool is_older = false;  ///< It had begun at an anchor.
    WallTime led_until = {};
    std::optional<WallTime> heard_until = {};  ///< By any follower.
    std::vector<Clue> clues = {};
  };
  /// What one member believes.
  struct View {
    Term term;  ///< Of the last leader that it knew.
    bool has_leader = false;
    WallTime heard;
    WallTime lost;
    WallTime thawed;  ///< What it reads soon after a freeze may be old.
  };

  static void add_clue(Reign& reign, Cause cause, const Scene& scene, std::string text);
  static void see_leader(const Scene& scene, Reign& reign);
  void see_follower(const Scene& scene, Reign& reign, View& view, bool has_lost) const;
  void see_end(const Scene& scene, View& view);
  void add_cause(Election& election, const Reign& former, const Reign& reign) const;

  const Window window_;
  Duration timeout_;
  std::map<Term, Reign> reigns_;
  std::map<std::uint64_t, View> views_;
  std::vector<Fact> leaderless_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_ELECTION_QUESTION_H_
