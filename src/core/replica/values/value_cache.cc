#include "core/replica/values/value_cache.h"

#include <algorithm>
#include <vector>

#include "core/base/prng.h"

namespace metastore {

namespace {

constexpr mvcc::Holder warming_holder{mvcc::Holder::Kind::warming};
/// It bounds the work of dropping all of them in one step.
constexpr std::size_t favorites_max = 4'096;

}  // namespace

std::optional<mvcc::Holder> ValueCache::on_fetched(const Fetched& event, Effects& effects) {
  const mvcc::Fetch* fetch = state_.holds.find(event.id);
  ASSERT(fetch != nullptr);
  ASSERT(fetch->records.size() == event.messages.size());
  if (!state_.holds.is_awaited(event.id)) return state_.holds.end_fetch(event.id, true);
  // A compaction may have freed a record meanwhile, and erased its row.
  std::vector<mvcc::Record> records = state_.holds.records_of(event.id, values());
  const auto is_needed = [&](std::size_t i) { return records[i] && records[i].is_missing(); };
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (!event.messages[i].empty() || !is_needed(i)) continue;
    // A snapshot may have replaced the engine's rows already. The holder then waits for the new store.
    if (!checkpoints_.is_paused()) effects.lost_record = fetch->records[i].revision;
    return state_.holds.end_fetch(event.id, false);
  }
  for (std::size_t i = 0; i < records.size(); ++i) {
    if (is_needed(i)) values().lend(records[i], event.messages[i]);
  }
  std::erase(records, mvcc::Record());
  const std::optional<mvcc::Holder> holder = state_.holds.end_fetch(event.id, true);
  state_.holds.hold(*holder, values(), records);
  return holder;
}

void ValueCache::on_read_by_key(mvcc::Holder holder) {
  const std::span<const mvcc::Bookmark> held = state_.holds.held_by(holder);
  const mvcc::Record record = held.size() == 1 ? values().follow(held.front()) : mvcc::Record();
  if (!record || record.size() > favorite_bytes_max() || !rereads_.note(held.front())) return;
  // If more values are read in turn than fit, each would displace the next one. So few may displace any.
  const bool fits =
      values().favorite_bytes() + record.size() <= favorite_bytes_max() && values().favorites() < favorites_max;
  if (fits || Prng(holder.id, "favorite").chance(1, 8)) values().favor(record);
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
  state_.holds.hold(warming_holder, values(), records);
}

void ValueCache::run(Effects& effects) {
  warm();
  state_.holds.give_back(values());
  while (values().favorite_bytes() > favorite_bytes_max() || values().favorites() > favorites_max)
    values().drop_favorite();
  for (std::uint64_t left = state_.config.limits.compact_records_a_step; left > 0 && must_drop(); --left)
    values().drop_oldest();
  state_.holds.begin_fetches(effects.fetches);
}

Instant ValueCache::wake_at(Instant now) const {
  return must_drop() || (is_warming_ && !state_.holds.is_waiting(warming_holder)) ? now : Instant::never();
}

}  // namespace metastore
