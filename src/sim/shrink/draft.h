// A draft is a failure on its way to a scenario: settings and actions, which still name the revisions of the original
// run. Any step can be removed, because a run translates the revisions and comparisons of the remaining steps.
//
//   seed or scenario ---------------------+-> shrinker.h -> (anonymize.h) -> resolver.h -> scenario
//   traces -> transcriber.h -> excerpt.h -'
//                              (overlap.h)
#ifndef METASTORE_SIM_SHRINK_DRAFT_H_
#define METASTORE_SIM_SHRINK_DRAFT_H_

#include <string>
#include <vector>

#include "sim/plan/action.h"
#include "sim/plan/plan.h"

namespace metastore::sim {

struct DraftStep {
  /// A comparison of one key. `order` is -1, 0 or 1 if the key's side was less than, equal to or above the operand.
  struct Outcome {
    Comparison comparison;
    int order = 0;
  };

  /// When the member worked on the step, if others may overlap with it.
  struct Span {
    Instant began;
    std::int64_t revision = 0;  ///< At `began`.
    Instant ended;
  };

  Action action;
  std::int64_t revision = 0;  ///< The recorded revision before the step. With 0, nothing is translated.
  bool makes_revision = false;
  bool is_expiry = false;   ///< It revokes a lease that expired in the recording.
  bool is_suspect = false;  ///< It belongs to the call or the turn that failed.
  std::vector<Outcome> outcomes = {};
  std::optional<Span> span = {};
  std::optional<CutLinks> other_cut = {};  ///< The trace does not say which end of a link was silent.
  bool is_for_overlap = false;             ///< It is a delay, or an open call of another member. Only a race needs it.

  std::int64_t revision_after() const { return revision + makes_revision; }
};

struct Draft {
  std::vector<std::string> settings;  ///< A later line overrides an earlier one.
  std::vector<DraftStep> steps;       ///< Neither their times nor their revisions fall.
  std::uint64_t seed = 1;             ///< For the noise of disks and networks.
  bool is_sequential = false;
  /// The usual times of a write to the log and of a message to a peer, in a trace.
  Duration disk_time = {};
  Duration link_time = {};

  static Draft of(Plan plan, std::vector<Action> actions);
  /// None if the settings contradict each other.
  std::optional<Plan> plan() const;
  std::vector<Action> actions() const;
  /// Whether the result of a run depends on its seed.
  bool has_races() const;
  std::size_t faults() const;
  std::size_t events() const { return steps.size() - faults(); }
};

/// Points to the parts of an action, also in nested transactions.
struct ActionFields {
  explicit ActionFields(ActionKind& action);

  std::vector<KeyRange> ranges;
  std::vector<std::string*> keys;  ///< With the ends of ranges.
  std::vector<std::string*> values;
  std::vector<std::string*> users;
  std::vector<std::string*> roles;
  std::vector<std::int64_t*> leases;
  std::vector<std::int64_t*> last_revisions;   ///< Each means "up to this revision".
  std::vector<std::int64_t*> first_revisions;  ///< Each means "from this revision on".
  std::vector<std::int64_t*> list_limits;
  std::vector<Comparison*> comparisons;
  std::vector<Txn*> transactions;
  std::uint64_t* member = nullptr;
  std::uint64_t* watcher = nullptr;
  std::int64_t* watch_id = nullptr;
  Caller* caller = nullptr;

  void add(Comparison& comparison);

 private:
  void add(KeyRange& range);
  template <typename Part>
  void add(Part& part);
};

/// The request of a step, if it is a `Kind`.
template <typename Kind>
Kind* request_as(DraftStep& step) {
  auto* ask = get_if<Ask>(&step.action.kind);
  return ask != nullptr ? get_if<Kind>(&ask->request) : nullptr;
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_SHRINK_DRAFT_H_
