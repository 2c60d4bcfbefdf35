#include "core/watch/surveys.h"

#include <array>

namespace metastore::watch {

std::uint64_t fragment_bytes_max(const Watcher& watcher, const Limits& limits) {
  // No client takes a larger message than reply_bytes_max, so that is split for all.
  constexpr std::uint64_t head_bytes = 128;
  return watcher.fragment ? limits.request_bytes_max + limits.receive_slack_bytes : limits.reply_bytes_max - head_bytes;
}

Surveys::Survey Surveys::survey_of(const mvcc::Store& store, Revision revision) const {
  return {{revision}, std::max(revision.previous(), watchers_.oldest_kept(store)), {}};
}

void Surveys::begin_lagging(const mvcc::Store& store, Revision revision) {
  lagging_survey_ = survey_of(store, revision);
  for (Watcher* watcher : watchers_.take_lagging(revision, revision)) {
    watcher->state = WatcherState::surveyed;
    events_of(*lagging_survey_, *watcher);
  }
}

LargeEvents& Surveys::events_of(Survey& survey, Watcher& watcher) {
  if (watcher.surveyed_as == 0) {
    const Revision revision = survey.next.main;
    survey.events.emplace_back(watcher, revision, watcher.prev_kv && survey.pinned < revision,
                               fragment_bytes_max(watcher, limits_));
    watcher.surveyed_as = survey.events.size();
  }
  return survey.events[watcher.surveyed_as - 1];
}

std::uint64_t Surveys::run(const mvcc::Store& store, const kv::Header& header) {
  std::uint64_t sent = 0;
  if (live_survey_.has_value() && advance(*live_survey_, store, WatcherState::live)) {
    sent += finish(*std::exchange(live_survey_, std::nullopt), header, WatcherState::live);
  }
  if (lagging_survey_.has_value() && advance(*lagging_survey_, store, WatcherState::surveyed)) {
    sent += finish(*std::exchange(lagging_survey_, std::nullopt), header, WatcherState::surveyed);
  }
  return sent;
}

bool Surveys::advance(Survey& survey, const mvcc::Store& store, WatcherState state) {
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
    // Each pair is for watchers without and with previous values.
    const mvcc::Record previous = previous_of(store, record, survey.pinned < revision);
    const std::array bytes = {event_size(record, mvcc::Record()), event_size(record, previous)};
    std::array<std::uint64_t, 2> text_bytes = {};
    watchers_.index().visit(record.key(), [&](Watcher& watcher) {
      ++cost;
      if (watcher.state != state || !watcher.wants(record, revision)) return;
      access_.on_event(watcher, record.key());
      std::uint64_t& text = text_bytes[watcher.prev_kv];
      if (text == 0) text = event_text_size(record, watcher.prev_kv ? previous : mvcc::Record());
      events_of(survey, watcher).add(survey.next.sub, bytes[watcher.prev_kv], text);
    });
    return true;
  });
  return is_read;
}

std::vector<Watcher*> Surveys::release(const Survey& survey, WatcherState state) {
  std::vector<Watcher*> watchers(survey.events.size());
  for (std::size_t i = 0; i < watchers.size(); ++i) {
    Watcher* const found = watchers_.find(survey.events[i].stream(), survey.events[i].watch_id());
    // A later watcher may have the same id.
    if (found == nullptr || found->state != state || found->surveyed_as != i + 1) continue;
    found->surveyed_as = 0;
    if (watchers_.stream(found->stream) != nullptr) watchers[i] = found;
  }
  return watchers;
}

std::uint64_t Surveys::finish(Survey survey, const kv::Header& header, WatcherState state) {
  const std::vector<Watcher*> watchers = release(survey, state);
  std::vector<Stream*> filled;
  std::uint64_t sent = 0;
  for (std::size_t i = 0; i < watchers.size(); ++i) {
    if (watchers[i] == nullptr) continue;
    Watcher& watcher = *watchers[i];
    LargeEvents& events = survey.events[i];
    Stream& stream = *watchers_.stream(watcher.stream);
    watcher.next = survey.next.main;
    // An outbox holds one revision at a time.
    if (events.size() > 0 && stream.has_outbox) {
      watchers_.become_blocked(stream, watcher);
      continue;
    }
    watcher.next = watcher.next.next();
    if (state == WatcherState::surveyed) {
      watchers_.become_lagging(watcher);
      watchers_.cancel_if_compacted(watcher);
    }
    if (events.size() == 0) continue;
    watcher.sent_in_interval = true;
    sent += events.size();
    events.seal(header, survey.next.main);
    outboxes_.add(std::move(events), survey.pinned);
    filled.push_back(&stream);
  }
  for (Stream* stream : filled) {
    stream->has_outbox = true;
    watchers_.resume(*stream);
  }
  return sent;
}

void Surveys::drop() {
  if (const auto survey = std::exchange(live_survey_, std::nullopt)) release(*survey, WatcherState::live);
  if (const auto survey = std::exchange(lagging_survey_, std::nullopt)) {
    for (Watcher* watcher : release(*survey, WatcherState::surveyed)) {
      if (watcher == nullptr) continue;
      watchers_.become_lagging(*watcher);
      watchers_.cancel_if_compacted(*watcher);
    }
  }
}

Revision Surveys::pinned() const {
  return std::min({live_survey_.has_value() ? live_survey_->pinned : mvcc::unpinned,
                   lagging_survey_.has_value() ? lagging_survey_->pinned : mvcc::unpinned});
}

}  // namespace metastore::watch
