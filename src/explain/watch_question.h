// `explain --watch`: the life of each watcher of some keys or of a client. It shows its creation, when it lagged, what
// it was sent, and why it ended.
#ifndef METASTORE_EXPLAIN_WATCH_QUESTION_H_
#define METASTORE_EXPLAIN_WATCH_QUESTION_H_

#include <map>
#include <set>

#include "explain/fact.h"

namespace metastore::explain {

class WatchQuestion {
 public:
  /// A watcher must fit all that is given. The bytes outlive the question.
  struct Subject {
    std::optional<mvcc::KeyRange> keys;
    std::string_view client;
    std::optional<mvcc::KeyRange> keys_or_client;
  };

  WatchQuestion(const Subject& subject, Window window) : subject_(subject), window_(window) {}
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  /// The responses since the watcher's last other detail.
  struct Sent {
    WallTime first;
    WallTime last;
    std::uint64_t events = 0;
    std::int64_t first_revision = 0;
    std::int64_t last_revision = 0;
    std::uint64_t notifications = 0;
    std::int64_t progress = 0;
  };
  struct Followed {
    Fact fact;
    std::optional<Sent> sent = {};
    std::optional<WallTime> lags_since = {};
    bool is_blocked = false;  ///< It has been, since it began to lag.
  };
  using Stream = std::map<std::int64_t, Followed>;
  struct Recording {
    std::map<RequestId, Stream> streams;
    std::set<RequestId> unsettled;  ///< Only these streams can have a watcher that lags, or begins to.
  };

  bool is_asked_for(const Dialogue::Line& line) const;
  void on_line(const Scene& scene, const Dialogue::Line& line, Recording& recording);
  void on_response(Followed& watcher, WallTime at, const WatchReport& report) const;
  /// Returns whether all its watchers are up to date, and will stay so until it sends again.
  bool look_for_lag(const Scene& scene, RequestId id, Stream& stream) const;
  void add_detail(Followed& watcher, Fact detail) const;
  void end(Followed& watcher, Fact detail);

  const Subject subject_;
  const Window window_;
  std::map<std::uint64_t, Recording> recordings_;
  std::vector<Fact> facts_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_WATCH_QUESTION_H_
