#include "sim/oracles/kv/serializability.h"

#include <algorithm>
#include <limits>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/base/assert.h"
#include "sim/oracles/calls/client_refusals.h"
#include "sim/oracles/kv/assignment.h"
#include "sim/oracles/models/form.h"
#include "sim/oracles/models/model.h"

namespace metastore::sim {
namespace {

constexpr std::string_view compacted_error = "etcdserver: mvcc: required revision has been compacted";
constexpr std::string_view missing_error = "etcdserver: key not found";
constexpr std::string_view learner_error = "etcdserver: rpc not supported for learner";
constexpr std::string_view no_space_error = "etcdserver: mvcc: database space exceeded";
constexpr std::string_view future_error = "etcdserver: mvcc: required revision is a future revision";

Violation violation(const Operation& operation, std::string why) {
  return {Oracle::strictly_serializable,
          operation.returned == Instant::never() ? operation.invoked : operation.returned,
          std::move(why) + ": " + describe(operation)};
}

/// Finds the largest value among the events before a time.
class RunningMaximum {
 public:
  void add(Instant when, std::int64_t value, std::uint64_t owner) { points_.push_back({when, value, owner, {}}); }
  void seal() {
    // A total order, because each operation has one point in each list.
    std::sort(points_.begin(), points_.end(),
              [](const Point& a, const Point& b) { return std::tie(a.when, a.owner) < std::tie(b.when, b.owner); });
    // Keeps the two largest values with different owners, so that an operation can ask for the maximum of all others.
    Best best;
    for (Point& point : points_) {
      best.take(point.value, point.owner);
      point.best = best;
    }
  }
  /// Returns `floor` if there was no earlier event.
  std::int64_t before(Instant when, std::int64_t floor) const {
    const Point* const point = last_before(when);
    return point == nullptr ? floor : std::max(floor, point->best.value);
  }
  std::int64_t before_by_others(Instant when, std::int64_t floor, std::uint64_t owner) const {
    const Point* const point = last_before(when);
    if (point == nullptr) return floor;
    return std::max(floor, point->best.owner == owner ? point->best.second : point->best.value);
  }

 private:
  struct Best {
    std::int64_t value = INT64_MIN;
    std::uint64_t owner = 0;
    std::int64_t second = INT64_MIN;
    void take(std::int64_t candidate, std::uint64_t by) {
      if (candidate > value) {
        second = value;
        value = candidate;
        owner = by;
      } else {
        second = std::max(second, candidate);
      }
    }
  };
  struct Point {
    Instant when;
    std::int64_t value = 0;
    std::uint64_t owner = 0;
    Best best;
  };
  const Point* last_before(Instant when) const {
    const auto at = std::lower_bound(points_.begin(), points_.end(), when,
                                     [](const Point& point, Instant limit) { return point.when < limit; });
    return at == points_.begin() ? nullptr : &*std::prev(at);
  }
  std::vector<Point> points_;
};

/// The explicit revisions at which a transaction reads, including nested ones: those of the branches taken, or of all
/// branches if there is no reply.
void collect_revisions(const Txn& txn, const TxnReply* reply, std::vector<std::int64_t>& out) {
  for (const bool is_success : {true, false}) {
    if (reply != nullptr && reply->succeeded != is_success) continue;
    const std::vector<TxnOp>& actions = is_success ? txn.success : txn.failure;
    for (std::size_t i = 0; i < actions.size(); ++i) {
      if (const auto* get = get_if<Get>(&actions[i]); get != nullptr && get->revision > 0) {
        out.push_back(get->revision);
      }
      if (const auto* nested = get_if<std::vector<Txn>>(&actions[i])) {
        const TxnReply* inner = nullptr;
        if (reply != nullptr && i < reply->replies.size()) {
          const auto* replies = get_if<std::vector<TxnReply>>(&reply->replies[i]);
          if (replies != nullptr) inner = &replies->front();
        }
        collect_revisions(nested->front(), inner, out);
      }
    }
  }
}

std::vector<std::int64_t> read_revisions(const Operation& operation) {
  std::vector<std::int64_t> out;
  if (const auto* get = get_if<Get>(&operation.request); get != nullptr && get->revision > 0) {
    out.push_back(get->revision);
  }
  if (const auto* txn = get_if<Txn>(&operation.request)) {
    collect_revisions(*txn, get_if<TxnReply>(&operation.response.reply), out);
  }
  return out;
}

class SerializabilityCheck {
 public:
  SerializabilityCheck(const History& history, std::uint64_t txn_operations_max, SerializabilityCounts& counts)
      : history_(history), txn_operations_max_(txn_operations_max), counts_(counts) {}

