// The position of one change in the store's history: the main revision of the request that made it, and its order
// within that request. The words are those of etcd's mvcc.
#ifndef METASTORE_CORE_MVCC_REVISION_H_
#define METASTORE_CORE_MVCC_REVISION_H_

#include <compare>
#include <cstdint>

#include "core/base/fields.h"
#include "core/base/tagged.h"

namespace metastore::mvcc {

struct RevisionPair {
  Revision main;
  std::int64_t sub = 0;
  auto operator<=>(const RevisionPair&) const = default;
  METASTORE_FIELDS(main, sub);
};

/// A point of the history at which the store is read: after a whole revision, or between two changes of one.
class Moment {
 public:
  Moment() = default;
  Moment(Revision revision) : end_{revision.next(), 0} {}  // NOLINT(google-explicit-constructor)
  explicit Moment(RevisionPair end) : end_(end) {}

  /// The first change that it does not show.
  RevisionPair end() const { return end_; }
  /// The newest revision that it shows whole.
  Revision revision() const { return end_.main.previous(); }

 private:
  RevisionPair end_;
  METASTORE_FIELDS(end_);
};

/// What a reader pins if it reads nothing. It is above every revision.
inline constexpr Revision unpinned{INT64_MAX};

/// The key index has no room for larger revisions.
inline constexpr std::int64_t revision_max = (std::int64_t{1} << 62) - 1;
/// No raise goes further. That leaves room for 35 years at a million revisions a second.
inline constexpr std::int64_t raised_revision_max = revision_max - (std::int64_t{1} << 50);

/// The compact revision of a store that was never compacted. It is below every revision that a client can name.
inline constexpr Revision never_compacted{-1};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_REVISION_H_
