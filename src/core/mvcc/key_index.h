// Every key of the store in order, each with its newest record. The key is read from the record; older records follow
// as a chain. A deleted key stays until compaction.
//
// The index is a B+ tree. Its leaves hold the entries, and branches lead to them by the leaves' lower bounds, which are
// copies of keys. Each node has hints of its keys (key_hints.h), so a lookup among millions of keys usually reads only
// the record that it finds.
//
// An entry also stores when its key was last changed and whether that was a delete, and a branch stores for each child
// how many of its keys exist and when they were last changed. So counting the keys of a range at the newest revision
// takes one way down the tree for each end of the range. At an older revision, only leaves that changed since are read.
// The branches also store the bytes of the records below each child, for the accounting (prefixes.h).
#ifndef METASTORE_CORE_MVCC_KEY_INDEX_H_
#define METASTORE_CORE_MVCC_KEY_INDEX_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <type_traits>

#include "core/base/bytes.h"
#include "core/base/tagged.h"
#include "core/mvcc/key_hints.h"
#include "core/mvcc/key_range.h"
#include "core/mvcc/record.h"

namespace metastore::mvcc {

/// What some keys take of the store, in counted bytes.
struct Sums {
  Sums& operator+=(const Sums& more) {
    keys += more.keys;
    live_bytes += more.live_bytes;
    history_bytes += more.history_bytes;
    return *this;
  }
  Sums operator-(const Sums& part) const {
    return {keys - part.keys, live_bytes - part.live_bytes, history_bytes - part.history_bytes};
  }
  bool operator==(const Sums&) const = default;
  std::int64_t bytes() const { return live_bytes + history_bytes; }

  std::int64_t keys = 0;           ///< Those that exist.
  std::int64_t live_bytes = 0;     ///< Of their newest records.
  std::int64_t history_bytes = 0;  ///< Of all other records, tombstones included.
};

/// Those of one key.
inline Sums sums_of(Record newest) {
  const auto own = static_cast<std::int64_t>(newest.counted_bytes());
  const auto older = static_cast<std::int64_t>(newest.older_bytes());
  return newest.tombstone() ? Sums{0, 0, own + older} : Sums{1, own, older};
}

/// 1. All leaves are equally deep, and no node but the root is empty.
/// 2. The keys of a child are >= its bound and < the next child's bound. The first child's bound has no meaning.
/// 3. A branch stores the sums of each child's keys by their newest records, and a change number that none of them
///    exceeds.
class KeyIndex {
  struct Entry {
    Entry() = default;
    explicit Entry(Record record)
        : newest(record), change(record.mod_revision().value() * 2 + (record.tombstone() ? 1 : 0)) {}
    bool is_tombstone() const { return change % 2 != 0; }
    BytesView key() const { return newest.key(); }
    void fetch() const { newest.prefetch(); }

    Record newest;
    std::int64_t change = 0;  ///< Twice the mod_revision, plus one for a tombstone.
  };
  static bool is_after(std::int64_t change, Revision revision) { return change / 2 > revision.value(); }

  /// What a branch knows of the keys below a child.
  struct Summary {
    Summary& operator+=(const Summary& more) {
      sums += more.sums;
      newest_change = std::max(newest_change, more.newest_change);
      return *this;
    }
    Sums sums;
    std::int64_t newest_change = 0;
  };

  static constexpr std::size_t fanout = 64;
  static constexpr std::size_t fetched_ahead = 4;  ///< Records that visit() loads before it needs them.
  static constexpr std::size_t levels_max = 8;     ///< Enough for 2^32 leaves, since neighbours have 32 items at least.

  struct Node {
    const bool is_leaf;
    std::size_t size = 0;
    KeyHints<fanout> hints = {};
  };
  template <typename Item>
  struct NodeOf : Node {
    /// The first item that has a key.
    static constexpr std::size_t keyed = std::is_same_v<Item, Entry> ? 0 : 1;

    NodeOf() : Node{std::is_same_v<Item, Entry>} {}
    std::size_t keys() const { return size - std::min(size, keyed); }
    auto key_at() const {
      return [this](std::size_t place) { return items[keyed + place].key(); };
    }
    void rebuild_hints() { hints.rebuild(keys(), key_at()); }
    /// The place of the first item whose key is not before `key`. `is_before(its key)` decides.
    template <typename IsBefore>
    std::size_t search(BytesView key, const IsBefore& is_before) const;

    std::array<Item, fanout> items;
  };
  struct Free {
    void operator()(Node* node) const;
  };
  struct Child {
    BytesView key() const { return bound; }
    void fetch() const { __builtin_prefetch(this); }

