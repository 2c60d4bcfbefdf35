// `explain --key`: each change of some keys, its author, and which watchers were sent it or were not.
#ifndef METASTORE_SIM_EXPLAIN_KEY_QUESTION_H_
#define METASTORE_SIM_EXPLAIN_KEY_QUESTION_H_

#include <map>
#include <set>

#include "sim/explain/fact.h"

namespace metastore::sim {

class KeyQuestion {
 public:
  /// The bytes of `keys` outlive this.
  KeyQuestion(mvcc::KeyRange keys, Window window) : keys_(keys), window_(window) {}
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  using ChangeId = std::pair<std::int64_t, std::string>;  ///< The revision and the key.
  struct Change {
    Fact fact;
    bool is_delete = false;
    bool has_author = true;
    Author author = {};
    std::set<std::size_t> sent_to = {};  ///< Places in watchers_.
  };
  struct Watcher {
    watch::CreateRequest request;
    std::int64_t first_revision = 0;
    std::string text;
    JsonFields fields;
    std::int64_t sent_revision = 0;  ///< Of its last event.
    // Once it has ended:
    std::int64_t last_revision = 0;
    Fact unsent = {};
  };
  /// Revisions that one member has applied one by one.
  struct Stretch {
    std::int64_t after = 0;
    std::int64_t last = 0;
    WallTime began;
    std::string member;
  };
  struct Recording {
    Stretch stretch;
    std::map<std::uint64_t, std::size_t> watchers;  ///< The places of the open ones, by their numbers.
  };

  void on_applied(const Scene& scene, const Dialogue::Applied& applied);
  void on_watch(const Scene& scene, const Dialogue::Line& line);
  void end_watcher(std::size_t place, const Scene& scene, const std::string& why);
  void add_unsent();
  void add_gaps();

  const mvcc::KeyRange keys_;
  const Window window_;
  std::map<std::uint64_t, Recording> recordings_;
  std::map<ChangeId, Change> changes_;
  std::vector<Watcher> watchers_;
  std::vector<Stretch> stretches_;
  std::vector<Fact> facts_;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_EXPLAIN_KEY_QUESTION_H_
