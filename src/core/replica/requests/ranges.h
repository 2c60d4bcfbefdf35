// Large ranges, which are listed in slices. All ranges share one budget per step; unfinished ones take turns in later
// steps. A response that is too large for one reply is sent in chunks, and only while the client reads them. So a
// stalled client holds at most its stream credit and a position in the store. This class knows neither clients nor
// Raft.
//
// A compaction must not free records that a range still reads. It waits for such ranges up to a time limit, then they
// end with an error.
#ifndef METASTORE_CORE_REPLICA_REQUESTS_RANGES_H_
#define METASTORE_CORE_REPLICA_REQUESTS_RANGES_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <utility>

#include "core/base/fields.h"
#include "core/base/limits.h"
#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/kv/listing.h"
#include "core/mvcc/store.h"
#include "core/replica/effects.h"

namespace metastore {

/// Whether clients are proposing: the last proposal came at `proposed_at`, less than 2 ms ago. Long reads then do
/// little work per step, so that the next proposals wait less.
bool are_proposing(Instant now, Instant proposed_at);

class Ranges {
 public:
  explicit Ranges(const Limits& limits);

  /// Starts a range. It is answered at once if this step's remaining budget suffices.
  void begin(const mvcc::Store& store, RequestId id, kv::Listing listing, Instant deadline, Effects& effects);
  /// Continues the ranges that can go on, and ends those that are past their deadline. Called at the end of each turn.
  void run(const mvcc::Store& store, Instant now, Instant proposed_at, Effects& effects);
  /// Whether a range can continue now.
  bool has_more() const { return !ready_.empty(); }

  void drained(RequestId id, std::uint64_t bytes);
  /// Forgets the range, if there is one with this id.
  void close(RequestId id);
  /// Ends all ranges, because the store that they read is about to be replaced.
  void end_all(ErrorCode error, Effects& effects);

  /// Whether a range still reads records that a compaction at `compacted` will free.
  bool are_reading_behind(Revision compacted) const { return !pins_.empty() && pins_.begin()->first < compacted; }
  /// The same, but first ends such ranges if the compaction has waited long enough for them.
  bool hold_back(Revision compacted, Instant now, Effects& effects);

  Instant wake_at() const;
  std::size_t size() const { return ranges_.size(); }
  void check_invariants() const;

 private:
  struct Range {
    kv::Listing listing;
    Instant deadline;
    std::uint64_t held_bytes = 0;
    std::uint64_t undrained_bytes = 0;
    bool is_ready = false;   ///< It is in `ready_`.
    bool has_begun = false;  ///< A part of the response was sent.
  };
  using Found = absl::btree_map<RequestId, Range>::iterator;

  /// Reads up to `keys` keys, as far as the budget allows. Returns false if the range has ended.
  bool advance(Found range, const mvcc::Store& store, std::uint64_t keys, Effects& effects);
  void send(Found range, kv::Listing::Part part, Effects& effects);
  void end(Found range, std::optional<ErrorCode> error, Effects& effects);
  void forget(Found range);
  void count_held(Range& range, std::uint64_t bytes);
  bool has_credit(const Range& range) const;
  void make_ready(Found range);

  const Limits limits_;
  const std::uint64_t chunk_bytes_;  ///< The approximate size of a chunk.
  absl::btree_map<RequestId, Range> ranges_;
  std::deque<RequestId> ready_;  ///< In the order of their turns. Some may have ended meanwhile.
  absl::btree_set<std::pair<Revision, RequestId>> pins_;      ///< The revision that each range reads.
  absl::btree_set<std::pair<Instant, RequestId>> deadlines_;  ///< Only of ranges that have one.
  std::uint64_t held_bytes_ = 0;
  std::uint64_t undrained_bytes_ = 0;
  std::uint64_t keys_left_;   ///< In this step.
  std::uint64_t bytes_left_;  ///< In this step.
  Instant held_back_until_ = Instant::never();
  // Empty whenever a replica can be saved: ranges_.
  METASTORE_FIELDS(ready_, pins_, deadlines_, held_bytes_, undrained_bytes_, keys_left_, bytes_left_, held_back_until_);
};

}  // namespace metastore

#endif  // METASTORE_CORE_REPLICA_REQUESTS_RANGES_H_
