// One watch in the hub: its request, its position, and the events collected for it in this turn.
#ifndef METASTORE_CORE_WATCH_WATCHER_H_
#define METASTORE_CORE_WATCH_WATCHER_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/fields.h"
#include "core/base/tagged.h"
#include "core/kv/response.h"
#include "core/mvcc/key_range.h"
#include "core/mvcc/store.h"
#include "core/watch/batches.h"
#include "core/watch/bundle.h"

namespace metastore::watch {

enum class WatcherState : std::uint8_t { live, lagging, blocked, surveyed };

/// Where a watcher is in each kind of WatcherList.
struct Places {
  std::uint32_t range = 0;
  std::uint32_t blocked = 0;
  std::uint32_t compacted = 0;
  std::uint32_t touched = 0;
};

struct Watcher {
  RequestId stream;
  std::int64_t id = 0;
  std::uint64_t sequence = 0;  ///< Greater than the sequence of every earlier watcher.
  std::string key;
  std::string range_end;
  bool fragment = false;
  bool progress_notify = false;
  bool sent_in_interval = false;     ///< It needs no progress notification in this interval.
  std::uint64_t blocked_as = 0;      ///< Greater than that of the watchers of its stream that were blocked before it.
  std::size_t surveyed_as = 0;       ///< Its place in the survey under way, counted from 1. 0: none.
  Revision pinned = mvcc::unpinned;  ///< See Watchers.
  Places places;

  // Each event reads the following fields, so they lie together.
  /// All earlier events were sent or not wanted. While the watcher is live and has a batch, `next` is the batch's first
  /// revision.
  Revision next;
  Batch batch = Batch::empty;
  WatcherState state = WatcherState::live;
  bool is_compacted = false;  ///< It can no longer get all its events; its cancellation is due.
  bool no_put = false;
  bool no_delete = false;
  bool prev_kv = false;
  std::uint64_t permitted_at = 0;  ///< An auth revision at which its user may read the whole range.

  mvcc::KeyRange range() const { return {key, range_end}; }
  /// Requires: `record` is in its range, and of this revision.
  bool wants(mvcc::Record record, Revision revision) const {
    return !is_compacted && next <= revision && !(no_put && !record.tombstone()) && !(no_delete && record.tombstone());
  }
  /// The approximate memory use. The index also stores the range, and stores the end up to twice.
  std::uint64_t held_bytes() const { return 256 + 2 * key.size() + 3 * range_end.size(); }
  // The batch is empty between turns. Rebuilt: places, permitted_at.
  METASTORE_FIELDS(stream, id, sequence, key, range_end, no_put, no_delete, prev_kv, fragment, progress_notify, state,
                   blocked_as, next, surveyed_as, is_compacted, sent_in_interval, pinned);
};

/// The fields of a WatchResponse besides its header and events.
struct Head {
  std::int64_t watch_id = 0;
  bool created = false;
  bool canceled = false;
  Revision compact_revision{0};
  std::string_view cancel_reason;
  bool fragment = false;
};

Bytes encode(const kv::Header& header, Revision revision, const Head& head);

/// The record that a watcher with prev_kv gets beside `record`. None if the key is new.
/// `is_former_kept`: the revision before can be read, or is pinned.
mvcc::Record previous_of(const mvcc::Store& store, mvcc::Record record, bool is_former_kept);

/// The size of one event as a field of a WatchResponse. `previous` is none unless it must be sent.
std::uint64_t event_size(mvcc::Record record, mvcc::Record previous);
/// Its size in the JSON of etcd's gateway, with a comma. It needs no value in memory.
std::uint64_t event_text_size(mvcc::Record record, mvcc::Record previous);
kv::Spliced encode_event(const mvcc::Store& store, mvcc::Record record, mvcc::Record previous);
/// Each pair has a record and its previous one.
kv::Spliced encode_events(const mvcc::Store& store, std::span<const std::pair<mvcc::Record, mvcc::Record>> events);

/// A WatchResponse, a part of a large one, or a bundle. A WatchResponse is sent in this order: its head, then events
/// that other responses may share.
struct Response {
  RequestId stream;
  std::uint64_t message_bytes = 0;  ///< The size of the message that begins here; 0 if this continues the last one.
  std::vector<Bytes> parts;
  std::uint64_t events_hash = 0;         ///< Unless it is 0, it covers the events, whose shared values need no reading.
  std::vector<BundleShare> bundle = {};  ///< Unless it is empty, the parts are a bundle of `message_bytes`.
  std::uint64_t events_text_bytes = 0;   ///< See Chunk.

  std::uint64_t size_bytes() const;
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_WATCHER_H_
