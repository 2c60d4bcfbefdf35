// Records a run for the page that shows it: a list of moments with the events of each, messages with their sending and
// arrival, the requests of clients, and the changes of each member's state. A simulated run and a recording each have a
// painter that fills it.
#ifndef METASTORE_SIM_PAGE_DIAGRAM_H_
#define METASTORE_SIM_PAGE_DIAGRAM_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "core/base/tagged.h"
#include "core/base/time.h"
#include "core/host/port/loop.h"
#include "core/replica/boundary/effects.h"
#include "core/replica/boundary/input.h"
#include "core/replica/replica.h"
#include "sim/plan/action.h"

namespace metastore::sim {

/// The state of a member, as its panel shows it.
struct MemberState {
  bool is_up = false;
  std::string role;
  std::uint64_t term = 0;
  std::uint64_t leader = 0;  ///< The number of its leader; 0 if it knows none.
  std::uint64_t commit = 0;
  std::uint64_t applied = 0;
  std::int64_t revision = 0;
  bool operator==(const MemberState&) const = default;
};
/// `leader`: the number of its leader.
MemberState state_of(const ReplicaStatus& status, std::uint64_t leader);
/// "member 1 leads term=2 leader=1 commit=5 applied=5 revision=3".
std::string describe(std::uint64_t number, const MemberState& state);

/// The kinds of marks on a lane. The page draws each kind differently.
enum class MarkKind : std::uint8_t {
  state,
  fault,
  disk,
  ask,
  answer,
  watch,
  network,
  note,
  violation,
  frozen,
  election,
  unplanned_election
};

/// An event on one lane.
struct Happening {
  std::size_t moment = 0;
  std::string lane;
  MarkKind kind = MarkKind::note;
  std::string text;
  std::optional<MemberState> state;  ///< For a member: its state from here on.
  bool is_landmark = false;          ///< The overview shows it: a fault, a violation, a new role.
};

/// Leads from a moment on one lane to a moment on another.
struct Arrow {
  std::size_t from_moment = 0;
  std::optional<std::size_t> to_moment;  ///< None if the message never arrived.
  std::string from;
  std::string to;
  std::string text;
};

/// A stretch of time on a lane: a member is frozen, or a watcher exists.
struct Band {
  std::string lane;
  Instant from;
  Instant to;
};

/// A page shows about this many moments, and this many happenings and arrows, because browsers draw them without delay.
inline constexpr std::size_t moments_kept = 50'000;
inline constexpr std::size_t marks_kept = 200'000;

/// Moments are named by their numbers. Of a long run, only those near a landmark or near the end are kept.
class Diagram {
 public:
  /// A step of the simulation that changed something visible.
  struct Moment {
    Instant at;
    std::uint64_t event = 0;  ///< The number of the event in the simulated world.
    std::size_t number = 0;
  };

  /// A message counts as lost after `lost_after`, if an equal one was sent later.
  explicit Diagram(Duration lost_after = Duration::max()) : lost_after_(lost_after) {}
  /// The member with this number has this id.
  void on_boot(std::uint64_t member, MemberId id) { numbers_[id] = member; }
  /// Called at the boundary of a member's replica.
  void on_input(std::uint64_t member, const Input& input);
  void on_effects(std::uint64_t member, const Effects& effects);
  void on_action(const ActionKind& action);
  void on_violation(const std::string& text) { add("network", MarkKind::violation, text); }
  void add(std::string lane, MarkKind kind, std::string text);
  void set_state(std::uint64_t member, MemberState state);
  void end_moment(Instant at, std::uint64_t event);
  /// Adds the answer to a request of that moment, and joins the two.
  void answer(const std::string& lane, std::size_t asked, std::string text);
  std::size_t next_moment() const { return next_moment_; }

  /// For recordings: the wall time of Instant(), and what the page calls a lane.
  void set_origin(WallTime origin) { origin_ = origin; }
  void label(const std::string& lane, std::string text) { labels_[lane] = std::move(text); }
  void add_band(Band band) { bands_.push_back(std::move(band)); }
  /// Adds a landmark to a past moment.   Requires: there is a moment.
  void insert(Instant at, std::string lane, MarkKind kind, std::string text);
  /// Returns 0 for a member that never ran.
  std::uint64_t number_of(MemberId id) const {
    const auto found = numbers_.find(id);
    return found == numbers_.end() ? 0 : found->second;
  }
  /// Drops moments beyond moments_kept and marks_kept.
  void thin_out();
  /// The position in moments() of the first one that has at least this number.
  std::size_t place_of(std::size_t moment) const;

  const std::deque<Moment>& moments() const { return moments_; }
  const std::deque<Happening>& happenings() const { return happenings_; }
  const std::deque<Arrow>& arrows() const { return arrows_; }
  const std::vector<Band>& bands() const { return bands_; }
  const std::map<std::string, std::string>& labels() const { return labels_; }
  const std::optional<WallTime>& origin() const { return origin_; }

 private:
  using Way = std::tuple<std::uint64_t, std::uint64_t, std::string>;

  std::size_t marks() const { return happenings_.size() + arrows_.size(); }
  bool is_kept(std::size_t moment) const;
  /// Requires: there are too many moments or marks.
  void thin_out_moments();

  const Duration lost_after_;
  std::deque<Moment> moments_;
  std::deque<Happening> happenings_;
  std::deque<Arrow> arrows_;
  std::vector<Band> bands_;
  std::map<std::string, std::string> labels_;
  std::optional<WallTime> origin_;
  std::size_t thins_out_at_marks_ = 3 * marks_kept;
  std::map<Way, std::deque<std::size_t>> under_way_;  ///< Arrows of messages that have not arrived.
  std::map<MemberId, std::uint64_t> numbers_;
  std::vector<MemberState> states_;
  std::size_t next_moment_ = 0;
  bool has_something_ = false;  ///< Something has changed since the last moment.
};

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PAGE_DIAGRAM_H_
