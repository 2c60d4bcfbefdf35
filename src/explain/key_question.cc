#include "explain/key_question.h"

#include <algorithm>
#include <iterator>

#include "explain/failed_writes.h"
#include "explain/texts.h"
#include "explain/turn_text.h"
#include "recorder/block_reader.h"

namespace metastore::explain {
namespace {

/// A command that deletes more of the keys is summed up.
constexpr std::size_t listed_deletes_max = 10;

/// Adds how the command came to change the key. `changes`: all that it made.
void add_cause(Fact& fact, const kv::Command& command, std::size_t changes) {
  std::string_view cause = "request";
  const auto* erase = get_if<kv::DeleteRangeRequest>(&command.body);
  if (holds_alternative<kv::TxnRequest>(command.body)) {
    cause = "txn";
    fact.text += ", in a transaction with " + count_text(changes, "change");
  } else if (erase != nullptr && !erase->range.is_single()) {
    cause = "range";
    fact.text +=
        ", in a delete of " + range_text(erase->range.key, erase->range.end) + " (" + count_text(changes, "key") + ")";
  } else if (const auto* revoke = get_if<kv::LeaseRevokeRequest>(&command.body)) {
    const bool has_expired = command.caller.kind == auth::Caller::Kind::member;
    cause = has_expired ? "lease_expired" : "lease_revoked";
    fact.text += ", as its lease " + lease_text(revoke->id) + (has_expired ? " expires" : " is revoked");
    fact.fields.text("lease", lease_text(revoke->id));
  }
  fact.fields.text("cause", cause);
}

}  // namespace

void KeyQuestion::see(const Scene& scene) {
  const bool is_first = recordings_.empty();
  Recording& recording = recordings_[scene.trace];
  if (scene.kind == Scene::Kind::end) {
    for (const auto& [number, place] : std::exchange(recording.watchers, {}))
      end_watcher(place, scene, scene.name + " " + scene.ending_text);
    return stretches_.push_back(recording.stretch);
  }
  const mvcc::Store& store = scene.replica->store();
  const std::int64_t revision = store.current_revision().value();
  const auto& applied = scene.dialogue->applied();
  const auto changes_keys = [](const Dialogue::Applied& one) { return !one.command->changes.empty(); };
  const std::int64_t before = revision - std::ranges::count_if(applied, changes_keys);
  // A snapshot skips revisions.
  if (scene.kind == Scene::Kind::turn && before != recording.stretch.last) stretches_.push_back(recording.stretch);
  if (scene.kind == Scene::Kind::anchor || before != recording.stretch.last)
    recording.stretch = {before, before, scene.at.wall, scene.name};
  recording.stretch.last = revision;
  const mvcc::Record older = is_first && keys_.is_single() ? store.get(keys_.key, Revision(revision)) : mvcc::Record();
  if (older && window_.contains(scene.at.wall)) add_older(scene, older);
  for (const Dialogue::Applied& one : applied) on_applied(scene, one);
  for (const Dialogue::Line& line : scene.dialogue->lines()) {
    if (line.watch != nullptr && line.kind != Dialogue::Line::Kind::asked) on_watch(scene, line);
    if (auto failure = window_.contains(scene.at.wall) ? failed_write(scene, line, keys_) : std::nullopt)
      failures_.push_back(*std::move(failure));
  }
}

void KeyQuestion::add_older(const Scene& scene, mvcc::Record older) {
  const std::int64_t revision = older.mod_revision().value();
  Fact& fact =
      facts_.emplace_back(Fact{scene.at.wall, scene.name, "older", "the recording begins with " + shown(older.key())});
  fact.fields.number("revision", revision);
  const auto messages = recorder::recall_messages(scene.replica->store().values(), {&older, 1}, scene.disk);
  if (messages && messages.value()) {
    mvcc::RecordFields record;
    ASSERT(mvcc::parse(messages.value()->front().view(), record));
    fact.text += "=" + shown(record.value, 64);
    fact.fields.text("value", record.value);
  } else {
    fact.text += " (" + (messages ? "its value was erased" : visible(messages.error().message())) + ")";
  }
  fact.text += " of revision " + std::to_string(revision);
}

KeyQuestion::Change* KeyQuestion::add_change(const Scene& scene, const Dialogue::Applied& applied,
                                             const kv::Command& command, BytesView key, bool is_delete) {
  const std::int64_t revision = applied.command->revision.value();
  const auto [place, is_new] = changes_.try_emplace({revision, std::string(key), !is_delete});
  Change& change = place->second;
  change.author.learn(scene, applied, command);
  // Its time is that of the first member that applies it.
  if (!is_new) return nullptr;
  change.is_delete = is_delete;
  change.order = changes_.size();
  change.has_author = command.caller.kind != auth::Caller::Kind::member;
  change.fact = {scene.at.wall, scene.name, is_delete ? "delete" : "put", ""};
  if (!window_.contains(scene.at.wall)) return nullptr;
  change.fact.text = "revision " + std::to_string(revision) + ": ";
  change.fact.fields.number("revision", revision);
  return &change;
}

void KeyQuestion::on_applied(const Scene& scene, const Dialogue::Applied& applied) {
  const auto& changes = applied.command->changes;
  std::vector<std::pair<const Trail::Change*, mvcc::RecordFields>> asked;
  std::vector<std::string> deleted;
  for (const Trail::Change& made : changes) {
    mvcc::RecordFields record;
    ASSERT(mvcc::parse(made.record.view(), record));
    if (!keys_.contains(record.key)) continue;
    asked.emplace_back(&made, record);
    if (made.is_delete && is_brief_) deleted.emplace_back(record.key);
  }
  if (asked.empty()) return;
  const std::optional<kv::Command> command = kv::decode_command(applied.command->entry.data.view());
  ASSERT(command.has_value());
  const bool sums_up = deleted.size() > listed_deletes_max;
  if (Change* const change = sums_up ? add_change(scene, applied, *command, "", true) : nullptr) {
    change->fact.text += "delete " + count_text(deleted.size(), "key") + ", from " + shown(std::ranges::min(deleted)) +
                         " to " + shown(std::ranges::max(deleted));
    add_cause(change->fact, *command, changes.size());
    change->keys = std::move(deleted);
  }
  for (const auto& [made, record] : asked) {
    if (sums_up && made->is_delete) continue;
    Change* const change = add_change(scene, applied, *command, record.key, made->is_delete);
    if (change == nullptr) continue;
    change->keys.emplace_back(record.key);
    Fact& fact = change->fact;
    fact.text += change_text(*made);
    fact.fields.text("key", record.key);
    if (!made->is_delete && !is_brief_) fact.fields.text("value", record.value);
    if (record.lease != LeaseId()) {
      fact.text += " with lease " + lease_text(record.lease.value());
      fact.fields.text("lease", lease_text(record.lease.value()));
    }
    add_cause(fact, *command, changes.size());
  }
}

void KeyQuestion::on_watch(const Scene& scene, const Dialogue::Line& line) {
  const Dialogue::Watch& watch = *line.watch;
  if (!watch.is_created || !overlap(watch.request.range(), keys_)) return;
  auto& open = recordings_[scene.trace].watchers;
  const std::size_t place = open.try_emplace(watch.number, watchers_.size()).first->second;
  if (place == watchers_.size())
    watchers_.push_back({watch.request, watch.first_revision, watch_text(*line.call, watch), watch_fields(line)});
  const WatchReport report = WatchReport::of(line.message.view());
  for (const WatchReport::Event& event : report.events) {
    watchers_[place].sent_revision = event.revision;
    if (!keys_.contains(event.key)) continue;
    auto found = event.is_delete ? changes_.find({event.revision, ""}) : changes_.end();
    if (found == changes_.end()) found = changes_.find({event.revision, std::string(event.key), !event.is_delete});
    if (found == changes_.end() || !window_.contains(found->second.fact.at)) continue;
    Fact& change = found->second.fact;
    Sent& sent = found->second.sent_to.try_emplace(place, Sent{change.details.size()}).first->second;
    // A summary has one line for a watcher, with the time of its first event.
    if (++sent.events > 1 && found->first.key.empty()) continue;
    const Duration delay = scene.at.wall - change.at;
    change.details.push_back({scene.at.wall, scene.name, "sent",
                              "sent after " + span_text(delay) + " to " + watchers_[place].text +
                                  (watch.asked.wall > change.at && !watch.is_older ? ", which was created later" : ""),
                              JsonFields(watchers_[place].fields).span("after", delay)});
  }
  const std::string why = end_of_watch(line, report);
  if (why.empty()) return;
  end_watcher(place, scene, why);
  open.erase(watch.number);
}

void KeyQuestion::end_watcher(std::size_t place, const Scene& scene, const std::string& why) {
  Watcher& watcher = watchers_[place];
  watcher.last_revision = recordings_[scene.trace].stretch.last;
  watcher.unsent = {scene.at.wall, scene.name, "not_sent", "NOT sent to " + watcher.text + ", which ends: " + why,
                    JsonFields(watcher.fields).text("reason", why)};
}

void KeyQuestion::add_unsent() {
  for (std::size_t place = 0; place < watchers_.size(); ++place) {
    const Watcher& watcher = watchers_[place];
    for (auto next = changes_.lower_bound({watcher.first_revision, ""});
         next != changes_.end() && next->first.revision <= watcher.last_revision; ++next) {
      Change& change = next->second;
      if (change.is_delete ? watcher.request.no_delete : watcher.request.no_put) continue;
      const auto wanted = static_cast<std::size_t>(std::ranges::count_if(
          change.keys, [&](const std::string& key) { return watcher.request.range().contains(key); }));
      const auto sent = change.sent_to.find(place);
      const std::size_t events = sent == change.sent_to.end() ? 0 : sent->second.events;
      const bool is_summary = next->first.key.empty();
      if (is_summary && events > 0) change.fact.details[sent->second.detail].text += ": " + count_text(events, "event");
      if (events >= wanted) continue;
      Fact& unsent = change.fact.details.emplace_back(watcher.unsent);
      if (watcher.sent_revision > next->first.revision) {
        unsent.kind = "skipped";
        unsent.text = "NOT sent to " + watcher.text + ", although it was sent later events";
      }
      if (is_summary) unsent.text = count_text(wanted - events, "event") + " " + unsent.text;
    }
  }
}

void KeyQuestion::add_gaps() {
  std::ranges::stable_sort(stretches_, {}, [](const Stretch& stretch) { return stretch.after; });
  std::int64_t shown_to = stretches_.empty() ? 0 : stretches_.front().after;
  for (const Stretch& stretch : stretches_) {
    if (stretch.after > shown_to && stretch.began >= window_.from) {
      facts_.push_back({stretch.began, stretch.member, "gap",
                        "no recording shows the revisions " + std::to_string(shown_to + 1) + " to " +
                            std::to_string(stretch.after) +
                            ": they came in a snapshot, or while nothing was recorded"});
      facts_.back().fields.number("first_revision", shown_to + 1).number("last_revision", stretch.after);
    }
    shown_to = std::max(shown_to, stretch.last);
  }
}

std::vector<Fact> KeyQuestion::answer() {
  add_unsent();
  add_gaps();
  std::map<std::pair<std::int64_t, std::size_t>, Change*> in_order;
  for (auto& [id, change] : changes_) in_order[{id.revision, change.order}] = &change;
  for (const auto& [place, one] : in_order) {
    Change& change = *one;
    if (!window_.contains(change.fact.at)) continue;
    if (change.has_author) {
      change.fact.text += ", by " + change.author.text();
      change.fact.fields.json.add(change.author.fields().json);
    }
    facts_.push_back(std::move(change.fact));
  }
  // Within a turn, a failure follows the change that has caused it.
  std::ranges::move(failures_, std::back_inserter(facts_));
  sort_by_time(facts_);
  return std::move(facts_);
}

}  // namespace metastore::explain
