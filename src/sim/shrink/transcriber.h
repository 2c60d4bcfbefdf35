// Writes the traces of a cluster down as one draft. Writes come from the applied entries, so those of unrecorded
// members are included. Reads and streams come from each member's dialogue. An election becomes a leadership transfer,
// and a snapshot becomes a partition. Calls that overlapped are put one after the other. Each also keeps its span, and
// each delay becomes a fault, so that overlap.h can restore a race.
#ifndef METASTORE_SIM_SHRINK_TRANSCRIBER_H_
#define METASTORE_SIM_SHRINK_TRANSCRIBER_H_

#include <map>
#include <set>
#include <span>
#include <vector>

#include "explain/dialogue.h"
#include "sim/shrink/delays.h"
#include "sim/shrink/draft.h"

namespace metastore::sim {

class Transcriber {
 public:
  /// The first of the `recorded` members fails, and becomes member 1. `failing_call`: see Finding::call.
  Transcriber(std::vector<MemberId> recorded, RequestId failing_call)
      : ids_(std::move(recorded)), failing_call_(failing_call), recordings_(ids_.size()) {}

  /// `was_stopped`: the member's last run ended gracefully.
  void on_anchor(Replica& replica, WallTime wall, bool was_stopped);
  /// After the turn was stepped.
  void on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects, WallTime wall);
  /// In place of the turn that fails an assertion. Takes all requests and entries that it may have worked on.
  void on_fatal_turn(const Replica& replica, std::span<const Input> inputs, WallTime wall);
  Draft finish(const Replica& replica);

 private:
  using Call = explain::Dialogue::Call;
  using Line = explain::Dialogue::Line;
  /// A place among the steps. Some steps are added later than they happened.
  struct Place {
    Instant at;
    std::int64_t revision = 1;
    std::size_t order = 0;
  };
  struct Stream {
    std::uint64_t watcher = 0;
    Place read_at;  ///< When its client last read.
    bool is_paused = false;
  };

  struct Recording {
    explain::Dialogue dialogue;
    std::optional<Incarnation> incarnation;
    Place anchor;
    Place last_turn;
    Place last_progress;  ///< When it last applied an entry, with its own revision.
    std::map<RequestId, Call> unanswered;
    std::map<RequestId, Stream> streams;
    std::map<RequestId, Place> arrivals;  ///< Of the unary calls that have no step yet.
    Delays delays;
    std::optional<Delays::Delay> silence;  ///< The last delay of its links.
  };

  /// Makes the replica's member the current one.
  void enter(const Replica& replica, WallTime wall);
  Recording& own() { return recordings_[member_ - 1]; }
  std::uint64_t members() const { return std::max<std::uint64_t>(ids_.size(), 3); }
  /// The member that gets a write whose caller is unknown: one that is neither down nor cut off.
  std::uint64_t writer() const { return ids_.size() < members() ? members() : is_cut_ ? leader_ : member_; }
  bool is_failing(RequestId call) const { return member_ == 1 && call != RequestId() && call == failing_call_; }
  void on_applied(const Replica& replica, const explain::Dialogue::Applied& applied);
  Place here() const { return {now_, revision_, steps_.size() * 2}; }
  /// The reference is valid until the next call.
  DraftStep& add(ActionKind action, const Call* call = nullptr);
  void insert(const Place& place, ActionKind action, RequestId call = {});
  void begin_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects, WallTime wall);
  /// From the arrival of the call until now. Without a call, or for a stream, it is one moment.
  DraftStep::Span take_span(const Call* call);
  void add_fault(const Replica& replica, const Delays::Delay& delay);
  /// The delays and the calls of the current member that have not ended.
  void add_unfinished(const Replica& replica);
  void add_for_overlap(const Replica& replica, const Call& call);
  CutLinks isolation(std::uint64_t member) const;
  void wait(Duration time);
  /// Adds what the replica has beyond the steps so far.
  void catch_up(const Replica& replica);
  void on_snapshot(const Replica& replica);
  void follow_leader(const Replica& replica);
  void follow_readers(const Replica& replica);
  Caller caller_of(const Call& call);
  void on_stream_line(const Line& line);
  void on_answer(const Replica& replica, const Line& line);
  DraftStep& add_alarm(const kv::Alarm& alarm, bool raises);
  /// These return null for a request that has no action.
  DraftStep* add_entry(const Replica& replica, const raft::Entry& entry, const Call* call);
  DraftStep* add_request(const Replica& replica, kv::Method method, BytesView message, const Caller& caller,
                         const Call* call);

  const std::vector<MemberId> ids_;
  const RequestId failing_call_;
  std::vector<Recording> recordings_;
  std::uint64_t member_ = 1;
  bool is_cut_ = false;
  std::map<LogIndex, std::size_t> unclaimed_;             ///< The steps of entries whose caller is unknown so far.
  std::vector<std::pair<std::size_t, DraftStep>> steps_;  ///< With Place::order.
  std::size_t turn_begin_ = 0;
  WallTime wall_;
  Instant now_;
  // The state to which the steps lead.
  LogIndex applied_;
  std::int64_t revision_ = 1;
  auth::Accounts accounts_;
  Term term_;
  std::uint64_t leader_ = 2;
  std::set<std::uint64_t> tokens_;
  std::map<MemberId, std::uint64_t> alarm_ids_;
  std::set<RequestId> touched_;  ///< The streams that got or drained bytes in this turn.
  std::uint64_t watchers_ = 0;
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_TRANSCRIBER_H_
