// The clients' leases: which are granted, which keys are attached to them and, only on the leader, when they expire.
// The lessor does not know the store and deletes nothing: the caller that revokes a lease gets the keys to delete.
// Deadlines are computed from the `now` of the calls. An expired lease stays until its revocation is applied (etcd:
// Leases).
//
// 1. grant, revoke, attach and detach give equal results on all members. Deadlines exist only while is_primary().
// 2. A lease returned by take_expired() is not renewed, because its revocation is proposed.
// 3. A lease is renewed only if no note in the log, and none on its way there, says that less than its whole time
//    remains. The next leader counts down from these notes, which etcd calls checkpoints of leases.
#ifndef METASTORE_CORE_LEASE_LESSOR_H_
#define METASTORE_CORE_LEASE_LESSOR_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/deadlines.h"
#include "core/base/fields.h"
#include "core/base/histogram.h"
#include "core/base/result.h"
#include "core/base/tagged.h"
#include "core/base/time.h"

namespace metastore::lease {

/// The longest time to live that a client can request, in seconds.
inline constexpr std::int64_t ttl_seconds_max = 9'000'000'000;

struct TimeToLive {
  std::int64_t granted_seconds = 0;
  std::int64_t remaining_seconds = 0;  ///< Rounded down; negative once the lease has expired.
};

/// The remaining time of a lease. 0 means the whole time to live.
struct Remaining {
  LeaseId id;
  std::int64_t seconds = 0;
  bool operator==(const Remaining&) const = default;
  METASTORE_FIELDS(id, seconds);
};

/// In seconds: up to 97 days.
inline constexpr std::array<std::uint64_t, 24> ttl_bounds = doubling_from<24>(1);

/// Counters since the start, for status pages.
struct Counts {
  std::uint64_t granted = 0;
  std::uint64_t revoked = 0;
  std::uint64_t renewed = 0;  ///< Renewed by this member while it was leader.
  std::uint64_t expired = 0;  ///< Expired on this member while it was leader.
  Histogram<ttl_bounds> ttl_seconds;
  METASTORE_FIELDS(granted, revoked, renewed, expired, ttl_seconds);
};

class Lessor {
 public:
  /// The remaining time of a lease is noted in the log when this interval has passed since it was last noted or
  /// renewed. Zero turns notes off. Notes are in whole seconds, so the interval is at least one second.
  void set_note_interval(Duration interval) {
    note_interval_ = interval == Duration() ? interval : std::max(interval, Duration::seconds(1));
  }

  // --- Applied from the log, on every member -------------------------------------------------------------------------

  /// Returns the granted time to live in seconds. Errors: lease_ttl_too_large, lease_exists.
  Result<std::int64_t> grant(LeaseId id, std::int64_t ttl_seconds, Instant now);
  /// Returns the keys that were attached to the lease, sorted. Errors: lease_not_found.
  Result<std::vector<std::string>> revoke(LeaseId id);
  /// Stores the noted remaining time, from which the next leader counts down. A lease that no longer exists is ignored.
  void note(const Remaining& remaining, Instant now);
  /// Requires: exists(id), and the key is attached to no lease.
  void attach(LeaseId id, BytesView key);
  /// Requires: the key is attached to `id`.
  void detach(LeaseId id, BytesView key);

  /// Restores a lease from a checkpoint. Returns false if it already exists. Its keys are attached with attach().
  bool restore(LeaseId id, std::int64_t ttl_seconds, std::int64_t remaining_seconds);
  /// Calls `put(LeaseId, ttl, remaining)` or `erase(LeaseId)` for each lease that has changed since the last call; for
  /// a checkpoint.
  template <typename Put, typename Erase>
  void take_changes(Put&& put, Erase&& erase) {
    for (const LeaseId id : changed_) {
      const auto found = leases_.find(id);
      if (found != leases_.end()) {
        put(id, found->second->ttl_seconds, found->second->remaining_seconds);
      } else {
        erase(id);
      }
    }
    changed_.clear();
  }
  /// Calls `put` for every lease; for an image.
  template <typename Put>
  void all(Put&& put) const {
    for (const auto& [id, lease] : leases_) put(id, lease->ttl_seconds, lease->remaining_seconds);
  }

  /// Calls `visit(LeaseId, ttl, keys)` for the leases from `first` on, until it returns false; for status pages.
  template <typename Visit>
  void visit_from(LeaseId first, Visit&& visit) const {
    auto at = leases_.lower_bound(first);
    while (at != leases_.end() && visit(at->first, at->second->ttl_seconds, at->second->keys)) ++at;
  }

