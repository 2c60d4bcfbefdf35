// `explain --lease`: the life of one lease. It shows the grant, the keep-alives and the gaps between them, the changes
// of leader meanwhile, and the end with its keys.
#ifndef METASTORE_EXPLAIN_LEASE_QUESTION_H_
#define METASTORE_EXPLAIN_LEASE_QUESTION_H_

#include <deque>
#include <map>
#include <set>

#include "explain/election_question.h"

namespace metastore::explain {

class LeaseQuestion {
 public:
  LeaseQuestion(LeaseId id, Window window) : id_(id), window_(window), elections_(window) {}
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  /// A grant or an end.
  struct Act {
    Fact fact;
    std::optional<Author> author;
  };
  /// Keep-alives of one user and host through one member, without a gap.
  struct Series {
    Fact fact;
    std::string client;
    std::uint64_t count = 0;
    WallTime last = {};
    RequestId stream = {};
    std::string ending = {};  ///< Of that stream.
  };
  using SeriesId = std::tuple<std::uint64_t, std::string, std::string>;

  void compare_with_state(const Scene& scene);
  void on_applied(const Scene& scene, const Dialogue::Applied& applied);
  void on_keep_alive(const Scene& scene, const Dialogue::Line& line);
  void on_forwarded(const Scene& scene, const Envelope& envelope);
  /// Returns null outside the window.
  Series* renew(const Scene& scene, const SeriesId& id);
  void add_gap(const Scene& scene);
  void end_series();
  void add(Fact fact);

  const LeaseId id_;
  const Window window_;
  ElectionQuestion elections_;
  std::set<MemberId> recorded_;  ///< The members whose recordings are running.
  LogIndex known_to_;            ///< The fields below are those of this entry.
  std::optional<WallTime> lives_since_;
  Duration ttl_;
  WallTime renewed_;
  WallTime blind_;  ///< The last time at which the leader was not recorded.
  std::vector<Window> lives_;
  std::map<LogIndex, Act> acts_;
  std::map<SeriesId, Series> series_;
  std::map<std::pair<std::uint64_t, RequestId>, std::deque<WallTime>> unanswered_;
  std::vector<Fact> facts_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_LEASE_QUESTION_H_
