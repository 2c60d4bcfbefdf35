// What one watch received, from its creation to its end, in the simulator's own types. The watch oracle reads this.
#ifndef METASTORE_SIM_HISTORY_WATCH_SESSION_H_
#define METASTORE_SIM_HISTORY_WATCH_SESSION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/time.h"
#include "sim/history/operation.h"

namespace metastore::sim {

/// Owns the records of events. A long run delivers one record thousands of times, so equal records are kept once.
class WatchedRecords {
 public:
  const KeyValue* keep(KeyValue record) { return &*records_.insert(std::move(record)).first; }

 private:
  struct Order {
    static auto fields(const KeyValue& record) {
      const auto& [key, value, create_revision, mod_revision, version, lease] = record;
      return std::tie(mod_revision, key, create_revision, version, lease, value);
    }
    bool operator()(const KeyValue& a, const KeyValue& b) const { return fields(a) < fields(b); }
  };
  std::set<KeyValue, Order> records_;
};

struct WatchEvent {
  bool is_delete = false;
  const KeyValue* kv = nullptr;                ///< A delete has only key and mod_revision.
  const KeyValue* previous = nullptr;          ///< May be null.
  std::uint64_t response = 0;                  ///< The response's number on its stream. Its fragments share it.
  std::int64_t header_revision = 0;            ///< Of that response.
  std::int64_t newest_compaction = INT64_MAX;  ///< When it arrived. A later one cannot have taken its previous value.
};

/// The member claimed, after `events_before` events, that it had sent everything up to `revision`.
struct WatchProgress {
  std::size_t events_before = 0;
  std::int64_t revision = 0;
};

/// A WatchResponse.
struct WatchMessage {
  std::int64_t revision = 0;  ///< The header's.
  std::int64_t watch_id = 0;
  bool is_created = false;
  bool is_canceled = false;
  bool is_fragment = false;  ///< The next response of this watch continues this one.
  std::int64_t compact_revision = 0;
  std::string cancel_reason;
  std::vector<WatchEvent> events;
};

struct WatchSession {
  std::uint64_t watcher = 0;
  Instant opened;
  KeyRange keys;
  std::int64_t asked_start = 0;  ///< 0: from the next revision on.
  bool wants_previous = false;
  bool without_puts = false;
  bool without_deletes = false;
  bool wants_fragments = false;
  bool wants_progress = false;  ///< Periodically, without a request each time.
  std::int64_t asked_id = 0;    ///< 0: the member picks one.
  bool is_id_taken = false;     ///< When the member answered, another watch of the stream had that id.
  bool is_cancel_asked = false;

  std::int64_t created_revision = 0;  ///< 0 until it is created.
  std::vector<WatchEvent> events;
  std::vector<WatchProgress> progress;
  std::optional<WatchMessage> canceled;  ///< The response that refused or ended it.
  std::uint64_t fragments = 0;           ///< Responses that a later one continued.
  bool is_cut_off = false;               ///< The stream ended between two fragments.
  bool is_open = true;

  /// The first revision that it must receive. Requires: it is created.
  std::int64_t start() const { return asked_start != 0 ? asked_start : created_revision + 1; }
  /// The revision in the header of its last events or progress, unless fragments of them are missing. Otherwise 0.
  std::int64_t last_header() const {
    if (is_cut_off) return 0;
    return std::max(events.empty() ? 0 : events.back().header_revision,
                    progress.empty() ? 0 : progress.back().revision);
  }
  /// The revision at which a new watch would continue. Requires: it is created.
  std::int64_t next() const { return events.empty() ? start() : events.back().kv->mod_revision + 1; }
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_HISTORY_WATCH_SESSION_H_
