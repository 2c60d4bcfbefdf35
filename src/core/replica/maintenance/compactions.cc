#include "core/replica/maintenance/compactions.h"

#include <algorithm>
#include <utility>

#include "core/kv/command.h"

namespace metastore {

void Compactions::run(Instant now, Effects& effects) {
  const mvcc::Store& store = state_.store();
  const bool has_begun = store.compact_revision() != revision_;
  if (has_begun) began_ = now;
  revision_ = store.compact_revision();
  const bool was_compacted = store.is_compacted();
  if (!was_compacted && !calls_.ranges.hold_back(revision_, now, effects) && !snapshots_.hold_back(now) &&
      backups_.may_free() && now >= continues_at_) {
    state_.applier->compact_some(state_.config.limits.compact_records_a_step);
    if (!store.is_compacted()) continues_at_ = now + state_.config.compaction_pause;
  }
  if (!store.is_compacted()) return;
  if (has_begun || !was_compacted) {
    state_.counts.compaction_milliseconds.record(static_cast<std::uint64_t>((now - began_).milliseconds()));
    state_.counts.compacted_at = now;
    effects.log_lines.push_back(
        {LogLevel::info, "finished scheduled compaction", {{"compact-revision", revision_.value()}}});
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
  const bool can_free = !store.is_compacted() && !calls_.ranges.are_reading_behind(store.compact_revision()) &&
                        !snapshots_.is_reading_behind(store.compact_revision()) && backups_.may_free();
  return can_free ? std::max(now, std::min(continues_at_, automatic_.wake_at())) : automatic_.wake_at();
}

}  // namespace metastore
