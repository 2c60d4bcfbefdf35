// Which lagging watchers get which records of one slice of the history. Records are matched with ranges, and watchers
// are looked at once for the slice. So a watcher that is at another position, or has no credit, costs nothing for each
// record. Nothing is encoded before a watcher gets it.
#ifndef METASTORE_CORE_WATCH_AUDIENCE_H_
#define METASTORE_CORE_WATCH_AUDIENCE_H_

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "core/watch/access.h"
#include "core/watch/batches.h"
#include "core/watch/watchers.h"

namespace metastore::watch {

class Audience {
 public:
  /// The watchers of one range that want a record of the slice.
  struct Group {
    std::vector<Watcher*> watchers;
    std::vector<std::uint32_t> records;  ///< Places in the slice.
  };

  /// `slice` has the history from `begin` on. Watchers that want one of its records and have no credit become blocked.
  Audience(const mvcc::Store& store, std::span<const mvcc::Record> slice, Revision begin, Watchers& watchers);

  const std::vector<Group>& groups() const { return groups_; }
  /// Adds the records whose values are sent. Returns the first revision that needs a missing value, if one does.
  std::optional<Revision> add_needed(std::vector<mvcc::Record>& needed) const;
  /// Shows `access` the keys of the watcher's events up to `end`.
  void check(const Group& group, Watcher& watcher, Revision end, Access& access) const;
  /// The watcher's events up to `end`.   Requires: their values are in memory; `end` is the same in each call.
  Batch batch_for(const Group& group, const Watcher& watcher, Revision end, Batches& batches);

 private:
  struct Change {
    bool is_for(const Watcher& watcher) const { return watcher.wants(record, revision); }

    mvcc::Record record;
    Revision revision;
    std::array<std::optional<Batches::Offer>, 2> events = {};  ///< Without and with the previous value.
  };

  mvcc::Record previous(const Change& change, bool is_wanted) const {
    return previous_of(store_, change.record, is_wanted && change.revision > oldest_kept_);
  }

  const mvcc::Store& store_;
  const Revision oldest_kept_;
  std::vector<Change> changes_;
  std::vector<Group> groups_;
  // The last call of batch_for().
  const Group* last_group_ = nullptr;
  const Watcher* last_watcher_ = nullptr;
  Batch last_batch_ = Batch::empty;
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_AUDIENCE_H_
