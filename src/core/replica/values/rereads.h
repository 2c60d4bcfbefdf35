// Notices that clients ask for the same old value again and again. It remembers the last values that were fetched by
// their keys. A client that reads each key once leaves no mark on the cache.
// Source: the queue A1out in Johnson and Shasha, "2Q: a low overhead high performance buffer management replacement
// algorithm".
#ifndef METASTORE_CORE_REPLICA_VALUES_REREADS_H_
#define METASTORE_CORE_REPLICA_VALUES_REREADS_H_

#include <absl/container/btree_set.h>

#include <cstddef>
#include <deque>

#include "core/base/fields.h"
#include "core/mvcc/revision.h"

namespace metastore {

class Rereads {
 public:
  /// Returns whether the value was fetched a short while ago, too.
  bool note(mvcc::RevisionPair revision) {
    if (!known_.insert(revision).second) return true;
    order_.push_back(revision);
    if (order_.size() > remembered_max) {
      known_.erase(order_.front());
      order_.pop_front();
    }
    return false;
  }

 private:
  static constexpr std::size_t remembered_max = 4'096;

  void on_loaded() { known_.insert(order_.begin(), order_.end()); }

  std::deque<mvcc::RevisionPair> order_;
  absl::btree_set<mvcc::RevisionPair> known_;

  // Rebuilt: known_.
  METASTORE_FIELDS(order_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_VALUES_REREADS_H_
