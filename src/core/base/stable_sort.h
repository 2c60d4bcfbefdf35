// A stable sort. libstdc++ 12 builds std::stable_sort on a deprecated function, which clang reports.
#ifndef METASTORE_CORE_BASE_STABLE_SORT_H_
#define METASTORE_CORE_BASE_STABLE_SORT_H_

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <utility>
#include <vector>

namespace metastore {

/// Sorts by the function `key`. Items with equal keys keep their order.
template <typename Item, typename Key>
void sort_stably(std::vector<Item>& items, Key key) {
  std::vector<std::size_t> order(items.size());
  std::iota(order.begin(), order.end(), 0);
  // The places make it a total order.
  std::ranges::sort(order, {}, [&](std::size_t i) { return std::pair(key(items[i]), i); });
  std::vector<Item> sorted;
  sorted.reserve(items.size());
  for (const std::size_t i : order) sorted.push_back(std::move(items[i]));
  items = std::move(sorted);
}

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_STABLE_SORT_H_
