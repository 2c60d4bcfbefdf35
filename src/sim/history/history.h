// Records every request and answer of the clients, in the order of the requests, and what the surveyor read at
// revisions that no reply explains. The oracles check this history; it checks nothing itself.
#ifndef METASTORE_SIM_HISTORY_HISTORY_H_
#define METASTORE_SIM_HISTORY_HISTORY_H_

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/variant.h"
#include "sim/history/operation.h"
#include "sim/world/counts.h"

namespace metastore::sim {

/// All keys as they were at one revision.
struct Survey {
  Instant invoked;
  std::vector<KeyValue> kvs;
};

/// One request on a keep-alive stream.
struct KeepAlive {
  std::int64_t lease = 0;
  std::uint64_t member = 0;  ///< The member that received the request.
  Instant asked;
  Instant returned = Instant::never();  ///< never() if it was not answered.
  std::int64_t ttl_seconds = 0;         ///< From the answer; 0 if the lease does not exist.
};

/// A client concluded from its answers that it holds a lock or is elected: its key was the first to be created under
/// the prefix, and still existed.
struct Claim {
  std::uint64_t client = 0;
  std::string prefix;
  std::string key;
  std::int64_t create_revision = 0;
  std::int64_t revision = 0;  ///< The revision of the answer.
  Instant at;
};

/// What one call of the Lock or the Election service said about the holders of a name.
struct HolderReport {
  std::string name;
  std::int64_t revision = 0;  ///< Of the first response.
  Instant at;
  /// One for each response. Those of Lock and Campaign have only a key.
  std::vector<KeyValue> holders = {};
};

/// A call of Lock, Campaign, Unlock or Resign, as its client saw it.
struct LockCall {
  enum class Kind : std::uint8_t { acquire, unlock, resign };
  Kind kind = Kind::acquire;
  std::string name;
  KeyValue own;  ///< The caller's key. A campaign also has a value of its own, and a resignation a create_revision.
  std::uint64_t member = 0;
  Instant began = {};
  Instant ended = Instant::never();  ///< When it was answered, failed, or was given up.
  std::int64_t revision = 0;         ///< Of its response; 0 without one.
};

/// A compaction that no client asked for.
struct UnaskedCompaction {
  std::int64_t revision = 0;
  Instant at;  ///< When a leader proposed it.
  bool is_raise = false;
};

class History {
 public:
  /// States of a member in which it refuses calls. Its own member table says whether it is a learner.
  enum class Spell : std::uint8_t { learner, overloaded, stopping };

  /// Clients 1 to `user_clients` act as users, whose requests may be denied. auth/exact-permissions checks that.
  explicit History(std::uint64_t user_clients = 0, bool is_complete = true)
      : user_clients_(user_clients), is_complete_(is_complete) {}
  /// False in a fork, which lacks the requests of the recorded clients. No revision is surveyed then.
  bool is_complete() const { return is_complete_; }
  bool is_of_user(const Operation& operation) const {
    return operation.client > 0 && operation.client <= user_clients_;
  }

  /// The reference stays valid. `member` is the number of the member that gets the request.
  Operation& begin(std::uint64_t client, std::uint64_t member, Request request, Instant now);
  void end_done(Operation& operation, Response response, Instant now);
  void end_failed(Operation& operation, std::string error, Instant now);
  /// Counts requests whose answers no client waits for.
  void asked_in_vain(std::uint64_t requests) { in_vain_ += requests; }
  /// A client learned of this revision from something other than a reply.
  void saw_revision(std::int64_t revision) { newest_revision_ = std::max(newest_revision_, revision); }
  void add_survey(std::int64_t revision, Survey survey);
  /// The reference stays valid.
  KeepAlive& begin_keep_alive(std::int64_t lease, std::uint64_t member, Instant now) {
    return keep_alives_.emplace_back(KeepAlive{.lease = lease, .member = member, .asked = now});
  }
  void began_unasked_compaction(std::int64_t revision, Instant now);
  /// A member has raised its revision, and has compacted there.
  void skipped_revisions(std::int64_t from, std::int64_t to, Instant now);
  /// The reference stays valid.
  HolderReport& begin_report(HolderReport report) { return reports_.emplace_back(std::move(report)); }
  /// The reference stays valid.
  LockCall& begin_lock_call(LockCall call) { return lock_calls_.emplace_back(std::move(call)); }
  void add_claim(Claim claim) { claims_.push_back(std::move(claim)); }
  /// The member with this number was started. It may know less than before.
  void booted(std::uint64_t member, Instant now) { boots_[member].push_back(now); }
  /// The member with this number is in that state from now on, or is not.
  void set(Spell spell, std::uint64_t member, bool is_on, Instant now);
  /// A leader was elected, or has applied the first entry of its term. Only then does it count leases down, each from
  /// at most its full time. A long uncommitted log can lie between the two.
  void renewed_leases(Instant now) { renewals_.push_back(now); }
  /// A leader has applied the grant, and counts the lease down from now on. A follower may have answered the client
  /// earlier, while the leader waited for its disk.
  void counts_down(std::int64_t lease, Instant now) { counted_from_.try_emplace(lease, now); }

