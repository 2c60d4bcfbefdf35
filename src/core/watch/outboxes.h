// What waits on the streams that are sending large revisions. The messages of a stream cannot overlap, so all that
// follows a large one waits behind it. A stream has an outbox only as long as something waits.
#ifndef METASTORE_CORE_WATCH_OUTBOXES_H_
#define METASTORE_CORE_WATCH_OUTBOXES_H_

#include <absl/container/btree_set.h>

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/base/variant.h"
#include "core/mvcc/holds.h"
#include "core/watch/large_events.h"

namespace metastore::watch {

class Outboxes {
 public:
  explicit Outboxes(mvcc::Holds& holds) : holds_(holds) {}

  bool contains(RequestId stream) const { return outboxes_.contains(stream); }
  /// Requires: all events in one outbox have the same `pinned`.
  void add(LargeEvents events, Revision pinned);
  /// Adds a message without events.   Requires: contains(stream).
  void add(RequestId stream, Bytes message);
  void close(RequestId stream);

  /// The stream's next part. None if it must wait for missing values, which it then holds.
  std::optional<Response> take(RequestId stream, const mvcc::Store& store, std::uint64_t bytes_max);
  void release_values(RequestId stream) { holds_.release(holder_of(stream)); }

  Revision pinned() const { return pins_.empty() ? mvcc::unpinned : pins_.begin()->first; }
  std::vector<RequestId> pinning_before(Revision revision) const;
  /// The approximate memory of the messages without events.
  std::uint64_t held_bytes() const { return held_bytes_; }

 private:
  struct Outbox {
    Revision pinned;
    std::deque<Variant<Bytes, LargeEvents>> waiting;
    std::uint64_t held_bytes = 0;
    METASTORE_FIELDS(pinned, waiting, held_bytes);
  };

  static mvcc::Holder holder_of(RequestId stream) { return {mvcc::Holder::Kind::outbox, stream.value()}; }
  /// Returns false if it must wait for values.
  bool has_values(RequestId stream, const LargeEvents& events, const mvcc::Store& store, std::uint64_t bytes_max);

  mvcc::Holds& holds_;
  std::map<RequestId, Outbox> outboxes_;
  absl::btree_set<std::pair<Revision, RequestId>> pins_;
  std::uint64_t held_bytes_ = 0;
  METASTORE_FIELDS(outboxes_, pins_, held_bytes_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_OUTBOXES_H_