  std::optional<Violation> run() {
    gather();
    if (auto found = replay()) return found;
    if (auto found = check_real_time()) return found;
    if (auto found = assign_unknown()) return found;
    for (const Operation& operation : history_.operations()) {
      if (operation.ending == Ending::done && !is_for_learners(operation.request) &&
          history_.was_learner_throughout(operation.member, operation.invoked, operation.returned)) {
        return violation(operation, "a learner must refuse it");
      }
      if (holds_alternative<HashKv>(operation.request)) continue;
      if (auto found = operation.ending == Ending::done ? check_revisions(operation) : check_error(operation)) {
        return found;
      }
    }
    return std::nullopt;
  }

  /// Requires: run() has returned.
  Truth take_truth() { return {std::move(model_), std::move(lease_ends_)}; }

 private:
  /// The position of an operation in the order: 2r for the write of revision r, and 2r + 1 for a request that saw
  /// revision r and changed nothing.
  struct Placed {
    std::int64_t position = 0;
    const Operation* operation = nullptr;
  };

  /// A revision that no reply mentions, and the writes with an unknown outcome that can explain it.
  struct Unexplained {
    std::int64_t revision = 0;
    std::vector<std::size_t> writes;    ///< Indexes into unknown_.
    std::optional<std::int64_t> lease;  ///< The end of this lease can explain it as well.
  };

  static void sort(std::vector<Placed>& placed) {
    // A total order, because every operation has its own id.
    std::sort(placed.begin(), placed.end(), [](const Placed& a, const Placed& b) {
      return std::tie(a.position, a.operation->id) < std::tie(b.position, b.operation->id);
    });
  }

  void gather() {
    for (const Operation& operation : history_.operations()) {
      const auto* compact = get_if<Compact>(&operation.request);
      if (compact != nullptr && operation.ending != Ending::refused) {
        compactions_asked_.add(operation.invoked, compact->revision, operation.id);
      }
      if (is_about_members(operation.request)) continue;
      if (operation.ending == Ending::done) {
        const std::int64_t revision = operation.response.revision;
        placed_.push_back({revision * 2 + (has_changed(operation.response) ? 0 : 1), &operation});
        revisions_seen_.add(operation.returned, revision, operation.id);
        if (compact != nullptr) compactions_done_.add(operation.returned, compact->revision, operation.id);
      } else if (operation.ending != Ending::refused && is_write(operation.request) &&
                 form_error(operation.request, txn_operations_max_).empty()) {
        unknown_.push_back(&operation);
      }
    }
    std::uint64_t owner = history_.operations().size();
    for (const UnaskedCompaction& own : history_.unasked_compactions()) {
      compactions_asked_.add(own.at, own.revision, owner++);
    }
    sort(placed_);
    revisions_seen_.seal();
    compactions_asked_.seal();
    compactions_done_.seal();
  }