  bool exists(LeaseId id) const { return find(id) != nullptr; }
  /// A hash of all leases, their times to live and their noted remaining times. Attached keys follow from the store.
  std::uint64_t hash() const { return hash_; }
  std::size_t size() const { return leases_.size(); }
  const Counts& counts() const { return counts_; }
  void continue_figures(const Lessor& former) { counts_ = former.counts_; }
  /// They are valid until the lease changes.   Errors: lease_not_found.
  Result<std::vector<BytesView>> keys(LeaseId id) const;
  /// The first attached key that is not less than `from`, if the lease exists and has one.
  std::optional<BytesView> first_key(LeaseId id, BytesView from) const;

  // --- Counting down, on the leader ----------------------------------------------------------------------------------

  /// This member is now the leader. Each lease gets its noted remaining time or its whole time to live, plus `grace`.
  /// Requires: everything that earlier leaders have promised is applied.
  void promote(Instant now, Duration grace);
  void demote();
  bool is_primary() const { return is_primary_; }

  /// Resets the lease to its whole time to live and returns that in seconds. Returns none if there is no such lease or
  /// its revocation is under way. Requires: is_primary().
  std::optional<std::int64_t> renew(LeaseId id, Instant now);
  /// Whether a note must first say that the whole time remains, before the lease can be renewed.
  bool is_cut_short(LeaseId id) const;
  /// Asks for that note, unless one of the lease is under way. Requires: is_cut_short().
  void reset(LeaseId id);
  bool has_resets() const { return !resets_.empty(); }
  /// Returns the notes that reset() asked for. They are under way until note() or promote().
  std::vector<Remaining> take_resets() { return std::exchange(resets_, {}); }
  /// Whether a lease is due for a note.
  bool has_due_notes(Instant now) const { return !notes_.empty() && notes_.begin()->first <= now; }
  /// Returns the notes that are due, at most `limit`. They are under way until note() or promote(). The leases in
  /// `revoking` stay due: a client may grant a new lease with the same id, and the note would be applied to that one.
  std::vector<Remaining> take_notes(Instant now, std::size_t limit, const std::set<LeaseId>& revoking = {});
  /// Returns expired leases, the earliest first, at most `limit`. Each is returned only once until promote().
  std::vector<LeaseId> take_expired(Instant now, std::size_t limit);
  /// When the next lease expires.
  Instant next_deadline() const { return deadlines_.empty() ? Instant::never() : deadlines_.begin()->first; }
  /// When the next lease expires or is due for a note.
  Instant wake_at() const;
  /// Whether its revocation is under way.
  bool is_expiring(LeaseId id) const;
  /// Returns none if there is no such lease. Requires: is_primary().
  std::optional<TimeToLive> time_to_live(LeaseId id, Instant now) const;
  /// All leases in the order of their deadlines, or by id if this member is not the leader.
  std::vector<LeaseId> list() const;

  void check_invariants() const;

 private:
  struct ByKey {
    using is_transparent = void;
    bool operator()(BytesView a, BytesView b) const { return a < b; }
  };
  struct Lease {
    std::int64_t ttl_seconds = 0;
    std::int64_t remaining_seconds = 0;  ///< The last note; 0: the whole time to live.
    absl::btree_set<std::string, ByKey> keys;
    Instant deadline = Instant::never();
    bool is_handed_out = false;  ///< Returned by take_expired().
    bool is_noting = false;      ///< A note is under way.
    Duration left() const { return Duration::seconds(remaining_seconds > 0 ? remaining_seconds : ttl_seconds); }
    bool is_cut_short() const { return is_noting || remaining_seconds != 0; }
    // The keys follow from the store.
    METASTORE_FIELDS(ttl_seconds, remaining_seconds, deadline, is_handed_out, is_noting);
  };

  /// Null if there is none.
  Lease* find(LeaseId id) const;
  void schedule(LeaseId id, Lease& lease, Instant deadline);
  void unschedule(LeaseId id, const Lease& lease);
  /// When the lease is due for a note.
  Instant note_at(const Lease& lease) const;
  void schedule_note(LeaseId id, const Lease& lease);

  Duration note_interval_;
  bool is_primary_ = false;
  std::uint64_t hash_ = 0;  ///< A sum, so that the order does not matter.
  Counts counts_;
  /// With whole leases, a node of the tree would hold only three, and a search would take twice as many steps.
  absl::btree_map<LeaseId, std::unique_ptr<Lease>> leases_;
  absl::btree_set<LeaseId> changed_;
  /// All leases that have a deadline and were not returned by take_expired().
  Deadlines<LeaseId> deadlines_;
  /// Those of them that live long enough to need a note, and have none under way.
  Deadlines<LeaseId> notes_;
  std::vector<Remaining> resets_;
  /// The last result of find(), because a renewal asks several questions about one lease.
  mutable std::pair<LeaseId, Lease*> found_;
  // No decision depends on found_.
  METASTORE_FIELDS(note_interval_, is_primary_, hash_, counts_, leases_, changed_, deadlines_, notes_, resets_);
};

}  // namespace metastore::lease

#endif  // METASTORE_CORE_LEASE_LESSOR_H_
