// lease/expires-on-time: checks how leaders count leases down. A new leader starts each lease from the remaining time
// that the log noted last, plus a grace period, never from more. It notes remaining times in the log once per interval,
// and revokes a lease whose time is over, and no other. So a lease without keep-alives ends, however often the leader
// changes. Each leader is checked by its own clock, on the inputs and effects of its replica. All bounds follow from
// its log, its settings and its replies to clients; what it must do is append an entry. A slow disk or network is an
// excuse only while the newest such entry is not applied: until then, further notes and revocations wait, so that the
// log does not fill. Source: etcd's lease checkpoints; without them, leases outlived every change of leader.
#ifndef METASTORE_SIM_ORACLES_LEASE_LEASE_CLOCKS_H_
#define METASTORE_SIM_ORACLES_LEASE_LEASE_CLOCKS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "sim/oracles/models/lease_log.h"
#include "sim/oracles/violation.h"

namespace metastore::sim {

/// Checks one run of a member. Times are by the member's clock.
class LeaseClock {
 public:
  /// `note_interval`: the time between two notes of a lease's remaining time; zero: no notes.
  LeaseClock(const LeaseLog& log, Duration grace, Duration note_interval)
      : log_(&log), grace_(grace), note_interval_(note_interval) {}

  /// Called at the end of a turn; `applied` is the last applied index. `leads`: the member's term, if it is the leader
  /// and has applied an entry of that term. Requires: the log has all facts up to `applied`. Returns whether a new term
  /// has begun. Then on_revoking() and on_noting() must follow for all entries that are not applied.
  bool on_turn(Instant now, std::optional<Term> leads, LogIndex applied);
  /// Called after on_turn(): the member told a client that the lease has its full time again.
  void on_renewed(Instant now, LeaseId lease);
  /// The same if it has renewed the lease itself, in this turn: the lease must live until then. Returns false if it has
  /// expired before.
  bool on_promised(LeaseId lease, Instant until);
  /// Called after on_turn(): the member ends the lease as expired. Returns how much too early that is, or zero.
  Duration on_expired(Instant now, LeaseId lease);
  /// Called after on_turn(): the member appended a revocation, or a note, at `index`.
  void on_revoking(LogIndex index, LeaseId lease);
  void on_noting(LogIndex index, LeaseId lease);
  /// Called last in a turn. Do not call it during a leader transfer, because the successor counts anew.
  std::optional<Violation> on_turn_over(Instant now, Instant wake_at) const;

  /// Leases that new leaders began to count down, and those of them that had a noted remaining time.
  std::uint64_t inherited() const { return inherited_; }
  std::uint64_t inherited_in_part() const { return inherited_in_part_; }
  /// The log was replaced by one with the same outcome. Requires: on_turn() has seen all of the former one.
  void on_log_rewritten() { learned_ = log_->facts.size(); }

 private:
  /// The remaining time of a lease according to the log.
  struct Left {
    /// The smallest and largest granted time. They differ if a second grant is in the log: one of the two was refused,
    /// and the log does not say which.
    std::int64_t ttl_seconds_min = 0;
    std::int64_t ttl_seconds_max = 0;
    std::int64_t noted_seconds = 0;  ///< 0: the full time.
    bool is_revoking = false;        ///< This leader has appended its revocation, which is not applied yet.
    bool has_expired = false;
    Instant promised = {};  ///< This leader must not end it earlier.
    Duration least() const { return Duration::seconds(noted_seconds > 0 ? noted_seconds : ttl_seconds_min); }
    Duration most() const { return Duration::seconds(noted_seconds > 0 ? noted_seconds : ttl_seconds_max); }
  };

  /// One deadline for each lease.
  class Agenda {
   public:
    void put(LeaseId lease, Instant at);
    void erase(LeaseId lease);
    void clear();
    Instant at(LeaseId lease) const;
    /// The earliest deadline; never() and no lease if there is none.
    std::pair<Instant, LeaseId> first() const;

   private:
    std::map<LeaseId, Instant> by_lease_;
    std::set<std::pair<Instant, LeaseId>> by_time_;
  };

  void inherit(Instant now);
  /// Updates the remaining times from a log entry.
  void learn(const LeaseFact& fact);
  void count(const LeaseFact& fact, Instant now);
  /// Sets the next note to one interval after `now`.
  void note_after(Instant now, LeaseId lease);

  const LeaseLog* log_;
  Duration grace_;
  Duration note_interval_;
  std::optional<Term> leads_;
  LogIndex applied_;
  LogIndex appended_;        ///< The newest revocation or note that this leader appended.
  std::size_t learned_ = 0;  ///< How many facts of the log were read.
  std::map<LeaseId, Left> leases_;
  Agenda ends_at_;
  Agenda note_at_;
  std::uint64_t inherited_ = 0;
  std::uint64_t inherited_in_part_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_LEASE_LEASE_CLOCKS_H_