  /// The state at each revision is known from a reply or a survey, whatever write produced it.
  std::optional<Violation> replay() {
    std::size_t next = 0;
    constexpr std::int64_t first_position = 3;  // The position of a read of the empty store.
    if (!placed_.empty() && placed_.front().position < first_position) {
      return violation(*placed_.front().operation, "it has a revision before the first one, or changes the first one");
    }
    for (std::int64_t revision = 1; revision <= history_.newest_revision(); ++revision) {
      if (revision > 1) {
        const bool is_known = next < placed_.size() && placed_[next].position == revision * 2;
        if (history_.is_skipped(revision)) {
          if (is_known) return violation(*placed_[next].operation, "a raise has skipped its revision");
          model_.skip_revision();
        } else if (is_known) {
          const Operation& write = *placed_[next++].operation;
          if (auto found = check(write, model_.apply(write.request))) return found;
          if (next < placed_.size() && placed_[next].position == revision * 2) {
            return violation(*placed_[next].operation,
                             "two writes were acknowledged with revision " + std::to_string(revision));
          }
        } else if (auto found = follow_survey(revision)) {
          return found;
        }
        if (model_.revision() != revision) {
          return violation(*placed_[next - 1].operation, "a write that changes nothing got a revision of its own");
        }
      }
      if (auto found = check_survey(revision)) return found;
      for (; next < placed_.size() && placed_[next].position == revision * 2 + 1; ++next) {
        const Operation& read = *placed_[next].operation;
        if (is_about_leases(read.request)) continue;
        const auto* get = get_if<Get>(&read.request);
        const Response expected = get != nullptr ? model_.read(*get) : model_.apply(read.request);
        if (get == nullptr) model_.undo();
        if (auto found = check(read, expected)) return found;
      }
    }
    return std::nullopt;
  }

  std::optional<Violation> check(const Operation& operation, const Response& expected) {
    ++counts_.replies_checked;
    if (model_.is_refused()) return violation(operation, "the store must refuse it: a key is not there");
    if (operation.response == expected) return std::nullopt;
    return violation(operation, "the store must answer " + describe(expected));
  }

  /// No reply mentions this revision. The store takes over the state of its survey, if a write or the end of a lease
  /// explains the change.
  std::optional<Violation> follow_survey(std::int64_t revision) {
    const auto survey = history_.surveys().find(revision);
    ASSERT(survey != history_.surveys().end());
    Unexplained change{revision, {}, find_ended_lease(survey->second)};
    const std::vector<KeyValue>& kvs = survey->second.kvs;
    const auto written = std::ranges::find(kvs, revision, &KeyValue::mod_revision);
    for (std::size_t i = 0; i < unknown_.size(); ++i) {
      // Most puts are ruled out without the model.
      if (const auto* put = get_if<Put>(&unknown_[i]->request)) {
        if (written == kvs.end() || (!put->keeps_value && put->value != written->value)) continue;
      }
      model_.apply(unknown_[i]->request);
      if (model_.has_changed() && !model_.is_refused() && model_.has_exactly(survey->second.kvs)) {
        change.writes.push_back(i);
      }
      model_.undo();
    }
    if (change.lease) {
      model_.end_lease(*change.lease);
    } else if (!change.writes.empty()) {
      model_.apply(unknown_[change.writes.front()]->request);
    } else {
      return unexplained(revision);
    }
    unexplained_.push_back(std::move(change));
    return std::nullopt;
  }

  Violation unexplained(std::int64_t revision) const {
    return {Oracle::strictly_serializable, history_.surveys().at(revision).invoked,
            "revision " + std::to_string(revision) + " holds a change that no write explains"};
  }

  /// Each revision without a reply needs a write of its own, unless a lease ended there. All candidates for a revision
  /// lead to the same state, so only their number and their times matter.
  std::optional<Violation> assign_unknown() {
    Assignment assignment(unknown_.size());
    for (Unexplained& change : unexplained_) {
      const Operation* const later = earliest_return_behind(change.revision * 2);
      const std::size_t first = change.writes.empty() ? 0 : change.writes.front();
      std::erase_if(change.writes, [&](std::size_t i) { return is_too_late(*unknown_[i], later); });
      if (change.lease) continue;
      if (change.writes.empty()) return too_late(*unknown_[first], *later);
      if (!assignment.add(change.writes)) return unexplained(change.revision);
      ++counts_.unknown_writes_placed;
    }
    for (const Unexplained& change : unexplained_) {
      if (!change.lease) continue;
      if (assignment.add(change.writes)) {
        // A write may have done it, so nothing is concluded about the lease.
        assignment.remove_last();
      } else {
        ++counts_.lease_ends_placed;
        lease_ends_.push_back({*change.lease, change.revision});
      }
    }
    return std::nullopt;
  }

