// `explain --lock`: who held a lock or led an election, who waited, and why each lost its place. The contenders are the
// keys below NAME/, as etcd's libraries make them, and the oldest one holds the lock. A lock that is the single key
// NAME, like Patroni's, has one contender at a time.
#ifndef METASTORE_EXPLAIN_LOCK_QUESTION_H_
#define METASTORE_EXPLAIN_LOCK_QUESTION_H_

#include <map>
#include <set>

#include "explain/lock_sessions.h"

namespace metastore::explain {

class LockQuestion {
 public:
  /// The bytes of `name` outlive this.
  LockQuestion(BytesView name, Window window);
  void see(const Scene& scene);
  std::vector<Fact> answer();

 private:
  /// Where something happens in the recordings and in the log.
  struct Moment {
    WallTime at;
    std::string member;
    std::int64_t revision = 0;
    LogIndex entry;  ///< 0 if no recording shows it.
  };
  enum class Cause : std::uint8_t { deleted, overwritten, lease_expired, lease_revoked, unrecorded };
  struct Contender {
    std::string key;
    std::int64_t lease = 0;
    Moment joined;
    std::size_t ahead = 0;  ///< Contenders before it when it joined.
    std::optional<Moment> held = {};
    std::vector<Moment> repeated = {};  ///< Further acquisitions with its key and lease.
    std::optional<Moment> left = {};
    Cause cause = Cause::unrecorded;
  };

  bool is_contender(BytesView key) const { return key == name_ || key.starts_with(prefix_); }
  /// The key NAME/a/1 belongs to the lock NAME/a. Later contenders for NAME wait for it all the same.
  bool is_of_other_lock(const Contender& contender) const {
    return contender.key.find('/', prefix_.size()) != std::string::npos;
  }
  /// Takes the contenders from the store, after entries that no recording shows.
  void compare_with_state(const Scene& scene);
  /// Returns whether the command concerns the lock.
  bool follow(const Trail::Command& applied, const kv::Command& command, const Moment& moment);
  void join(BytesView key, std::int64_t lease, const Moment& moment);
  void leave(std::size_t contender, Cause cause, const Moment& moment);
  void hand_over(const Moment& moment);

  /// The holder's name for people.
  std::string client_of(const Contender& contender) const;
  static std::string span_between(const Moment& since, const Moment& until);
  Fact fact_of(const Contender& contender, const Moment& moment, std::string_view kind, const std::string& what) const;
  Fact loss_of(const Contender& contender) const;
  void add_later_writes(std::map<std::size_t, Fact>& losses) const;

  const BytesView name_;
  const std::string prefix_;
  const Window window_;
  LogIndex known_to_;
  std::int64_t revision_ = 0;                                ///< After that entry.
  std::vector<Contender> contenders_;                        ///< In the order in which they joined.
  std::map<std::string, std::size_t, std::less<>> present_;  ///< Places in contenders_, by key.
  std::set<std::size_t> queue_;                              ///< The same places. The first one holds the lock.
  std::map<LogIndex, Author> authors_;                       ///< Of the entries that concern the lock.
  LockSessions sessions_;
};

}  // namespace metastore::explain

#endif  // METASTORE_EXPLAIN_LOCK_QUESTION_H_
