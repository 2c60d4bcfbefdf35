// Ids in the order of their deadlines. Equal deadlines are in the order of the ids.
#ifndef METASTORE_CORE_BASE_DEADLINES_H_
#define METASTORE_CORE_BASE_DEADLINES_H_

#include <absl/container/btree_set.h>

#include <type_traits>
#include <utility>

#include "core/base/time.h"

namespace metastore {

struct ByDeadline {
  /// Abseil then searches each node linearly. That saves a third of the time for changing a deadline.
  using absl_btree_prefer_linear_node_search = std::true_type;
  template <typename Id>
  bool operator()(const std::pair<Instant, Id>& a, const std::pair<Instant, Id>& b) const {
    return a.first != b.first ? a.first < b.first : a.second < b.second;
  }
};

template <typename Id>
using Deadlines = absl::btree_set<std::pair<Instant, Id>, ByDeadline>;

}  // namespace metastore

#endif  // METASTORE_CORE_BASE_DEADLINES_H_
