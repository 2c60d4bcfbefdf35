// Draws recordings on a diagram: a lane for each member and each watcher, and lanes in which requests are joined to
// their replies. Where there are too many for lanes of their own, they share one, so that none is left out silently.
#ifndef METASTORE_SIM_PAGE_PAINTER_H_
#define METASTORE_SIM_PAGE_PAINTER_H_

#include <map>
#include <set>

#include "explain/election_question.h"
#include "sim/oracles/finding.h"
#include "sim/page/diagram.h"

namespace metastore::sim {

class Painter {
 public:
  Painter(Diagram& diagram, explain::Window window) : diagram_(diagram), window_(window), elections_(window) {}
  /// Requires: for each trace, before the first scene.
  void introduce(std::uint64_t trace, MemberId id, const std::string& name);
  /// `violation`: what an oracle has found in this scene, or null.
  void see(const explain::Scene& scene, const Finding* violation);
  /// Adds what only the end shows: the causes of elections.
  void finish();

 private:
  struct Watcher {
    std::string label;
    Instant since;
    std::string lane = {};  ///< Empty until it is drawn.
  };
  struct Request {
    std::size_t row = 0;  ///< 0: the shared lane.
    std::size_t moment = 0;
    Instant since;
  };
  struct Recording {
    std::string name;
    MemberState state = {.role = "is not recorded"};
    std::map<std::pair<RequestId, std::int64_t>, Watcher> watchers = {};
    std::multimap<RequestId, Request> requests = {};  ///< The keep-alives of a stream are in their order.
    std::set<std::size_t> busy_rows = {};
  };

  void begin(const explain::Scene& scene);
  void draw_turn(const explain::Scene& scene);
  void draw_requests(const explain::Scene& scene, Recording& recording);
  void answer(const explain::Scene& scene, RequestId id, const std::string& text);
  void follow_watchers(const explain::Scene& scene, Recording& recording, bool is_shown);
  void draw_end(const explain::Scene& scene, Recording& recording);
  void draw_violation(const explain::Scene& scene, const Finding& violation);
  const std::string& lane_of(Watcher& watcher, bool needs_own = false);
  void end_watcher(Watcher& watcher);
  std::uint64_t number_of(const explain::Scene& scene, MemberId id);

  Diagram& diagram_;
  const explain::Window window_;
  explain::ElectionQuestion elections_;
  std::map<std::uint64_t, Recording> recordings_;
  std::map<MemberId, std::uint64_t> numbers_;  ///< Members without a trace come last.
  std::optional<WallTime> origin_;
  Instant now_;
  std::size_t watcher_lanes_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PAGE_PAINTER_H_
