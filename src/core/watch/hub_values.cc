// How the hub waits for values that are only on disk.
#include "core/watch/hub.h"

namespace metastore::watch {

bool Hub::wants_previous(BytesView key) const {
  bool is_wanted = false;
  index_.visit(key, [&](const Watcher& watcher) { is_wanted = is_wanted || watcher.prev_kv; });
  return is_wanted;
}

void Hub::add_needed(const mvcc::Store& store, mvcc::Record record, WatcherState state,
                     std::vector<mvcc::Record>& needed) const {
  const Revision revision = record.mod_revision();
  bool is_sent = false;
  bool has_previous = false;
  index_.visit(record.key(), [&](const Watcher& watcher) {
    if (watcher.state != state || !watcher.wants(record, revision)) return;
    is_sent = true;
    has_previous = has_previous || watcher.prev_kv;
  });
  if (is_sent) needed.push_back(record);
  const mvcc::Record previous = previous_of(store, record, has_previous && revision > store.compact_revision());
  if (previous) needed.push_back(previous);
}

Revision Hub::end_before_missing(const mvcc::Store& store, Revision end, WatcherState state) {
  if (!store.values().has_missing()) return end;
  std::vector<mvcc::Record> needed;
  for (const mvcc::Record record : slice_) {
    const std::size_t before = needed.size();
    add_needed(store, record, state, needed);
    if (mvcc::is_any_missing(std::span(needed).subspan(before))) end = std::min(end, record.mod_revision().previous());
  }
  const bool must_wait = slice_.empty() || slice_.front().mod_revision() > end;
  if (must_wait) holds_.hold(state == WatcherState::live ? live_holder : lagging_holder, needed);
  return end;
}

void Hub::go_on(const mvcc::Store& store) {
  if (!awaits_values_ || holds_.is_waiting(live_holder)) return;
  awaits_values_ = false;
  holds_.release(live_holder);
  on_applied(store);
}

}  // namespace metastore::watch
