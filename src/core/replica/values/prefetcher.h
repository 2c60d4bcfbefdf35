// Fetches the values that entries will need, while the log still syncs them. These are the values that an entry
// compares or keeps, and the previous values for watchers. It only saves time: an entry that lacks a value waits for
// it. The idea is TigerBeetle's.
#ifndef METASTORE_CORE_REPLICA_VALUES_PREFETCHER_H_
#define METASTORE_CORE_REPLICA_VALUES_PREFETCHER_H_

#include <cstdint>
#include <deque>
#include <vector>

#include "core/replica/shared/replica_state.h"
#include "core/watch/hub.h"

namespace metastore {

class Prefetcher {
 public:
  Prefetcher(ReplicaState& state, const watch::Hub& watches) : state_(state), watches_(watches) {}

  /// Releases the values of applied entries, and holds those of new ones.
  void run();
  void on_replaced() {}
  Instant wake_at(Instant) const { return Instant::never(); }

 private:
  /// The entries of one turn.
  struct Batch {
    std::uint64_t id = 0;
    LogIndex last;
    std::uint64_t bytes = 0;

    METASTORE_FIELDS(id, last, bytes);
  };

  void add(const kv::PutRequest& put);
  void add(const kv::DeleteRangeRequest& erase);
  void add(const kv::TxnRequest& txn);
  void add(const auto&) {}
  bool is_full() const { return bytes_ >= 8 * state_.config.limits.fetch_bytes; }
  void add_key(BytesView key);

  ReplicaState& state_;
  const watch::Hub& watches_;
  LogIndex seen_;
  std::deque<Batch> batches_;
  std::uint64_t last_id_ = 0;
  std::uint64_t bytes_ = 0;  ///< Of all batches.
  std::vector<mvcc::Record> missing_;

  // Empty between turns: missing_.
  METASTORE_FIELDS(seen_, batches_, last_id_, bytes_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_VALUES_PREFETCHER_H_
