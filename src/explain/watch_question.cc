#include "explain/watch_question.h"

#include <algorithm>

#include "explain/texts.h"

namespace metastore::explain {
namespace {

Fact beginning_of(const Scene& scene, const Dialogue::Line& line) {
  const Dialogue::Watch& watch = *line.watch;
  Fact fact{scene.at.wall, scene.name, "watcher", watch_text(*line.call, watch), watch_fields(line)};
  if (!watch.is_created) {
    fact.text += " is refused";
    return fact;
  }
  fact.text += std::string(watch.is_older ? " exists when the recording begins" : " is created") + ", from revision " +
               std::to_string(watch.first_revision) + " on" + (watch.request.no_put ? ", without puts" : "") +
               (watch.request.no_delete ? ", without deletes" : "");
  fact.fields.number("first_revision", watch.first_revision).flag("older", watch.is_older);
  return fact;
}

}  // namespace

bool WatchQuestion::is_asked_for(const Dialogue::Line& line) const {
  const mvcc::KeyRange range = line.watch->request.range();
  const auto& either = subject_.keys_or_client;
  return (!subject_.keys || overlap(*subject_.keys, range)) &&
         (subject_.client.empty() || is_client(subject_.client, *line.call)) &&
         (!either || overlap(*either, range) || is_client(either->key, *line.call));
}

void WatchQuestion::see(const Scene& scene) {
  Recording& recording = recordings_[scene.trace];
  if (scene.kind == Scene::Kind::end) {
    for (auto& [id, stream] : recording.streams) {
      for (auto& [watch_id, watcher] : stream)
        end(watcher, {scene.at.wall, scene.name, "open", "is still open when " + scene.name + " " + scene.ending_text});
    }
    recording = {};
    return;
  }
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    if (line.call->method == kv::Method::watch) on_line(scene, line, recording);
  }
  bool concerns_all = scene.replica->calls().scheduler.is_short_of_memory();
  for (const Input& input : scene.inputs) {
    concerns_all =
        concerns_all || holds_alternative<MemoryCharged>(input.event) || holds_alternative<ImageInstalled>(input.event);
  }
  if (concerns_all) {
    for (const auto& [id, stream] : recording.streams) recording.unsettled.insert(id);
  }
  std::erase_if(recording.unsettled, [&](RequestId id) {
    const auto stream = recording.streams.find(id);
    return stream == recording.streams.end() || look_for_lag(scene, id, stream->second);
  });
}

void WatchQuestion::on_line(const Scene& scene, const Dialogue::Line& line, Recording& recording) {
  using enum Dialogue::Line::Kind;
  if (line.kind == ended || line.kind == left) recording.streams.erase(line.call->id);
  if (line.kind != told && line.kind != watching && line.kind != unwatched) return;
  recording.unsettled.insert(line.call->id);
  if (line.watch != nullptr ? !is_asked_for(line) : !recording.streams.contains(line.call->id)) return;
  Stream& stream = recording.streams[line.call->id];
  const WatchReport report = WatchReport::of(line.message.view());
  if (line.watch == nullptr) {
    if (report.watch_id != -1 || report.is_created) return;
    for (auto& [watch_id, watcher] : stream) on_response(watcher, scene.at.wall, report);
    return;
  }
  // A refusal ends at once, and must not end a watcher with the id -1.
  std::int64_t id = line.watch->id;
  while (!line.watch->is_created && stream.contains(id)) --id;
  auto found = stream.find(id);
  if (found == stream.end()) found = stream.emplace(id, Followed{beginning_of(scene, line)}).first;
  if (const std::string why = end_of_watch(line, report); !why.empty()) {
    end(found->second, {scene.at.wall, scene.name, "canceled", "ends: " + why, JsonFields().text("reason", why)});
    stream.erase(found);
  } else if (line.kind == told && !report.is_created) {
    on_response(found->second, scene.at.wall, report);
  }
}

