// `explain --key`: each change of some keys, its author, and which watchers were sent it or were not. It also has the
// writes that have failed.
#ifndef METASTORE_EXPLAIN_KEY_QUESTION_H_
#define METASTORE_EXPLAIN_KEY_QUESTION_H_

#include <map>

#include "explain/fact.h"

namespace metastore::explain {

class KeyQuestion {
 public:
  /// The bytes of `keys` outlive this. A brief answer is for text: it has one fact for a large delete, and no whole
  /// values.
  KeyQuestion(mvcc::KeyRange keys, Window window, bool is_brief) : keys_(keys), window_(window), is_brief_(is_brief) {}
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  struct ChangeId {
    std::int64_t revision = 0;
    std::string key;      ///< Empty for a summary.
    bool is_put = false;  ///< A transaction may both delete and put a key.
    auto operator<=>(const ChangeId&) const = default;
  };
  struct Sent {
    std::size_t detail = 0;  ///< Its place in the fact.
    std::size_t events = 0;
  };
  struct Change {
    Fact fact;
    bool is_delete = false;
    std::size_t order = 0;  ///< In which it was first seen.
    bool has_author = true;
    Author author = {};
    std::vector<std::string> keys = {};        ///< One, or all of a summary.
    std::map<std::size_t, Sent> sent_to = {};  ///< By places in watchers_.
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

  void add_older(const Scene& scene, mvcc::Record older);
  void on_applied(const Scene& scene, const Dialogue::Applied& applied);
  /// Null if another member has applied it before, or if it lies outside the window.
  Change* add_change(const Scene& scene, const Dialogue::Applied& applied, const kv::Command& command, BytesView key,
                     bool is_delete);
  void on_watch(const Scene& scene, const Dialogue::Line& line);
  void end_watcher(std::size_t place, const Scene& scene, const std::string& why);
  void add_unsent();
  void add_gaps();

  const mvcc::KeyRange keys_;
  const Window window_;
  const bool is_brief_;
  std::map<std::uint64_t, Recording> recordings_;
  std::map<ChangeId, Change> changes_;
  std::vector<Watcher> watchers_;
  std::vector<Stretch> stretches_;
  std::vector<Fact> failures_;
  std::vector<Fact> facts_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_KEY_QUESTION_H_