  /// Returns the lease whose keys are exactly the ones missing in the survey. A key is attached to at most one lease,
  /// so the result is unique.
  std::optional<std::int64_t> find_ended_lease(const Survey& survey) const {
    auto kv = survey.kvs.begin();
    std::optional<std::int64_t> lease;
    const Response all = model_.read({all_keys()});
    for (const KeyValue& expected : get_as<GetReply>(all.reply).kvs) {
      if (kv != survey.kvs.end() && *kv == expected) {
        ++kv;
      } else if (expected.lease == 0 || (lease && *lease != expected.lease)) {
        return std::nullopt;
      } else {
        lease = expected.lease;
      }
    }
    if (kv != survey.kvs.end() || !lease) return std::nullopt;
    const auto is_left = [&](const KeyValue& left) { return left.lease == *lease; };
    return std::any_of(survey.kvs.begin(), survey.kvs.end(), is_left) ? std::nullopt : lease;
  }

  std::optional<Violation> check_survey(std::int64_t revision) const {
    const auto survey = history_.surveys().find(revision);
    if (survey == history_.surveys().end() || model_.has_exactly(survey->second.kvs)) return std::nullopt;
    return Violation{Oracle::strictly_serializable, survey->second.invoked,
                     "a survey of revision " + std::to_string(revision) + " does not show what was written"};
  }

  /// No operation may be ordered before one that had returned before it was sent.
  std::optional<Violation> check_real_time() {
    earliest_returns_.resize(placed_.size());
    for (std::size_t i = placed_.size(); i-- > 0;) {
      const Operation& operation = *placed_[i].operation;
      const Operation* const later = i + 1 < placed_.size() ? earliest_returns_[i + 1] : nullptr;
      earliest_returns_[i] = later != nullptr && later->returned <= operation.returned ? later : &operation;
    }
    for (std::size_t i = placed_.size(); i-- > 0;) {
      const Operation& operation = *placed_[i].operation;
      const Operation* const later = earliest_return_behind(placed_[i].position);
      if (!may_be_stale(operation.request) && is_too_late(operation, later)) return too_late(operation, *later);
    }
    return std::nullopt;
  }

  /// Of the operations ordered after `position`, returns the one that returned first, or null if there is none.
  const Operation* earliest_return_behind(std::int64_t position) const {
    const auto behind =
        std::upper_bound(placed_.begin(), placed_.end(), position,
                         [](std::int64_t limit, const Placed& placed) { return limit < placed.position; });
    return behind == placed_.end() ? nullptr : earliest_returns_[static_cast<std::size_t>(behind - placed_.begin())];
  }

  static bool is_too_late(const Operation& operation, const Operation* later) {
    return later != nullptr && later->returned < operation.invoked;
  }

  static Violation too_late(const Operation& operation, const Operation& later) {
    return violation(operation, "it took effect before one that had returned earlier (" + describe(later) + ")");
  }

  /// Checks successful reads and compactions at an explicit revision.
  std::optional<Violation> check_revisions(const Operation& operation) const {
    if (!form_error(operation.request, txn_operations_max_).empty()) {
      return violation(operation, "its form must be refused");
    }
    const std::int64_t compacted = compactions_done_.before(operation.invoked, -1);
    for (const std::int64_t revision : read_revisions(operation)) {
      if (revision > operation.response.revision) return violation(operation, "it read the future");
      if (revision < compacted && !may_be_stale(operation.request)) {
        return violation(operation, "it read what was compacted before");
      }
    }
    if (const auto* compact = get_if<Compact>(&operation.request)) {
      if (compact->revision > operation.response.revision) return violation(operation, "it compacted the future");
      if (compact->revision <= compacted) return violation(operation, "it compacted what was compacted before");
    }
    return std::nullopt;
  }