void WatchQuestion::on_response(Followed& watcher, WallTime at, const WatchReport& report) const {
  if (!window_.contains(at)) return;
  Sent& sent = watcher.sent ? *watcher.sent : watcher.sent.emplace(Sent{at, at});
  sent.last = at;
  if (report.events.empty()) {
    ++sent.notifications;
    sent.progress = report.revision;
    return;
  }
  if (sent.events == 0) sent.first_revision = report.events.front().revision;
  sent.last_revision = report.events.back().revision;
  sent.events += report.events.size();
}

bool WatchQuestion::look_for_lag(const Scene& scene, RequestId id, Stream& stream) const {
  const watch::Hub& hub = scene.replica->calls().watches;
  const std::uint64_t undrained_bytes = hub.undrained_bytes(id);
  const bool is_full = undrained_bytes >= scene.replica->calls().scheduler.window_bytes();
  bool is_settled = !is_full && !hub.has_outbox(id);
  for (auto& [watch_id, watcher] : stream) {
    // Its cancellation may wait in an outbox.
    const watch::Watcher* const state = hub.watchers().find(id, watch_id);
    if (state == nullptr) continue;
    if (state->state == watch::WatcherState::live) {
      const auto since = std::exchange(watcher.lags_since, std::nullopt);
      if (!since) continue;
      watcher.is_blocked = false;
      add_detail(watcher,
                 {scene.at.wall, scene.name, "caught_up", "has caught up, after " + span_text(scene.at.wall - *since),
                  JsonFields().span("lag", scene.at.wall - *since)});
      continue;
    }
    is_settled = false;
    if (watcher.lags_since && (watcher.is_blocked || !is_full)) continue;
    if (!watcher.lags_since) watcher.lags_since = scene.at.wall;
    watcher.is_blocked = is_full;
    std::string why = "it reads older revisions";
    if (state->state == watch::WatcherState::blocked) why = "the member holds too many unsent responses";
    if (hub.has_outbox(id)) why = "its stream is sending a large revision";
    if (is_full)
      why = count_text(undrained_bytes, "byte") +
            " are unsent (not seen: whether the client, the network or the gateway stalls)";
    add_detail(watcher, {scene.at.wall, scene.name, "lagging",
                         "lags at revision " + std::to_string(state->next.value()) + " of " +
                             std::to_string(scene.replica->store().current_revision().value()) + ": " + why,
                         JsonFields().number("revision", state->next.value()).text("reason", why)});
  }
  return is_settled;
}

void WatchQuestion::add_detail(Followed& watcher, Fact detail) const {
  if (const std::optional<Sent> sent = std::exchange(watcher.sent, std::nullopt)) {
    Fact fact{sent->first, watcher.fact.member, "sent", "is sent " + count_text(sent->events, "event")};
    fact.fields.number("events", sent->events).instant("last", sent->last);
    if (sent->events > 0) {
      fact.text += sent->first_revision == sent->last_revision
                       ? " of revision "
                       : " of the revisions " + std::to_string(sent->first_revision) + " to ";
      fact.text += std::to_string(sent->last_revision);
      fact.fields.number("first_revision", sent->first_revision).number("last_revision", sent->last_revision);
    }
    if (sent->notifications > 0) {
      fact.text += " and " + count_text(sent->notifications, "progress notification") + " up to revision " +
                   std::to_string(sent->progress);
      fact.fields.number("notifications", sent->notifications).number("progress_revision", sent->progress);
    }
    if (sent->last != sent->first) fact.text += ", until " + wall_text(sent->last);
    watcher.fact.details.push_back(std::move(fact));
  }
  if (window_.contains(detail.at)) watcher.fact.details.push_back(std::move(detail));
}

void WatchQuestion::end(Followed& watcher, Fact detail) {
  if (!window_.overlaps(watcher.fact.at, detail.at)) return;
  add_detail(watcher, std::move(detail));
  facts_.push_back(std::move(watcher.fact));
}

std::vector<Fact> WatchQuestion::answer() {
  sort_by_time(facts_);
  return std::move(facts_);
}

}  // namespace metastore::explain
