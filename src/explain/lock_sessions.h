// Which connections belong to the contenders of a lock, and what they write. A connection belongs to a contender if it
// has put its key, or has granted or renewed its lease.
#ifndef METASTORE_EXPLAIN_LOCK_SESSIONS_H_
#define METASTORE_EXPLAIN_LOCK_SESSIONS_H_

#include <map>
#include <set>
#include <utility>

#include "explain/fact.h"

namespace metastore::explain {

class LockSessions {
 public:
  /// The trace, and the client's address there.
  using Connection = std::pair<std::uint64_t, std::string>;
  struct Write {
    std::int64_t revision = 0;
    Fact fact;
  };

  /// A contender has this lease. Only the connections of contenders have their writes kept.
  void add_lease(std::int64_t lease);
  /// The entry has put a contender's key.
  void add_entry(const Scene& scene, const Dialogue::Applied& applied);
  /// These two take all lines, and all commands that do not concern the lock.
  void on_line(const Scene& scene, const Dialogue::Line& line);
  void on_applied(const Scene& scene, const Dialogue::Applied& applied, const kv::Command& command, bool is_wanted);

  std::set<Connection> connections_of(LogIndex entry, std::int64_t lease) const;
  /// By their revisions.
  const std::map<Connection, std::vector<Write>>& writes() const { return writes_; }

 private:
  void link(std::int64_t lease, Connection connection);

  std::set<std::int64_t> leases_;  ///< Of contenders.
  std::map<std::int64_t, std::set<Connection>> by_lease_;
  std::map<LogIndex, Connection> by_entry_;
  std::map<Connection, std::vector<Write>> writes_;  ///< It has each connection of a contender.
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_LOCK_SESSIONS_H_
