// Compares the state hashes that members reported at points of the log, and finds corrupt members. Equal entries make
// equal states, so any difference is corruption. Members that differ from the majority of voters are corrupt. Only the
// leader collects reports and raises the alarm. After etcd's corruption check (etcd: Quota and alarms).
#ifndef METASTORE_CORE_REPLICA_MAINTENANCE_STATE_HASHES_H_
#define METASTORE_CORE_REPLICA_MAINTENANCE_STATE_HASHES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/base/time.h"

namespace metastore {

/// The hash that a majority of the voters has.
std::optional<std::uint64_t> majority_hash(const std::map<MemberId, std::uint64_t>& hashes,
                                           const std::vector<MemberId>& voters);

class StateHashes {
 public:
  static constexpr std::size_t points_max = 64;

  struct Point {
    std::map<MemberId, std::uint64_t> hashes;
    std::set<MemberId> suspects;  ///< Already returned by judge().
    METASTORE_FIELDS(hashes, suspects);
  };
  struct Suspect {
    MemberId member;
    LogIndex index;
    std::uint64_t hash = 0;
    std::optional<std::uint64_t> of_majority;  ///< None if no hash has a majority. Then every member is suspected.
    bool operator==(const Suspect&) const = default;
  };

  /// `timeout`: how long to wait for missing reports that could still make a majority.
  explicit StateHashes(Duration timeout) : timeout_(timeout) {}

  /// Bounds: only the newest 64 points are kept.
  void report(MemberId from, LogIndex index, std::uint64_t hash);
  /// The members that the reports show to be corrupt. Each is returned once per point. Bounds: O(reports).
  std::vector<Suspect> judge(Instant now, const std::vector<MemberId>& voters);
  /// When the wait for missing reports ends.
  Instant wake_at() const;
  LogIndex agreed() const { return agreed_; }
  void clear();

 private:
  const Duration timeout_;
  std::map<LogIndex, Point> points_;
  LogIndex agreed_;  ///< The newest point at which a majority of voters agrees.
  /// Since when reports differ at a point without a majority.
  std::optional<Instant> differ_since_;
  bool is_new_ = false;  ///< A report has arrived since the last judge().
  METASTORE_FIELDS(points_, agreed_, differ_since_, is_new_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_MAINTENANCE_STATE_HASHES_H_
