// Four bytes of each key in a node of the key index: those behind the prefix that all its keys share. They lie side by
// side, so a search usually reads one key, and not six that each miss the processor's cache.
// Source: Graefe and Larson, "B-tree Indexes and CPU Caches": poor man's normalized keys.
#ifndef METASTORE_CORE_MVCC_KEY_HINTS_H_
#define METASTORE_CORE_MVCC_KEY_HINTS_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "core/base/bytes.h"

namespace metastore::mvcc {

/// The node's `size` keys are in order, and `key_at(place)` returns one. Of two keys, the later one never has the
/// smaller hint.
template <std::size_t capacity>
class KeyHints {
 public:
  /// The keys before `first` are smaller than the sought one, and those from `last` on are larger.
  struct Candidates {
    std::size_t first = 0;
    std::size_t last = 0;
  };

  KeyHints() { hints_.fill(unused); }

  template <typename KeyAt>
  Candidates find(BytesView key, std::size_t size, const KeyAt& key_at) const {
    if (size == 0) return {};
    const std::uint32_t sought = hint_of(key);
    const std::size_t smaller = count_smaller(sought);
    const int order = prefix_of(key).compare(prefix_of(key_at(std::min<std::size_t>(smaller, size - 1))));
    if (order != 0) return order < 0 ? Candidates{0, 0} : Candidates{size, size};
    std::size_t last = smaller;
    while (last < size && hints_[last] == sought) ++last;
    return {smaller, last};
  }

  /// The place of `key` if it is in the node, and no earlier key has the same hint. It reads no key.
  std::size_t guess(BytesView key) const { return count_smaller(hint_of(key)); }

  template <typename KeyAt>
  void rebuild(std::size_t size, const KeyAt& key_at) {
    hints_.fill(unused);
    if (size == 0) return;
    const BytesView first = key_at(0);
    shared_ = static_cast<std::size_t>(std::ranges::mismatch(first, key_at(size - 1)).in1 - first.begin());
    for (std::size_t place = 0; place < size; ++place) hints_[place] = hint_of(key_at(place));
  }
  /// The key at `place` is new. `size` counts it.
  template <typename KeyAt>
  void insert(std::size_t place, std::size_t size, const KeyAt& key_at) {
    const bool is_outer = place == 0 || place == size - 1;
    if (size == 1 || (is_outer && prefix_of(key_at(0)) != prefix_of(key_at(size - 1)))) return rebuild(size, key_at);
    std::shift_right(hints_.begin() + place, hints_.end(), 1);
    hints_[place] = hint_of(key_at(place));
  }
  void erase(std::size_t place) {
    std::shift_left(hints_.begin() + place, hints_.end(), 1);
    hints_.back() = unused;
  }

  /// For invariants.
  template <typename KeyAt>
  bool fit(std::size_t size, const KeyAt& key_at) const {
    for (std::size_t place = 0; place < capacity; ++place) {
      if (hints_[place] != (place < size ? hint_of(key_at(place)) : unused)) return false;
    }
    return size == 0 || (key_at(0).size() >= shared_ && prefix_of(key_at(0)) == prefix_of(key_at(size - 1)));
  }

 private:
  static constexpr std::uint32_t unused = UINT32_MAX;
  static constexpr std::size_t group = 8;
  static_assert(capacity % group == 0);

  std::size_t count_smaller(std::uint32_t sought) const {
    // Without branches: the processor loads the four cache lines at once, and the compiler compares several hints.
    std::size_t smaller = 0;
    for (std::size_t last = group - 1; last + group < capacity; last += group)
      smaller += hints_[last] < sought ? group : 0;
    std::uint32_t within = 0;
    for (std::size_t i = 0; i < group; ++i) within += hints_[smaller + i] < sought ? 1 : 0;
    return smaller + within;
  }
  BytesView prefix_of(BytesView key) const { return key.substr(0, shared_); }
  /// A short key is filled up with zeros.
  std::uint32_t hint_of(BytesView key) const {
    std::uint32_t hint = 0;
    for (std::size_t at = shared_; at < shared_ + sizeof hint; ++at) {
      hint = hint << 8 | (at < key.size() ? static_cast<unsigned char>(key[at]) : 0U);
    }
    return hint;
  }

  std::size_t shared_ = 0;  ///< The keys may share more, after an erase.
  std::array<std::uint32_t, capacity> hints_;
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_KEY_HINTS_H_
