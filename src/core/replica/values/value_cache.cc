#include "core/replica/values/value_cache.h"

#include <algorithm>
#include <vector>

namespace metastore {

namespace {

constexpr mvcc::Holder warming_holder{mvcc::Holder::Kind::warming};

}  // namespace

std::optional<mvcc::Holder> ValueCache::on_fetched(const Fetched& event, Effects& effects) {
  const mvcc::Fetch* fetch = state_.holds.find(event.id);
  ASSERT(fetch != nullptr);
  ASSERT(fetch->records.size() == event.messages.size());
  const std::vector<mvcc::Wanted>& wanted = fetch->records;
  if (!state_.holds.is_awaited(event.id)) return state_.holds.end_fetch(event.id, true);
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    // A compaction may have freed the record meanwhile, and erased its row.
    const mvcc::Record record = values().find(wanted[i].revision);
    if (!record || !record.is_missing()) continue;
    if (!event.messages[i].empty()) {
      values().lend(record, event.messages[i]);
      continue;
    }
    // A snapshot may have replaced the engine's rows already. The holder then waits for the new store.
    if (!checkpoints_.is_paused()) effects.lost_record = wanted[i].revision;
    return state_.holds.end_fetch(event.id, false);
  }
  return state_.holds.end_fetch(event.id, true);
}

bool ValueCache::must_drop() const {
  return values().cached_bytes() > budget_bytes() && state_.config.has_engine &&
         values().can_drop(std::min(checkpoints_.written_revision(), state_.holds.floor()));
}

void ValueCache::warm() {
  if (state_.holds.is_waiting(warming_holder)) return;
  if (std::exchange(is_warming_, false)) {
    values().cache_lent();
    state_.holds.release(warming_holder);
  }
  // A follower catches up first. The values of those entries would displace the ones that are fetched now.
  if (!values().has_missing() || state_.raft.lacks_committed_entries()) return;
  // Unless all values fit, some room stays free. Otherwise each write would drop a value that was just fetched.
  const std::uint64_t budget = budget_bytes();
  const std::uint64_t cached = values().cached_bytes();
  const bool do_all_fit = cached + values().lent_bytes() + values().missing_bytes() <= budget;
  const std::uint64_t target = do_all_fit ? budget : budget / 8 * 7;
  if (cached >= target) return;
  const std::uint64_t room = target - cached;
  const auto records = values().below_watermark(std::min(room, state_.config.limits.fetch_bytes), room);
  is_warming_ = !records.empty();
  state_.holds.hold(warming_holder, records);
}

void ValueCache::run(Effects& effects) {
  warm();
  for (const mvcc::RevisionPair revision : state_.holds.take_released()) values().take_back(revision);
  for (std::uint64_t left = state_.config.limits.compact_records_a_step; left > 0 && must_drop(); --left) {
    values().drop_oldest(state_.holds);
  }
  state_.holds.begin_fetches(effects.fetches);
}

Instant ValueCache::wake_at(Instant now) const {
  return must_drop() || (is_warming_ && !state_.holds.is_waiting(warming_holder)) ? now : Instant::never();
}

}  // namespace metastore
