// A revision is large if it does not fit into a slice. A survey reads it over several steps and notes which events each
// watcher gets. They are then sent from the stream's outbox, as fast as the client reads them.
#ifndef METASTORE_CORE_WATCH_SURVEYS_H_
#define METASTORE_CORE_WATCH_SURVEYS_H_

#include <optional>
#include <vector>

#include "core/watch/access.h"
#include "core/watch/outboxes.h"
#include "core/watch/watchers.h"

namespace metastore::watch {

/// A message with more bytes of events is split for this watcher.
std::uint64_t fragment_bytes_max(const Watcher& watcher, const Limits& limits);

/// At most two are under way: one of the newest revision for live watchers, and one for lagging watchers.
class Surveys {
 public:
  Surveys(const Limits& limits, Watchers& watchers, Outboxes& outboxes, Access& access)
      : limits_(limits), watchers_(watchers), outboxes_(outboxes), access_(access) {}

  void begin_live(const mvcc::Store& store) { live_survey_ = survey_of(store, store.current_revision()); }
  void begin_lagging(const mvcc::Store& store, Revision revision);
  bool has_live() const { return live_survey_.has_value(); }
  /// The watchers in the other one.
  std::size_t lagging_count() const { return lagging_survey_.has_value() ? lagging_survey_->events.size() : 0; }
  /// Continues both. Returns how many events they have put into outboxes.
  std::uint64_t run(const mvcc::Store& store, const kv::Header& header);
  void drop();
  Revision pinned() const;

 private:
  struct Survey {
    mvcc::RevisionPair next;
    Revision pinned;                  ///< The revision before, unless that was compacted.
    std::vector<LargeEvents> events;  ///< By Watcher::surveyed_as.
    METASTORE_FIELDS(next, pinned, events);
  };

  Survey survey_of(const mvcc::Store& store, Revision revision) const;
  LargeEvents& events_of(Survey& survey, Watcher& watcher);
  /// Reads one slice for the watchers in `state`. Returns true once the revision is read.
  bool advance(Survey& survey, const mvcc::Store& store, WatcherState state);
  /// Takes the watchers out of the survey. Null stands for those that have gone.
  std::vector<Watcher*> release(const Survey& survey, WatcherState state);
  std::uint64_t finish(Survey survey, const kv::Header& header, WatcherState state);

  const Limits& limits_;
  Watchers& watchers_;
  Outboxes& outboxes_;
  Access& access_;
  std::optional<Survey> live_survey_;
  std::optional<Survey> lagging_survey_;
  METASTORE_FIELDS(live_survey_, lagging_survey_);
};

}  // namespace metastore::watch

#endif  // METASTORE_CORE_WATCH_SURVEYS_H_
