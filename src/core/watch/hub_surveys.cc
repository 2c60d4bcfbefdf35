// How the hub sends a revision that does not fit into a slice. One survey of it serves all watchers that wait for it.
#include <algorithm>
#include <utility>

#include "core/base/assert.h"
#include "core/watch/hub.h"

namespace metastore::watch {

Hub::Survey Hub::survey_of(const mvcc::Store& store, Revision revision) {
  return {{revision}, std::max(revision.previous(), store.compact_revision()), {}};
}

void Hub::begin_lagging_survey(const mvcc::Store& store, Revision revision) {
  lagging_survey_ = survey_of(store, revision);
  while (!lagging_.empty() && lagging_.begin()->first.first <= revision) {
    Watcher& watcher = *lagging_.begin()->second;
    lagging_.erase(lagging_.begin());
    watcher.state = WatcherState::surveyed;
    events_of(*lagging_survey_, watcher);
  }
}

LargeEvents& Hub::events_of(Survey& survey, Watcher& watcher) {
  if (watcher.surveyed_as == 0) {
    const Revision revision = survey.next.main;
    survey.events.emplace_back(watcher, revision, watcher.prev_kv && survey.pinned < revision,
                               fragment_bytes_max(watcher));
    watcher.surveyed_as = survey.events.size();
  }
  return survey.events[watcher.surveyed_as - 1];
}

void Hub::run_surveys(const mvcc::Store& store, const kv::Header& header) {
  const Revision current = store.current_revision();
  if (live_survey_.has_value() && advance(*live_survey_, store, WatcherState::live)) {
    live_revision_ = current;
    finish(*std::exchange(live_survey_, std::nullopt), header, current, WatcherState::live);
  }
  if (lagging_survey_.has_value() && advance(*lagging_survey_, store, WatcherState::surveyed)) {
    finish(*std::exchange(lagging_survey_, std::nullopt), header, current, WatcherState::surveyed);
  }
}

bool Hub::advance(Survey& survey, const mvcc::Store& store, WatcherState state) {
  // Nothing is encoded here, so a record costs less than in a slice, and a watcher less than a record.
  constexpr std::uint64_t record_cost = 4;
  const std::uint64_t cost_max = limits_.watch_catch_up_records * record_cost * record_cost;
  const Revision revision = survey.next.main;
  std::uint64_t cost = 0;
  bool is_read = true;
  store.unfreed_history(survey.next, [&](mvcc::Record record) {
    if (record.mod_revision() > revision) return false;
    survey.next = record.revision();
    is_read = cost < cost_max;
    if (!is_read) return false;
    cost += record_cost;
    const std::uint64_t plain_bytes = event_size(record, mvcc::Record());
    const std::uint64_t full_bytes = event_size(record, previous_of(store, record, survey.pinned < revision));
    index_.visit(record.key(), [&](Watcher& watcher) {
      ++cost;
      if (watcher.state != state || !watcher.wants(record, revision)) return;
      events_of(survey, watcher).add(survey.next.sub, watcher.prev_kv ? full_bytes : plain_bytes);
    });
    return true;
  });
  return is_read;
}

std::vector<Watcher*> Hub::release(const Survey& survey, WatcherState state) {
  std::vector<Watcher*> watchers(survey.events.size());
  for (std::size_t i = 0; i < watchers.size(); ++i) {
    const auto stream = streams_.find(survey.events[i].stream());
    if (stream == streams_.end()) continue;
    const auto found = stream->second.watchers.find(survey.events[i].watch_id());
    // A later watcher may have the same id.
    if (found == stream->second.watchers.end() || found->second->state != state ||
        found->second->surveyed_as != i + 1) {
      continue;
    }
    watchers[i] = found->second.get();
    watchers[i]->surveyed_as = 0;
  }
  return watchers;
}

void Hub::finish(Survey survey, const kv::Header& header, Revision current, WatcherState state) {
  const std::vector<Watcher*> watchers = release(survey, state);
  std::vector<Stream*> filled;
  for (std::size_t i = 0; i < watchers.size(); ++i) {
    if (watchers[i] == nullptr) continue;
    Watcher& watcher = *watchers[i];
    LargeEvents& events = survey.events[i];
    Stream& stream = streams_.find(watcher.stream)->second;
    watcher.next = survey.next.main;
    // An outbox holds one revision at a time.
    if (events.size() > 0 && stream.has_outbox) {
      become_blocked(stream, watcher);
      continue;
    }
    watcher.next = watcher.next.next();
    if (state == WatcherState::surveyed) {
      become_lagging(watcher);
      cancel_if_compacted(watcher);
    }
    if (events.size() == 0) continue;
    watcher.sent_in_interval = true;
    events_sent_ += events.size();
    events.seal(header, current);
    outboxes_.add(std::move(events), survey.pinned);
    filled.push_back(&stream);
  }
  for (Stream* stream : filled) {
    stream->has_outbox = true;
    resume(*stream);
  }
}

void Hub::drop_surveys() {
  if (const auto survey = std::exchange(live_survey_, std::nullopt)) release(*survey, WatcherState::live);
  if (const auto survey = std::exchange(lagging_survey_, std::nullopt)) {
    for (Watcher* watcher : release(*survey, WatcherState::surveyed)) {
      if (watcher == nullptr) continue;
      become_lagging(*watcher);
      cancel_if_compacted(*watcher);
    }
  }
}

void Hub::send_outboxes(const mvcc::Store& store, std::vector<Response>& out) {
  for (std::uint64_t bytes = 0; bytes < limits_.range_bytes_a_step;) {
    std::optional<Response> part = outboxes_.take(store, part_bytes());
    if (!part.has_value()) return;
    Stream& stream = streams_.find(part->stream)->second;
    bytes += part->size_bytes();
    stream.credit -= static_cast<std::int64_t>(part->size_bytes());
    stream.has_outbox = outboxes_.contains(stream.id);
    out.push_back(*std::move(part));
    resume(stream);
  }
}

Revision Hub::pinned() const {
  return std::min({outboxes_.pinned(), live_survey_.has_value() ? live_survey_->pinned : mvcc::unpinned,
                   lagging_survey_.has_value() ? lagging_survey_->pinned : mvcc::unpinned});
}

}  // namespace metastore::watch
