#include "core/replica/maintenance/compactions.h"

#include <algorithm>
#include <utility>

#include "core/kv/command.h"

namespace metastore {

/// Each turn takes a step, and a write needs several turns. So a step is short, about 0.1 ms.
constexpr std::size_t recount_records_a_step = 200;

Revision Compactions::freeable() const {
  return std::min(
      {state_.store().compact_revision(), calls_.large_answers.pinned(), calls_.watches.pinned(), snapshots_.pinned()});
}

PinBounds::Bound Compactions::bound_of(Yields yields) const {
  return PinBounds(state_).of_store(yields, &Limits::pinned_bytes_max, unpinned_);
}

PinBounds::Bound Compactions::bound_of_watchers() const {
  const Limits& limits = state_.config.limits;
  const Limit limit = limits.pinned_bytes_max < limits.watch_pinned_bytes_max ? &Limits::pinned_bytes_max
                                                                              : &Limits::watch_pinned_bytes_max;
  return PinBounds(state_).of_store(Yields::first, limit, {});
}

bool Compactions::has_greedy_watchers() const {
  const Revision pinned = calls_.watches.watchers().pinned();
  return pinned < state_.store().compact_revision() && pinned < bound_of_watchers().oldest;
}

void Compactions::end_greedy_readers(Effects& effects) {
  if (has_greedy_watchers()) {
    const auto [oldest, cause] = bound_of_watchers();
    calls_.watches.release_watchers_before(oldest);
    effects.log_lines.push_back(cause.line());
  }
  const auto [oldest, cause] = bound_of(Yields::first);
  if (freeable() >= oldest) return;
  const std::vector<RequestId> streams = calls_.watches.streams_pinning_before(oldest);
  if (!streams.empty() || calls_.large_answers.pinned() < oldest) effects.log_lines.push_back(cause.line());
  calls_.large_answers.end_before(oldest, effects);
  for (const RequestId id : streams) calls_.end_stream(id, ErrorCode::compacted, effects);
  for (const MemberId peer : snapshots_.receivers()) {
    const bool is_voter = std::ranges::contains(state_.raft.conf_state().voters, peer);
    const PinBounds::Bound bound = bound_of(is_voter ? Yields::last : Yields::first);
    if (snapshots_.give_up_before(peer, bound.oldest)) effects.log_lines.push_back(bound.cause.line());
  }
}

void Compactions::run(Instant now, Effects& effects) {
  free_some(now, effects);
  if (state_.store().unfreed_bytes() == 0) unpinned_ = PinBounds(state_).footprint();
  state_.applier->store().recount_some(recount_records_a_step);
}

void Compactions::free_some(Instant now, Effects& effects) {
  const mvcc::Store& store = state_.store();
  for (Reply& reply : waiting_) reply.key = calls_.waiting.prolong(reply.key, now);
  if (revision_ != store.compact_revision()) {
    revision_ = store.compact_revision();
    began_ = now;
    is_under_way_ = true;
  }
  if (!store.is_compacted()) {
    end_greedy_readers(effects);
    if (calls_.watches.may_pin_before(revision_)) return;
    const Revision target = freeable();
    if (!store.is_freed_to(target)) {
      if (!backups_.may_free() || now < continues_at_) return;
      const std::uint64_t freed_before = store.freed_bytes();
      const bool is_done = state_.applier->compact_some(state_.config.limits.compact_records_a_step, target);
      backups_.on_freed(store.freed_bytes() - freed_before);
      continues_at_ = is_done ? now : now + state_.config.compaction_pause;
      if (!is_done) return;
    }
  }
  if (std::exchange(is_under_way_, false)) {
    state_.counts.compaction_milliseconds.record(static_cast<std::uint64_t>((now - began_).milliseconds()));
    state_.counts.compacted_at = now;
    effects.log_lines.push_back({LogLevel::info,
                                 "finished scheduled compaction",
                                 {{"compact-revision", revision_.value()}, {"took", duration_field(now - began_)}}});
  }
  for (Reply& reply : std::exchange(waiting_, {})) calls_.answer(reply.key, std::move(reply.message), effects);
}

void Compactions::propose_if_due(Instant now, Effects& effects) {
  const auto revision = automatic_.due(now, state_.store().current_revision(), state_.raft.accepts_proposals());
  if (!revision.has_value()) return;
  effects.log_lines.push_back({LogLevel::info, "starting auto compaction", {{"revision", revision->value()}}});
  state_.propose_as_leader(now, kv::encode_compaction(state_.next_proposal_id(), *revision));
}

Instant Compactions::wake_at(Instant now) const {
  const mvcc::Store& store = state_.store();
  if (!store.is_compacted() && has_greedy_watchers()) return now;
  const bool has_records_to_free = !store.is_compacted() && !store.is_freed_to(freeable());
  // Without them, a compaction that has waited for the watchers still has to end.
  const bool has_work = has_records_to_free ? backups_.may_free() : is_under_way_;
  return has_work ? std::max(now, std::min(continues_at_, automatic_.wake_at())) : automatic_.wake_at();
}

}  // namespace metastore