  const std::deque<Operation>& operations() const { return operations_; }
  const std::map<std::int64_t, Survey>& surveys() const { return surveys_; }
  const std::deque<KeepAlive>& keep_alives() const { return keep_alives_; }
  /// In order of time.
  const std::vector<Claim>& claims() const { return claims_; }
  const std::deque<HolderReport>& reports() const { return reports_; }
  const std::deque<LockCall>& lock_calls() const { return lock_calls_; }
  /// Start times by member.
  const std::map<std::uint64_t, std::vector<Instant>>& boots() const { return boots_; }
  const std::vector<Instant>& renewals() const { return renewals_; }
  /// Instant() if no leader has counted it.
  Instant counted_from(std::int64_t lease) const {
    const auto found = counted_from_.find(lease);
    return found == counted_from_.end() ? Instant() : found->second;
  }
  /// Whether this member was in that state at some moment between `from` and `to`.
  bool was(Spell spell, std::uint64_t member, Instant from, Instant to) const;
  /// Whether it was a learner all the time between `from` and `to`.
  bool was_learner_throughout(std::uint64_t member, Instant from, Instant to) const;
  /// The ids of all leases that clients asked for or were granted, in that order.
  const std::vector<std::int64_t>& leases() const { return leases_; }
  /// The newest revision that any client knows of.
  std::int64_t newest_revision() const { return newest_revision_; }
  /// Every change up to this revision is known, from the writer's reply or from a survey.
  std::int64_t settled_revision() const { return is_complete_ ? settled_revision_ : newest_revision_; }
  /// Whether a raise has passed or reached this revision, which then has no change.
  bool is_skipped(std::int64_t revision) const { return skipped_.contains(revision); }
  /// In order of time.
  const std::vector<UnaskedCompaction>& unasked_compactions() const { return unasked_compactions_; }
  /// The largest revision that a client or a leader asked to compact at; 0 if there was no compaction.
  std::int64_t newest_compaction() const { return *compactions_.rbegin(); }
  /// All those revisions, and 0.
  const std::set<std::int64_t>& compactions() const { return compactions_; }
  std::uint64_t completed() const { return completed_; }
  /// Adds its rows.
  void count(Counts& counts) const;
  /// Requests that no client waits for any more, although the cluster may still execute them.
  std::uint64_t forsaken() const { return unknown_ + in_vain_; }

 private:
  struct Stretch {
    Instant begin;
    Instant end = Instant::never();
  };

  void settle(std::int64_t revision);
  void learn_of_lease(std::int64_t id);

  std::uint64_t user_clients_;
  bool is_complete_;
  std::deque<Operation> operations_;
  std::map<std::int64_t, Survey> surveys_;
  std::deque<KeepAlive> keep_alives_;
  std::vector<UnaskedCompaction> unasked_compactions_;
  std::vector<Claim> claims_;
  std::deque<HolderReport> reports_;
  std::deque<LockCall> lock_calls_;
  std::map<std::uint64_t, std::vector<Instant>> boots_;
  std::vector<Instant> renewals_;
  std::map<std::int64_t, Instant> counted_from_;
  std::map<std::pair<Spell, std::uint64_t>, std::vector<Stretch>> spells_;  ///< With the number of the member.
  std::vector<std::int64_t> leases_;
  std::vector<bool> known_;  ///< By revision.
  std::int64_t newest_revision_ = 1;
  std::int64_t settled_revision_ = 1;
  std::set<std::int64_t> compactions_ = {0};
  std::set<std::int64_t> skipped_;
  std::uint64_t completed_ = 0;
  std::array<std::uint64_t, Request::size> done_by_kind_ = {};
  std::uint64_t refused_ = 0;
  std::uint64_t unknown_ = 0;
  std::uint64_t in_vain_ = 0;
};

/// Whether the reply says that keys were changed.
bool has_changed(const Response& response);

}  // namespace metastore::sim

#endif  // METASTORE_SIM_HISTORY_HISTORY_H_
