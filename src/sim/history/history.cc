#include "sim/history/history.h"

#include <algorithm>
#include <utility>

#include "core/base/assert.h"

namespace metastore::sim {
namespace {

bool changes(const GetReply&) { return false; }
bool changes(const PutReply&) { return true; }
bool changes(const DeleteReply& reply) { return reply.deleted > 0; }
bool changes(const CompactReply&) { return false; }
// Keys may be deleted with a lease, but the reply does not say so; only a survey shows it.
bool changes(const GrantReply&) { return false; }
bool changes(const RevokeReply&) { return false; }
bool changes(const TimeToLiveReply&) { return false; }
bool changes(const LeasesReply&) { return false; }
bool changes(const HashKvReply&) { return false; }
bool changes(const AlarmReply&) { return false; }
bool changes(const DefragmentReply&) { return false; }
bool changes(const HashStateReply&) { return false; }
bool changes(const TxnReply& txn) {
  return std::any_of(txn.replies.begin(), txn.replies.end(), [](const TxnOpReply& action) {
    if (const auto* nested = get_if<std::vector<TxnReply>>(&action)) return changes(nested->front());
    if (const auto* remove = get_if<DeleteReply>(&action)) return changes(*remove);
    return holds_alternative<PutReply>(action);
  });
}

}  // namespace

void History::set(Spell spell, std::uint64_t member, bool is_on, Instant now) {
  std::vector<Stretch>& stretches = spells_[{spell, member}];
  const bool was_on = !stretches.empty() && stretches.back().end == Instant::never();
  if (is_on && !was_on) stretches.push_back({now});
  if (!is_on && was_on) stretches.back().end = now;
}

bool History::was(Spell spell, std::uint64_t member, Instant from, Instant to) const {
  const auto found = spells_.find({spell, member});
  if (found == spells_.end()) return false;
  const auto first = std::ranges::lower_bound(found->second, from, {}, &Stretch::end);
  return first != found->second.end() && first->begin <= to;
}

bool History::was_learner_throughout(std::uint64_t member, Instant from, Instant to) const {
  // The stretch must end after `to`, and begin before `from`. One instant can have many turns, in any order.
  return was(Spell::learner, member, to, from - Duration::nanoseconds(1));
}

bool has_changed(const Response& response) {
  return visit([](const auto& reply) { return changes(reply); }, response.reply);
}

Operation& History::begin(std::uint64_t client, std::uint64_t member, Request request, Instant now) {
  Operation& operation = operations_.emplace_back();
  operation.id = operations_.size() - 1;
  operation.client = client;
  operation.member = member;
  operation.request = std::move(request);
  if (const auto* compact = get_if<Compact>(&operation.request)) compactions_.insert(compact->revision);
  if (const auto* grant = get_if<Grant>(&operation.request)) learn_of_lease(grant->id);
  operation.invoked = now;
  return operation;
}

void History::end_done(Operation& operation, Response response, Instant now) {
  ASSERT(operation.ending == Ending::pending);
  operation.ending = Ending::done;
  operation.returned = now;
  operation.response = std::move(response);
  ++completed_;
  ++done_by_kind_[operation.request.index()];
  newest_revision_ = std::max(newest_revision_, operation.response.revision);
  if (const auto* grant = get_if<GrantReply>(&operation.response.reply)) learn_of_lease(grant->id);
  if (has_changed(operation.response)) settle(operation.response.revision);
}

void History::end_failed(Operation& operation, std::string error, Instant now) {
  ASSERT(operation.ending == Ending::pending);
  operation.ending = is_refusal(error) ? Ending::refused : Ending::unknown;
  if (operation.ending == Ending::refused) {
    operation.returned = now;
    ++completed_;
    ++refused_;
  } else {
    ++unknown_;
  }
  operation.error = std::move(error);
}

void History::began_unasked_compaction(std::int64_t revision, Instant now) {
  unasked_compactions_.push_back({revision, now});
  compactions_.insert(revision);
  saw_revision(revision);
}

void History::skipped_revisions(std::int64_t from, std::int64_t to, Instant now) {
  // Each member applies the raise, and again after a restart. A fork may have a raise by billions.
  if (!is_complete_ || is_skipped(to)) return;
  began_unasked_compaction(to, now);
  unasked_compactions_.back().is_raise = true;
  for (std::int64_t revision = from + 1; revision <= to; ++revision) settle(*skipped_.insert(revision).first);
}

void History::learn_of_lease(std::int64_t id) {
  if (id != 0 && !std::ranges::contains(leases_, id)) leases_.push_back(id);
}

void History::add_survey(std::int64_t revision, Survey survey) {
  surveys_.emplace(revision, std::move(survey));
  settle(revision);
}

void History::settle(std::int64_t revision) {
  if (!is_complete_) return;
  const auto at = static_cast<std::size_t>(std::max<std::int64_t>(revision, 0));
  if (known_.size() <= at) known_.resize(at + 1);
  known_[at] = true;
  while (static_cast<std::size_t>(settled_revision_) + 1 < known_.size() &&
         known_[static_cast<std::size_t>(settled_revision_) + 1]) {
    ++settled_revision_;
  }
}

void History::count(Counts& counts) const {
  constexpr std::array names = {"get",         "put",          "delete",           "txn",         "compact",
                                "grant lease", "revoke lease", "time to live",     "list leases", "hash",
                                "alarm",       "defragment",   "hash of the state"};
  static_assert(names.size() == Request::size);
  for (std::size_t kind = 0; kind < names.size(); ++kind) {
    counts.add("done: " + std::string(names[kind]), done_by_kind_[kind]);
  }
  counts.add("done: refused", refused_);
  counts.add("done: unknown", unknown_);
  counts.add("judged: O4 surveys", surveys_.size());
}

}  // namespace metastore::sim
