// watch/no-missed-event for a recorded member, turn by turn. Each watcher is sent each change of the expected state
// that it wants, once and in order, with its whole revision and the right previous value. No progress covers a change
// that it has not been sent. Only its client or a compaction ends it. A member owes nothing to a client that reads when
// it goes to sleep, so an event is missed even if no other one follows. The header of events counts as progress.
//
// It also checks watch/response-per-revision. A watcher keeps up while it gets its events in the turns that apply them.
// One that has fallen behind keeps up again once the member has gone to sleep, owing nothing to its stream.
#ifndef METASTORE_SIM_ORACLES_WATCH_RECORDED_WATCHES_H_
#define METASTORE_SIM_ORACLES_WATCH_RECORDED_WATCHES_H_

#include <map>
#include <set>

#include "sim/history/watch_session.h"
#include "sim/oracles/models/expected_state.h"

namespace metastore::sim {

class RecordedWatchOracle {
 public:
  explicit RecordedWatchOracle(const ExpectedState& expected_state)
      : expected_state_(expected_state), offered_(expected_state.next_change()) {}

  /// Takes the changes that the expected state has got since the last call. It comes before the lines of their turn.
  void on_changes();
  /// Follows on_changes() if the member's state has jumped. All watchers may have to catch up.
  void on_jump();
  std::optional<Finding> on_line(const Replica& replica, const explain::Dialogue::Line& line);
  std::optional<Finding> on_turn_over(const Replica& replica, std::span<const Input> inputs, const Effects& effects);
  /// The oldest revision that a watcher may still need.
  std::int64_t oldest_needed() const;
  /// Stops checking the watchers that need an older one.
  void forget_watchers_before(std::int64_t revision);
  std::uint64_t checked() const { return checked_; }

 private:
  static constexpr std::size_t no_change = SIZE_MAX;

  struct Watcher {
    explain::Dialogue::Watch watch;
    KeyRange keys;
    std::int64_t next = 0;         ///< It was sent all revisions before this one.
    std::size_t owed = no_change;  ///< The first change of the expected state that it lacks.
    bool is_overtaken = false;     ///< It needs revisions that were compacted before the member had them.
    int silent_looks = 0;
    std::uint64_t behind_in = 0;  ///< The last turn in which it was seen behind.
    std::uint64_t live_in = 0;    ///< The turn of its creation, if it was up to date then.
  };
  /// What the watchers of a stream that keep up get in one turn.
  struct LiveResponses {
    std::uint64_t due = 0;  ///< One for each watcher and revision, also for those that are behind.
    std::int64_t revision = 0;
    std::optional<Finding> finding;
  };
  struct Stream {
    explain::Dialogue::Call call;
    std::int64_t undrained_bytes = 0;
    std::map<std::int64_t, Watcher> watchers = {};
    std::set<std::int64_t> owed = {};  ///< Those that lack a change, or must be canceled.
    std::multiset<std::int64_t> cancels_asked = {};
    std::deque<Bytes> creates_asked = {};
    bool is_doubtful = false;      ///< History was forgotten while it waited for a new watcher.
    bool was_busy = true;          ///< Since the last look, it has lacked credit or sent a large revision.
    std::uint64_t settled_in = 0;  ///< The last turn after which all its watchers were known to keep up.
  };

  void add(Stream& stream, const explain::Dialogue::Watch& watch);
  void remove(Stream& stream, std::int64_t id);
  static bool wants(const Watcher& watcher, const ExpectedState::Change& change);
  /// Finds the first change from `from` on that it wants.
  void seek(Stream& stream, Watcher& watcher, std::size_t from);
  std::optional<Finding> on_response(const Replica& replica, Stream& stream, const explain::Dialogue::Line& line);
  /// Looks once an interval whether the watchers that want progress notifications get them.
  std::optional<Finding> check_silence(const Replica& replica, Instant now);
  Breach on_events(Stream& stream, Watcher& watcher, const WatchMessage& told, Instant now);
  void note_behind(const Stream& stream, Watcher& watcher);
  void note_shape(const Stream& stream, Watcher& watcher, const WatchMessage& told);
  std::optional<Finding> check_shapes(const Limits& limits);
  Breach check_previous(const Watcher& watcher, const WatchEvent& event) const;
  Breach check_progress(const Watcher& watcher, std::int64_t revision, Instant now) const;
  Breach check_created(const Watcher& watcher, std::int64_t revision, Instant now) const;
  Breach check_cancel(Stream& stream, const Watcher& watcher, const WatchMessage& told) const;
  /// "misses the put of key a at revision 5".
  Breach loss(const Watcher& watcher, Instant now, const std::string& evidence) const;
  /// Whether the member may keep events of the stream back.
  static bool is_excused(const Replica& replica, const Stream& stream);
  /// Whether it waits for values from its disk. The stream is checked once they have come.
  static bool awaits_values(const Replica& replica, RequestId stream);

  const ExpectedState& expected_state_;
  std::size_t offered_;  ///< Watchers know of so many changes.
  std::int64_t complete_from_ = expected_state_.complete_from();
  std::int64_t revision_ = expected_state_.revision();  ///< At the last on_changes().
  std::int64_t revision_before_ = revision_;            ///< Before this turn.
  std::set<std::int64_t> compactions_ = {expected_state_.compacted()};
  std::uint64_t turn_ = 1;
  std::map<RequestId, LiveResponses> live_;
  std::map<RequestId, Stream> streams_;
  std::set<RequestId> owed_;  ///< Streams that may be owed something, and whose credit may suffice.
  /// Streams and watch ids, by the length and the text of the prefix that all keys of the watcher have.
  std::map<std::size_t, std::map<std::string, std::set<std::pair<RequestId, std::int64_t>>, std::less<>>> by_prefix_;
  Instant looks_at_;
  bool was_paused_ = false;  ///< Since the last look, all watchers had to wait.
  std::uint64_t checked_ = 0;
  std::uint64_t unpinned_in_ = 0;        ///< The last turn in which a limit or a snapshot may have released the pins.
  std::optional<Finding> early_cancel_;  ///< It stands unless this is such a turn.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_ORACLES_WATCH_RECORDED_WATCHES_H_
