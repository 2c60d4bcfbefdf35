// Which reader needs which large values. A reader that meets a missing value holds all that it needs next, and waits.
// The missing ones are fetched, and none is dropped before the reader releases them. This class keeps the lists, and
// counts each hold in its record. It neither moves a value nor wakes a reader.
#ifndef METASTORE_CORE_MVCC_HOLDS_H_
#define METASTORE_CORE_MVCC_HOLDS_H_

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "core/base/fields.h"
#include "core/mvcc/record.h"
#include "core/mvcc/revision.h"
#include "core/mvcc/values.h"

namespace metastore::mvcc {

/// A reader of large values.
struct Holder {
  enum class Kind : std::uint8_t {
    // The order matters. The first seven are few, so they never wait for room. The last four of them are bulk work.
    entry,
    later_entries,
    live_watchers,
    lagging_watchers,
    key_hash,
    snapshot,
    warming,
    // Small replies share one room.
    read,
    small_answer,
    // What is sent as the client reads it shares another one.
    answer,
    outbox,
  };
  Kind kind = Kind::entry;
  std::uint64_t id = 0;  ///< Among those of its kind.

  auto operator<=>(const Holder&) const = default;
  METASTORE_FIELDS(kind, id);
};

/// A record whose message is to be read from disk.
struct Wanted {
  RevisionPair revision;
  Digest digest;

  bool operator==(const Wanted&) const = default;
  METASTORE_FIELDS(revision, digest);
};

/// The missing values of one reader.
struct Fetch {
  std::uint64_t id = 0;
  bool is_bulk = false;         ///< Other fetches should not wait for it.
  std::vector<Wanted> records;  ///< By revision.

  std::uint64_t bytes() const;
  bool operator==(const Fetch&) const = default;
  METASTORE_FIELDS(id, is_bulk, records);
};

bool is_any_missing(std::span<const Record> records);

class Holds {
 public:
  /// Fetches under way, and fetched values that are still held, take room. A fetch for a client waits while its room
  /// has `room_bytes` or more.
  explicit Holds(std::uint64_t room_bytes = UINT64_MAX) : room_bytes_(room_bytes) {}

  /// Adds the large ones of `records` to what the holder holds, and orders the missing ones. Values that are written
  /// after `since` stay in memory too.   Requires: !is_waiting(holder).
  void hold(Holder holder, const Values& values, std::span<const Record> records, Revision since = unpinned);
  /// Does nothing for an unknown holder. The values stay in memory until give_back().
  void release(Holder holder) {
    if (!holds_.empty()) erase(holder);
  }
  /// The holder keeps its values, but they take no room of other fetches any more.
  void leave_room(Holder holder);
  /// Another store is about to replace this one.
  void release_all(Values& values);
  bool is_waiting(Holder holder) const;

  /// The values in memory that it holds.
  std::span<const Bookmark> held_by(Holder holder) const;
  /// No value after this revision may be dropped.
  Revision floor() const { return floors_.empty() ? unpinned : floors_.begin()->first; }
  /// Returns what was released since the last call to the store.
  void give_back(Values& values);
  /// After an anchor was loaded, it counts its holds in the records again. Returns those whose values must still be
  /// read, and given to Values::lend().
  std::vector<Record> recount(const Values& values) const;

  /// Begins the fetches that have room.
  void begin_fetches(std::vector<Fetch>& out);
  /// Null if no such fetch is under way.
  const Fetch* find(std::uint64_t fetch) const;
  /// Whether its holder still waits for it.   Requires, here and below: it is under way.
  bool is_awaited(std::uint64_t fetch) const;
  /// Its records, in their order. One that a compaction has freed is none.   Requires: it is awaited.
  std::vector<Record> records_of(std::uint64_t fetch, const Values& values) const;
  /// Returns the holder that can go on now, which must still hold() what has come. The holder of a failed fetch keeps
  /// waiting until release().
  std::optional<Holder> end_fetch(std::uint64_t fetch, bool has_succeeded);
  /// The fetches under way will never end. They begin again.
  void repeat_fetches();
  /// Since the start; for metrics.
  std::uint64_t fetched_bytes() const { return fetched_bytes_; }

 private:
  enum Room : std::uint8_t { own_room, light_room, bulk_room, rooms };

  struct Hold {
    std::vector<Bookmark> revisions;  ///< Those that are in memory.
    Revision since = unpinned;
    std::uint64_t fetch = 0;          ///< The one that it waits for. 0: none.
    std::uint64_t fetched_bytes = 0;  ///< By its last fetch. They take room.

    METASTORE_FIELDS(revisions, since, fetch, fetched_bytes);
  };
  struct Order {
    Holder holder;
    Fetch fetch;
    std::vector<Bookmark> bookmarks;  ///< Of the fetch's records.

    void on_loaded() {
      for (const Wanted& record : fetch.records) bookmarks.push_back({record.revision});
    }
    // Rebuilt: bookmarks.
    METASTORE_FIELDS(holder, fetch);
  };
  using Orders = absl::btree_map<std::uint64_t, Order>;

  static Room room_of(Holder holder);
  void erase(Holder holder);

  const std::uint64_t room_bytes_;
  absl::btree_map<Holder, Hold> holds_;
  absl::btree_set<std::pair<Revision, Holder>> floors_;
  std::vector<Bookmark> released_;
  std::array<Orders, rooms> queued_;
  std::array<std::uint64_t, rooms> taken_bytes_{};
  Orders under_way_;
  std::uint64_t last_fetch_ = 0;
  std::uint64_t fetched_bytes_ = 0;

  METASTORE_FIELDS(holds_, floors_, released_, queued_, taken_bytes_, under_way_, last_fetch_, fetched_bytes_);
};

}  // namespace metastore::mvcc

#endif  // METASTORE_CORE_MVCC_HOLDS_H_