  std::optional<Violation> check_error(const Operation& operation) const {
    if (operation.ending != Ending::refused) return std::nullopt;
    const std::string_view error = operation.error;
    // The oracle calls/no-needless-refusal checks the causes of these.
    if (is_about_load(error) || error == no_space_error) return std::nullopt;
    // The oracle calls/no-needless-refusal checks that the member stops because it was removed.
    if (error == "etcdserver: no leader" &&
        history_.was(History::Spell::stopping, operation.member, operation.invoked, operation.returned)) {
      return std::nullopt;
    }
    if (history_.is_of_user(operation) && is_denial(error)) return std::nullopt;
    if (error == learner_error) {
      if (!is_for_learners(operation.request) &&
          history_.was(History::Spell::learner, operation.member, operation.invoked, operation.returned)) {
        return std::nullopt;
      }
      return violation(operation, "it was answered by no learner, or as learners may answer");
    }
    const std::string_view form = form_error(operation.request, txn_operations_max_);
    // The oracle calls/exact-quotas checks its cause.
    if (form.empty() && is_write(operation.request) && error.starts_with("metastore: prefix quota exceeded"))
      return std::nullopt;
    if (form.empty() && is_of_leases(operation)) return std::nullopt;
    if (!form.empty()) {
      if (error == form) return std::nullopt;
      return violation(operation, "its form earns \"" + std::string(form) + "\"");
    }
    const auto* compact = get_if<Compact>(&operation.request);
    const std::int64_t seen = revisions_seen_.before(operation.invoked, 1);
    const std::int64_t compacted = compactions_asked_.before_by_others(operation.returned, -1, operation.id);
    const std::vector<std::int64_t> revisions = read_revisions(operation);
    const auto any = [&revisions](auto condition) {
      return std::any_of(revisions.begin(), revisions.end(), condition);
    };
    if (error == compacted_error) {
      if (compact != nullptr ? compact->revision <= compacted
                             : any([&](std::int64_t revision) { return revision < compacted; })) {
        return std::nullopt;
      }
      // A long list is aborted if a compaction passes the revision that it reads.
      const auto* get = get_if<Get>(&operation.request);
      const bool is_list = get != nullptr && get->revision == 0 && !get->keys.end.empty();
      if (is_list && (compacted > seen || may_be_stale(operation.request))) return std::nullopt;
      return violation(operation, "there was no compaction that far");
    }
    if (error == future_error) {
      // The member's own state may be too old to have that revision.
      if (may_be_stale(operation.request) && !revisions.empty()) return std::nullopt;
      if (compact != nullptr ? compact->revision > seen : any([&](std::int64_t revision) { return revision > seen; })) {
        return std::nullopt;
      }
      return violation(operation, "that revision had been seen before");
    }
    if (const std::vector<std::string> keys = kept_keys(operation.request); error == missing_error && !keys.empty()) {
      const bool may_be = std::any_of(keys.begin(), keys.end(), [&](const std::string& key) {
        constexpr std::int64_t never = std::numeric_limits<std::int64_t>::max();
        return !model_.find(key, seen) || model_.gone_after(key, seen) != never;
      });
      if (may_be) return std::nullopt;
      return violation(operation, "its keys were there all the time");
    }
    return violation(operation, "no reason for this error");
  }

  /// Whether a learner answers this request.
  static bool is_for_learners(const Request& request) {
    const auto* get = get_if<Get>(&request);
    return get != nullptr && get->is_serializable && !get->is_streamed;
  }

  /// Whether this error is checked by the oracle of leases.
  static bool is_of_leases(const Operation& operation) {
    if (operation.error == "etcdserver: lease already exists") return holds_alternative<Grant>(operation.request);
    return operation.error == "etcdserver: requested lease not found" &&
           (holds_alternative<Revoke>(operation.request) || attached_lease(operation.request) != 0);
  }

  const History& history_;
  std::uint64_t txn_operations_max_;
  SerializabilityCounts& counts_;
  Model model_;
  std::vector<LeaseEnd> lease_ends_;
  std::vector<Placed> placed_;  ///< Operations with replies, in order.
  std::vector<const Operation*> unknown_;
  std::vector<Unexplained> unexplained_;            ///< In order of revisions.
  std::vector<const Operation*> earliest_returns_;  ///< For each index of placed_: the earliest return from there on.
  RunningMaximum revisions_seen_;
  RunningMaximum compactions_asked_;
  RunningMaximum compactions_done_;
};

}  // namespace

std::optional<Violation> check_serializability(const History& history, std::uint64_t txn_operations_max,
                                               SerializabilityCounts& counts, Truth* truth) {
  SerializabilityCheck check(history, txn_operations_max, counts);
  std::optional<Violation> violation = check.run();
  if (truth != nullptr) *truth = check.take_truth();
  return violation;
}

}  // namespace metastore::sim