    std::string bound;
    std::unique_ptr<Node, Free> node;
    Summary summary;
  };
  using Leaf = NodeOf<Entry>;
  using Branch = NodeOf<Child>;

 public:
  /// The position of a key, or of the entry before which it would be inserted. Valid until the next insert or erase.
  class Position {
    friend class KeyIndex;
    struct Step {
      Branch* branch = nullptr;
      std::size_t place = 0;
      Child& child() const { return branch->items[place]; }
    };
    std::array<Step, levels_max> steps;  ///< From the branch above the leaf up to the root.
    Leaf* leaf = nullptr;                ///< Null after the last leaf.
    std::size_t slot = 0;
  };

  struct Count {
    std::uint64_t keys = 0;
    std::optional<BytesView> rest;  ///< The key at which to continue, if there is more to count.
  };

  KeyIndex() : root_(std::make_unique<Branch>()) {}

  Position lower_bound(BytesView key) const;
  /// The same for keys that often come in ascending order. It needs no search for a key behind all others.
  Position lower_bound_from_end(BytesView key) const;
  /// The newest record of `key`, given its lower bound, or none if the key is not in the index.
  static Record newest(const Position& at, BytesView key);
  Record newest(BytesView key) const { return newest(lower_bound(key), key); }

  static constexpr std::size_t warmed_keys_max = 16;
  /// Asks the processor for the leaves and newest records of keys that are about to be looked up. It loads them side by
  /// side, whereas each lookup would wait for three loads in a row. Lookups of these keys in this order then usually
  /// need no search.   Requires: at most warmed_keys_max keys.
  void warm(std::span<const BytesView> keys) const;

  /// Requires: `at` is the lower bound of the record's key, which is not in the index yet.
  void insert(Position at, Record record);
  /// Requires: a record of the same key is at `at`.
  void replace(const Position& at, Record record);
  void erase(const Position& at);

  /// Visits the newest record of each key of `range`, in order, until `visit(Record, const Position&)` returns false.
  /// `visit` may replace the record that it visits. Keys whose newest record is a tombstone up to `gone_by` are left
  /// out, and cost next to nothing.
  template <typename Visit>
  void visit(const KeyRange& range, Visit&& visit, Revision gone_by = never_compacted) const {
    visit_unless({.deleted_by = gone_by}, range, visit);
  }
  /// The same for the keys that have changed after `revision`.
  template <typename Visit>
  void visit_changed(const KeyRange& range, Revision revision, Visit&& visit) const {
    visit_unless({.unchanged_since = revision}, range, visit);
  }

  /// Record::recount() for the record at `at`.
  void recount(const Position& at, Record oldest);
  Sums sums() const;
  /// Of the keys before `key`.   Bounds: O(log keys).
  Sums sums_before(BytesView key) const;
  /// The newest record of the key that has byte number `offset`, if all records are lined up by key.
  /// Requires: offset < sums().bytes().
  Record newest_at(std::int64_t offset) const;

  /// Counts the keys of `range` that exist at `revision`. For a key that has changed since, `existed(Record)` gets its
  /// newest record and returns whether it existed. Each such key costs one of `budget`; counting stops at the first one
  /// that it does not cover.
  /// Bounds: O(log keys), and O(1) for each key that has changed since.
  template <typename Existed>
  Count count(const KeyRange& range, Revision revision, std::uint64_t& budget, Existed&& existed) const {
    Count counted;
    if (size_ == 0 || (!range.is_open() && range.end <= range.key)) return counted;
    const Position from = lower_bound(range.key);
    const std::optional<Position> to = range.is_open() ? std::nullopt : std::optional(lower_bound(range.end));
    const auto count_entry = [&](const Entry& entry) {
      if (!is_after(entry.change, revision)) {
        counted.keys += entry.is_tombstone() ? 0 : 1;
      } else if (budget == 0) {
        counted.rest = entry.newest.key();
        return false;
      } else {
        --budget;
        counted.keys += existed(entry.newest) ? 1 : 0;
      }
      return true;
    };
    count_below(*root_, levels_, &from, to ? &*to : nullptr, revision, counted, count_entry);
    return counted;
  }

  std::size_t size() const { return size_; }
  /// Without the bounds, of which there is one for each leaf.
  std::size_t memory_bytes() const { return leaves_ * sizeof(Leaf) + branches_ * sizeof(Branch); }
  void check_invariants() const;

