// A reference model of a key-value store with revisions, written as plainly as possible: sorted keys, all
// versions of each, and one counter. It is written from the description of etcd's behavior (etcd: Revisions, Ranges,
// Transactions) and shares no code with the core.
// It knows neither errors nor compaction: the oracle uses it only for requests that succeeded.
#ifndef METASTORE_SIM_ORACLES_MODELS_MODEL_H_
#define METASTORE_SIM_ORACLES_MODELS_MODEL_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sim/oracles/models/key_history.h"

namespace metastore::sim {

/// A digest keeps so many bytes of a value (abridged.h). All digests are longer, so none equals a short value.
inline constexpr std::size_t kept_value_bytes = 50;

class Model {
 public:
  struct Change {
    bool is_delete = false;
    KeyValue kv;  ///< For a deletion only key and mod_revision are set.
    bool operator==(const Change&) const = default;
  };

  Model() = default;
  /// A store that has reached this revision. restore() adds its records.
  explicit Model(std::int64_t revision) : revision_(revision) {}
  /// Takes a change as given. Requires: its key has no later one.
  void restore(const Change& change);

  /// The next revision has no change.
  void skip_revision() { ++revision_; }
  /// Drops the versions of the key that no read from `revision` on sees.
  void forget(std::string_view key, std::int64_t revision);
  /// How often it has ordered two values by what follows their first bytes. With digests, that is a guess.
  std::uint64_t guesses() const { return guesses_; }

  std::int64_t revision() const { return revision_; }
  /// All changes so far, by revision, then by key.
  std::vector<Change> changes() const;
  const KeyHistory& keys() const { return keys_; }
  /// Whether these are all its present keys, in order.
  bool has_exactly(const std::vector<KeyValue>& kvs) const;

  /// Returns the response to the request. Its changes become the next revision.
  Response apply(const Request& request);
  /// Whether the last applied request changed anything.
  bool has_changed() const { return !touched_.empty(); }
  /// Its changes, by key.
  std::vector<Change> last_changes() const;
  /// Whether the last applied request should have been refused, because it keeps the value or lease of a missing key.
  bool is_refused() const { return is_refused_; }
  /// Undoes the last applied request. Requires: no lease has ended since.
  void undo();
  Response read(const Get& get) const;
  /// The response that a get, or a transaction of gets, would have had at `revision`.
  Response read_at(const Request& request, std::int64_t revision) const;
  /// Deletes every key attached to the lease, as the next revision. Returns false if there is none.
  bool end_lease(std::int64_t lease);
  /// The first revision after `revision` that deleted the key; the largest number if there is none.
  std::int64_t gone_after(std::string_view key, std::int64_t revision) const;
  /// The keys that were attached to the lease at `revision`, sorted.
  std::vector<std::string> keys_of(std::int64_t lease, std::int64_t revision) const;
  /// The key as it was at `revision`, if it existed.
  std::optional<KeyValue> find(std::string_view key, std::int64_t revision) const;
  /// The model's own copy of the change's key, if it has exactly this change. It is valid until that is forgotten.
  const std::string* key_of(const Change& change) const;

 private:
  class Evaluation;
  using Version = KeyHistory::Version;

  void count_guess(const std::string& a, const std::string& b) const;

  std::int64_t revision_ = 1;
  KeyHistory keys_;
  std::set<std::string> touched_;  ///< The keys that the last applied request changed.
  bool is_refused_ = false;
  mutable std::uint64_t guesses_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_MODELS_MODEL_H_
