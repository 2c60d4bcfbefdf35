// The live keys and bytes of each prefix that has a quota. The key index has the same sums, but a search for both ends
// of a prefix is too slow for every put, and the index cannot name the fullest child. The usage follows from the
// store's current revision alone, so it is never saved.
#ifndef METASTORE_CORE_MVCC_QUOTA_USAGE_H_
#define METASTORE_CORE_MVCC_QUOTA_USAGE_H_

#include <absl/container/btree_map.h>
#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/mvcc/quota_rule.h"
#include "core/mvcc/store.h"

namespace metastore::mvcc {

/// A prefix under one rule. The name is a view, and is valid until the store or the request changes.
struct QuotaUse {
  const QuotaRule* rule = nullptr;
  BytesView prefix;
  std::int64_t used = 0;      ///< In the rule's unit.
  std::int64_t reserved = 0;  ///< Likewise, if reservations were counted.
};

struct NewKey {
  BytesView key;
  std::int64_t bytes = 0;  ///< The counted bytes of its record.
};

class QuotaUsage {
 public:
  /// `rules` must outlive this.
  explicit QuotaUsage(const std::vector<QuotaRule>& rules);

  /// Counts a whole store.   Requires, here and in on_revision(): no transaction is open.
  void reset(const Store& store);
  /// Counts the changes of the current revision.
  void on_revision(const Store& store);

  /// Room in one prefix, for a key that a write in flight may create.
  struct Reservation {
    std::uint64_t place = 0;  ///< A hash. A collision can only make a write wait for another one.
    std::int64_t bytes = 0;
    METASTORE_FIELDS(place, bytes);
  };
  using Reservations = absl::InlinedVector<Reservation, 4>;
  /// With a `count` of -1, it returns that room.
  void reserve(const Reservation& reservation, std::int64_t count);

  /// A quota that these keys together would exceed. If `needed` is given, reserved room counts as used, and `needed`
  /// receives the reservations that the keys require.   Requires: the keys are sorted.
  std::optional<QuotaUse> exceeded(std::span<const NewKey> keys, Reservations* needed = nullptr) const;
  /// Up to `limit` prefixes of one of the rules, the fullest first.   Bounds: O(children * log limit).
  std::vector<QuotaUse> fullest(const QuotaRule& rule, std::size_t limit) const;
  /// An estimate that is equal in a replay.
  std::uint64_t memory_bytes() const { return memory_bytes_; }

 private:
  struct Tally {
    std::int64_t of(const QuotaRule& rule) const { return rule.counts_keys ? keys : bytes; }
    std::string prefix;
    std::int64_t keys = 0;
    std::int64_t bytes = 0;
  };
  /// The rules that differ only in their limits.
  struct Scope {
    bool has(const QuotaRule& rule) const;
    /// The prefix in which `key` counts. Empty if there is none.
    BytesView prefix_of(BytesView key) const;
    std::vector<const QuotaRule*> rules;
    /// The prefixes that have keys, by the hashes of their names, which compare faster than the names.
    std::multimap<std::uint64_t, Tally> tallies = {};
  };

  void add(Scope& scope, BytesView prefix, std::int64_t keys, std::int64_t bytes);
  /// Takes the sums of the known prefixes from the index.
  void refresh(const Store& store);
  Sums reserved_at(std::uint64_t place) const;
  bool is_replaced(const QuotaRule& rule, BytesView prefix) const;

  std::vector<Scope> scopes_;
  /// The reservations of a place are in the slot of its hash, or else in the map, which takes more instructions.
  std::vector<std::pair<std::uint64_t, Sums>> slots_;
  absl::btree_map<std::uint64_t, Sums> displaced_;
  std::uint64_t memory_bytes_ = 0;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_QUOTA_USAGE_H_