 private:
  /// The keys that a visit leaves out.
  struct Skip {
    bool operator()(std::int64_t existing, std::int64_t change) const {
      return !is_after(change, existing == 0 ? std::max(deleted_by, unchanged_since) : unchanged_since);
    }
    Revision deleted_by = never_compacted;
    Revision unchanged_since = never_compacted;
  };

  template <typename Visit>
  void visit_unless(const Skip skips, const KeyRange& range, Visit& visit) const {
    for (Position at = lower_bound(range.key); at.leaf != nullptr; to_next_leaf(at, skips)) {
      for (; at.slot < at.leaf->size; ++at.slot) {
        const Entry& entry = at.leaf->items[at.slot];
        if (skips(entry.is_tombstone() ? 0 : 1, entry.change)) continue;
        if (at.slot + fetched_ahead < at.leaf->size) at.leaf->items[at.slot + fetched_ahead].fetch();
        const Record newest = entry.newest;
        if (!range.contains(newest.key()) || !visit(newest, at) || range.is_single()) return;
      }
    }
  }

  /// Counts the keys below `node`, which is `level` levels above the leaves: those from `from` on and before `to`, if
  /// these are not null. Returns false if `count_entry` does.
  template <typename CountEntry>
  static bool count_below(const Node& node, std::size_t level, const Position* from, const Position* to,
                          Revision revision, Count& counted, const CountEntry& count_entry) {
    if (level == 0) {
      const Entry* const all = static_cast<const Leaf&>(node).items.data();
      const std::span entries(all + (from != nullptr ? from->slot : 0), all + (to != nullptr ? to->slot : node.size));
      // The records are loaded side by side.
      for (const Entry& entry : entries) {
        if (is_after(entry.change, revision)) entry.fetch();
      }
      return std::ranges::all_of(entries, count_entry);
    }
    const std::size_t first = from != nullptr ? from->steps[level - 1].place : 0;
    const std::size_t last = to != nullptr ? to->steps[level - 1].place : node.size - 1;
    for (std::size_t i = first; i <= last; ++i) {
      const Child& child = static_cast<const Branch&>(node).items[i];
      const Position* const child_from = i == first ? from : nullptr;
      const Position* const child_to = i == last ? to : nullptr;
      if (child_from == nullptr && child_to == nullptr && !is_after(child.summary.newest_change, revision)) {
        counted.keys += static_cast<std::uint64_t>(child.summary.sums.keys);
      } else if (!count_below(*child.node, level - 1, child_from, child_to, revision, counted, count_entry)) {
        return false;
      }
    }
    return true;
  }

  static Summary summary_of(const Entry& entry) { return {sums_of(entry.newest), entry.change}; }
  static Summary summary_of(const Child& child) { return child.summary; }
  template <typename Item>
  static Summary summary_of(const NodeOf<Item>& node, std::size_t first = 0, std::size_t end = fanout);

  static std::int64_t change_of(const Entry& entry) { return entry.change; }
  static std::int64_t change_of(const Child& child) { return child.summary.newest_change; }

  /// Returns the child of a branch in which `key` belongs.
  static Node* descend(Node* node, BytesView key, Position::Step& step);
  /// Adds to the summaries on the way to `at`.
  void add(const Position& at, Summary change);
  void to_next_leaf(Position& at, const Skip& skips) const;
  /// Splits the full leaf at `at`, and the full branches above it, so that `key` can be inserted.
  void make_room(Position& at, BytesView key);
  /// Splits the node that `step` leads to: `kept` items stay, the others go into a new node with this bound.
  template <typename Item>
  static NodeOf<Item>* split(const Position::Step& step, std::size_t kept, std::string bound);
  /// Merges the node that `step` leads to with the next one, if both are small, or removes it if it is empty. Returns
  /// whether the branch has lost a child.
  template <typename Item>
  static bool merge(const Position::Step& step);
  /// What check_invariants() has seen so far.
  struct Seen;
  static Summary check(const Node& node, std::size_t level, BytesView bound, Seen& seen);

  std::unique_ptr<Branch> root_;
  std::size_t levels_ = 1;  ///< Of branches.
  std::size_t size_ = 0;
  std::size_t leaves_ = 0;
  std::size_t branches_ = 1;

  /// The entries that warm() has guessed, in the order of its keys. No result depends on them.
  struct Guesses {
    std::array<Position, warmed_keys_max> positions;
    std::size_t size = 0;  ///< 0 after an insert or an erase.
    std::size_t used = 0;  ///< The last one that was right.
  };
  mutable Guesses guesses_;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_KEY_INDEX_H_
