#include "sim/oracles/watch/recorded_watches.h"

#include <algorithm>

#include "core/base/limit_line.h"
#include "explain/texts.h"
#include "sim/oracles/kv/recorded_replies.h"
#include "sim/oracles/models/abridged.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

std::string common_prefix(const KeyRange& keys) {
  if (keys.end.empty()) return keys.begin;
  if (keys.end == all_keys().end) return "";
  return {keys.begin.begin(), std::ranges::mismatch(keys.begin, keys.end).in1};
}

std::optional<Finding> about_watcher(const explain::Dialogue::Call& call, const explain::Dialogue::Watch& watch,
                                     const Breach& what, Oracle oracle = Oracle::no_missed_event) {
  if (!what) return std::nullopt;
  return Finding{oracle, what.rule, explain::watch_text(call, watch) + " " + what.text, call.id, watch.id};
}

}  // namespace

void RecordedWatchOracle::on_changes() {
  if (std::exchange(complete_from_, expected_state_.complete_from()) != complete_from_) {
    for (auto& [id, stream] : streams_) {
      for (auto& [watch_id, watcher] : stream.watchers) {
        if (std::max(watcher.next, revision_ + 1) >= complete_from_) continue;
        watcher.is_overtaken = true;
        stream.owed.insert(watch_id);
        owed_.insert(id);
      }
    }
  }
  ++turn_;
  compactions_.insert(expected_state_.compacted());
  compactions_.erase(compactions_.begin(), compactions_.lower_bound(expected_state_.oldest_revision()));
  revision_before_ = std::exchange(revision_, expected_state_.revision());
  for (; offered_ < expected_state_.next_change(); ++offered_) {
    const ExpectedState::Change& change = expected_state_.change(offered_);
    const std::string_view key = *change.key;
    for (const auto& [length, prefixes] : by_prefix_) {
      if (length > key.size()) break;
      const auto found = prefixes.find(key.substr(0, length));
      if (found == prefixes.end()) continue;
      for (const auto& [id, watch_id] : found->second) {
        Stream& stream = streams_.at(id);
        Watcher& watcher = stream.watchers.at(watch_id);
        if (watcher.owed == no_change && wants(watcher, change)) seek(stream, watcher, offered_);
      }
    }
  }
}

void RecordedWatchOracle::on_jump() {
  revision_before_ = revision_;
  unpinned_in_ = turn_;
  for (auto& [id, stream] : streams_) {
    for (auto& [watch_id, watcher] : stream.watchers) note_behind(stream, watcher);
  }
}

bool RecordedWatchOracle::wants(const Watcher& watcher, const ExpectedState::Change& change) {
  const watch::CreateRequest& request = watcher.watch.request;
  return change.revision >= watcher.watch.first_revision && watcher.keys.contains(*change.key) &&
         !(change.is_delete ? request.no_delete : request.no_put);
}

void RecordedWatchOracle::seek(Stream& stream, Watcher& watcher, std::size_t from) {
  const std::size_t end = expected_state_.next_change();
  while (from < end && !wants(watcher, expected_state_.change(from))) ++from;
  watcher.owed = from < end ? from : no_change;
  if (watcher.owed == no_change && !watcher.is_overtaken) {
    stream.owed.erase(watcher.watch.id);
  } else {
    stream.owed.insert(watcher.watch.id);
    owed_.insert(stream.call.id);
  }
}

void RecordedWatchOracle::add(Stream& stream, const explain::Dialogue::Watch& watch) {
  const bool is_overtaken = watch.first_revision < complete_from_;
  // It may still read a compacted revision that it had pinned.
  if (is_overtaken && (watch.is_older || stream.is_doubtful)) return;
  Watcher& watcher = stream.watchers[watch.id] = {
      watch, {std::string(watch.request.range().key), std::string(watch.request.range_end)}, watch.first_revision};
  watcher.is_overtaken = is_overtaken;
  if (!watch.is_older && watch.first_revision > expected_state_.revision()) watcher.live_in = turn_;
  if (watch.is_older || watch.first_revision <= revision_before_) note_behind(stream, watcher);
  const std::string prefix = common_prefix(watcher.keys);
  by_prefix_[prefix.size()][prefix].emplace(stream.call.id, watch.id);
  seek(stream, watcher, expected_state_.first_change_from(watch.first_revision));
}

std::int64_t RecordedWatchOracle::oldest_needed() const {
  std::int64_t oldest = INT64_MAX;
  for (const auto& [id, stream] : streams_) {
    if (stream.call.was_sending || !stream.creates_asked.empty()) return 0;
    for (const std::int64_t watch_id : stream.owed) {
      if (const std::size_t owed = stream.watchers.at(watch_id).owed; owed != no_change)
        oldest = std::min(oldest, expected_state_.change(owed).revision - 1);
    }
  }
  return oldest;
}

void RecordedWatchOracle::forget_watchers_before(std::int64_t revision) {
  const std::size_t first = expected_state_.first_change_from(revision);
  for (auto& [id, stream] : streams_) {
    stream.is_doubtful = stream.is_doubtful || !stream.creates_asked.empty();
    for (const std::int64_t watch_id : std::set(stream.owed)) {
      if (stream.watchers.at(watch_id).owed < first) remove(stream, watch_id);
    }
  }
}

void RecordedWatchOracle::remove(Stream& stream, std::int64_t id) {
  const auto watcher = stream.watchers.extract(id);
  if (watcher.empty()) return;
  stream.owed.erase(id);
  const std::string prefix = common_prefix(watcher.mapped().keys);
  auto& prefixes = by_prefix_[prefix.size()];
  prefixes[prefix].erase({stream.call.id, id});
  if (prefixes[prefix].empty()) prefixes.erase(prefix);
  if (prefixes.empty()) by_prefix_.erase(prefix.size());
}

std::optional<Finding> RecordedWatchOracle::on_line(const Replica& replica, const explain::Dialogue::Line& line) {
  using enum explain::Dialogue::Line::Kind;
  const explain::Dialogue::Call& call = *line.call;
  if (line.kind == opened) {
    const auto undrained = call.is_older ? replica.calls().watches.undrained_bytes(call.id) : 0;
    streams_[call.id] = {call, static_cast<std::int64_t>(undrained)};
  }
  Stream& stream = streams_.at(call.id);
  if (line.kind == resumed) stream.call.was_sending = false;
  if (stream.call.was_sending && line.kind != ended && line.kind != left) return std::nullopt;
  if ((line.kind == watching || line.kind == resumed) && line.watch != nullptr) add(stream, *line.watch);
  if (line.kind == unwatched) remove(stream, line.watch->id);
  if (line.kind == ended || line.kind == left) streams_.erase(call.id);
  if (const auto request = line.kind == asked ? watch::decode(line.message.view()) : std::nullopt) {
    if (const auto* cancel = get_if<watch::CancelRequest>(&*request)) stream.cancels_asked.insert(cancel->watch_id);
    if (holds_alternative<watch::CreateRequest>(*request)) stream.creates_asked.push_back(line.message);
  }
  return line.kind == told ? on_response(replica, stream, line) : std::nullopt;
}

std::optional<Finding> RecordedWatchOracle::on_response(const Replica& replica, Stream& stream,
                                                        const explain::Dialogue::Line& line) {
  const explain::Dialogue::Call& call = *line.call;
  WatchedRecords records;
  const std::optional<WatchMessage> told = decode_watch_message(line.message.view(), records);
  if (!told)
    return Finding{Oracle::valid_protocol, "undecodable",
                   explain::client_text(call) + " gets a watch response that cannot be decoded", call.id};
  if (line.watch == nullptr) {
    if (!told->events.empty()) {
      return Finding{Oracle::no_missed_event, "no-watcher",
                     explain::client_text(call) + " gets " +
                         change_text({told->events[0].is_delete, *told->events[0].kv}) +
                         " for a watcher that does not exist",
                     call.id};
    }
    if (told->is_created || told->watch_id != -1) return std::nullopt;
    for (const auto& [id, watcher] : stream.watchers) {
      if (auto wrong = about_watcher(call, watcher.watch, check_progress(watcher, told->revision, line.at.now)))
        return wrong;
    }
    return std::nullopt;
  }
  const explain::Dialogue::Watch& watch = *line.watch;
  if (told->is_created) {
    if (watch.is_older || stream.creates_asked.empty())
      return about_watcher(call, watch, {"created-twice", "is created twice"});
    const Bytes request = std::move(stream.creates_asked.front());
    stream.creates_asked.pop_front();
    const bool is_denied = told->cancel_reason.ends_with(text(ErrorCode::permission_denied));
    if (!told->is_canceled) add(stream, watch);
    if (const auto added = stream.watchers.find(watch.id);
        call.is_grpc && !told->is_canceled && added != stream.watchers.end()) {
      if (auto wrong = about_watcher(call, watch, check_created(added->second, told->revision, line.at.now)))
        return wrong;
    }
    // A response that had to wait says nothing about today's tokens.
    if ((told->is_canceled && !is_denied) || watch.asked.now != line.at.now) return std::nullopt;
    return about_watcher(call, watch,
                         check_access(expected_state_, replica, call, request.view(), watch.asked, is_denied),
                         Oracle::exact_permissions);
  }
  const auto found = stream.watchers.find(watch.id);
  if (found == stream.watchers.end()) return std::nullopt;
  Watcher& watcher = found->second;
  watcher.silent_looks = 0;
  if (told->is_canceled) {
    const Breach wrong = check_cancel(stream, watcher, *told);
    if (told->compact_revision != 0 && watcher.live_in > unpinned_in_ &&
        replica.config().limits.watch_pinned_bytes_max > 0)
      early_cancel_ = about_watcher(
          call, watch, {"early-cancel", "was up to date, and is canceled below the limits of pinned history"});
    live_.erase(call.id);  // Its responses may have counted toward the limit.
    remove(stream, watch.id);
    return about_watcher(call, watch, wrong);
  }
  if (!told->events.empty()) {
    if (const Breach wrong = on_events(stream, watcher, *told, line.at.now)) return about_watcher(call, watch, wrong);
    if (call.is_grpc) note_shape(stream, watcher, *told);
    if (told->revision + 1 < watcher.next)
      return about_watcher(call, watch, {"low-header", "gets a header with a lower revision than its events"});
    if (told->is_fragment) return std::nullopt;
  }
  return about_watcher(call, watch, check_progress(watcher, told->revision, line.at.now));
}

void RecordedWatchOracle::note_behind(const Stream& stream, Watcher& watcher) {
  watcher.behind_in = turn_;
  owed_.insert(stream.call.id);
}

void RecordedWatchOracle::note_shape(const Stream& stream, Watcher& watcher, const WatchMessage& told) {
  LiveResponses& live = live_[stream.call.id];
  std::int64_t last = 0;
  for (const WatchEvent& event : told.events)
    live.due += std::exchange(last, event.kv->mod_revision) != event.kv->mod_revision;
  const std::int64_t first = told.events.front().kv->mod_revision;
  if (first <= revision_before_) note_behind(stream, watcher);
  if (watcher.behind_in > stream.settled_in || live.finding) return;
  const auto report = [&](const std::string& rule, const std::string& how, std::int64_t other) {
    const std::string text = "keeps up, but gets revision " + std::to_string(first) + how + std::to_string(other);
    live.finding = about_watcher(stream.call, watcher.watch, {rule, text}, Oracle::response_per_revision);
  };
  if (first != told.revision) report("merged", " under the header of revision ", told.revision);
  if (first < live.revision) report("stream-order", " after its stream has got revision ", live.revision);
  live.revision = first;
}

std::optional<Finding> RecordedWatchOracle::check_shapes(const Limits& limits) {
  for (const auto& [id, live] : std::exchange(live_, {})) {
    // The responses that had to wait count toward the limit too.
    const bool has_all = streams_.contains(id) && streams_.at(id).owed.empty();
    if (live.finding && has_all && live.due <= limits.watch_responses_a_step) return live.finding;
  }
  return std::nullopt;
}

Breach RecordedWatchOracle::loss(const Watcher& watcher, Instant now, const std::string& evidence) const {
  if (watcher.is_overtaken)
    return {"missing-cancel", "is not canceled, though a compaction has taken revisions that it needs: " + evidence};
  const ExpectedState::Change& change = expected_state_.change(watcher.owed);
  const Duration age = now - change.applied;
  return {"missed-event", "misses " + change_text(expected_state_.whole(change)) +
                              (age > Duration() ? ", which the member has had for " + explain::span_text(age) : "") +
                              ": " + evidence};
}

Breach RecordedWatchOracle::on_events(Stream& stream, Watcher& watcher, const WatchMessage& told, Instant now) {
  for (const WatchEvent& event : told.events) {
    const Model::Change sent{event.is_delete, abridged(*event.kv)};
    const std::int64_t revision = sent.kv.mod_revision;
    ++checked_;
    std::optional<Model::Change> due;
    if (watcher.owed != no_change) due = expected_state_.whole(expected_state_.change(watcher.owed));
    if (!due || watcher.is_overtaken || sent != *due) {
      if (watcher.is_overtaken || (due && due->kv.mod_revision <= revision && due->kv.key != sent.kv.key) ||
          (due && due->kv.mod_revision < revision))
        return loss(watcher, now, "it gets " + change_text(sent));
      if (due && due->kv.mod_revision == revision)
        return {"wrong-event", "gets " + record_text(sent.kv) + " in place of " + record_text(due->kv)};
      if (revision < watcher.next) return {"repeated-event", "gets " + change_text(sent) + " again, or out of order"};
      return {"extra-event", "gets " + change_text(sent) + ", which is not due"};
    }
    if (const Breach wrong = check_previous(watcher, event))
      return {wrong.rule, "gets " + change_text(sent) + " " + wrong.text};
    watcher.next = revision + 1;
    seek(stream, watcher, watcher.owed + 1);
  }
  const bool is_whole = watcher.owed == no_change || expected_state_.change(watcher.owed).revision >= watcher.next;
  return is_whole || told.is_fragment ? Breach() : loss(watcher, now, "it gets only a part of that revision");
}

Breach RecordedWatchOracle::check_previous(const Watcher& watcher, const WatchEvent& event) const {
  const std::int64_t revision = event.kv->mod_revision;
  if (!watcher.watch.request.prev_kv)
    return event.previous != nullptr ? Breach{"unasked-previous", "with a previous value, unasked"} : Breach();
  // A compaction at this very revision takes the previous value. One before the expected state has taken it from there.
  if (revision <= expected_state_.oldest_revision() || (event.previous == nullptr && compactions_.contains(revision)))
    return {};
  // A put that creates its key has none, even if the same transaction has deleted the key.
  const std::optional<KeyValue> due =
      event.kv->version == 1 ? std::nullopt : expected_state_.model().find(event.kv->key, revision - 1);
  const std::optional<KeyValue> sent =
      event.previous != nullptr ? std::optional(abridged(*event.previous)) : std::nullopt;
  if (sent == due) return {};
  const auto text_of = [](const std::optional<KeyValue>& kv) { return kv ? record_text(*kv) : "none"; };
  return {"wrong-previous", "with the previous value " + text_of(sent) + " in place of " + text_of(due)};
}

Breach RecordedWatchOracle::check_progress(const Watcher& watcher, std::int64_t revision, Instant now) const {
  const std::string told = "is told that it has all up to revision " + std::to_string(revision);
  if (watcher.is_overtaken || (watcher.owed != no_change && expected_state_.change(watcher.owed).revision <= revision))
    return loss(watcher, now, "it " + told);
  if (revision > expected_state_.revision()) return {"future-progress", told + ", which the member has not reached"};
  return revision + 1 < watcher.watch.first_revision
             ? Breach{"progress-before-start", told + ", which lies before its start"}
             : Breach();
}

Breach RecordedWatchOracle::check_created(const Watcher& watcher, std::int64_t revision, Instant now) const {
  if (watcher.is_overtaken || watcher.owed == no_change || expected_state_.change(watcher.owed).revision > revision)
    return {};
  return loss(watcher, now, "a client would resume after " + std::to_string(revision) + ", the header of its creation");
}

Breach RecordedWatchOracle::check_cancel(Stream& stream, const Watcher& watcher, const WatchMessage& told) const {
  if (told.compact_revision == 0)
    return stream.cancels_asked.extract(watcher.watch.id).empty()
               ? Breach{"needless-cancel", "is canceled for no reason"}
               : Breach();
  const std::string canceled = "is canceled for a compaction at revision " + std::to_string(told.compact_revision);
  if (told.compact_revision > expected_state_.compacted())
    return {"false-compaction", canceled + ", which has not happened"};
  return told.compact_revision <= watcher.next
             ? Breach{"harmless-compaction", canceled + ", which has taken nothing that it needs"}
             : Breach();
}

bool RecordedWatchOracle::is_excused(const Replica& replica, const Stream& stream) {
  // That is the smallest window.
  const Limits& limits = replica.config().limits;
  return std::cmp_greater_equal(stream.undrained_bytes, grant_bytes(limits));
}

bool RecordedWatchOracle::awaits_values(const Replica& replica, RequestId stream) {
  using enum mvcc::Holder::Kind;
  const mvcc::Holds& holds = replica.holds();
  return holds.is_waiting({live_watchers}) || holds.is_waiting({lagging_watchers}) ||
         holds.is_waiting({lagging_watchers, 1}) || holds.is_waiting({lagging_watchers, 2}) ||
         holds.is_waiting({outbox, stream.value()});
}

std::optional<Finding> RecordedWatchOracle::check_silence(const Replica& replica, Instant now) {
  was_paused_ = was_paused_ || replica.calls().scheduler.is_short_of_memory() || awaits_values(replica, RequestId());
  if (now < looks_at_) return std::nullopt;
  // An interval is up to a tenth longer. So one ends between two looks, also if the process was suspended.
  looks_at_ = now + replica.config().watch_progress_interval * 12 / 10;
  const bool was_paused = std::exchange(was_paused_, false);
  for (auto& [id, stream] : streams_) {
    const bool is_busy = is_excused(replica, stream) || replica.calls().watches.has_outbox(id);
    const bool was_busy = std::exchange(stream.was_busy, is_busy) || is_busy || was_paused;
    for (auto& [watch_id, watcher] : stream.watchers) {
      const bool is_owed = watcher.watch.request.progress_notify && !was_busy && watcher.next <= revision_ + 1;
      watcher.silent_looks = is_owed ? watcher.silent_looks + 1 : 0;
      // The first look may follow its last event at once, and the interval of that event has no notification.
      if (watcher.silent_looks == 3)
        return about_watcher(stream.call, watcher.watch,
                             {"no-progress", "gets no progress notification in an interval without events"});
    }
  }
  return std::nullopt;
}

std::optional<Finding> RecordedWatchOracle::on_turn_over(const Replica& replica, std::span<const Input> inputs,
                                                         const Effects& effects) {
  for (const Input& input : inputs) {
    const auto* drained = get_if<StreamDrained>(&input.event);
    if (drained == nullptr || !streams_.contains(drained->id)) continue;
    streams_.at(drained->id).undrained_bytes -= static_cast<std::int64_t>(drained->bytes);
    owed_.insert(drained->id);
  }
  for (const Chunk& chunk : effects.chunks) {
    const auto stream = streams_.find(chunk.id);
    if (stream == streams_.end()) continue;
    for (const Bytes& part : chunk.parts) stream->second.undrained_bytes += static_cast<std::int64_t>(part.size());
    stream->second.was_busy =
        stream->second.was_busy || is_excused(replica, stream->second) || chunk.message_bytes == 0;
  }
  const Instant now = inputs.back().now;
  const auto is_about_pins = [](const LogLine& line) {
    const Limit limit = limit_of(line);
    return limit == &Limits::watch_pinned_bytes_max || limit == &Limits::pinned_bytes_max ||
           limit == &Limits::memory_bytes_max;
  };
  if (std::ranges::any_of(effects.log_lines, is_about_pins)) unpinned_in_ = turn_;
  if (auto finding = std::exchange(early_cancel_, std::nullopt); finding && unpinned_in_ != turn_) return finding;
  if (auto finding = check_shapes(replica.config().limits)) return finding;
  if (auto finding = check_silence(replica, now)) return finding;
  // Without room for answers, watchers pause together with the large answers.
  if (effects.wake_at <= now || replica.calls().scheduler.is_short_of_memory()) return std::nullopt;
  for (const RequestId id : std::exchange(owed_, {})) {
    const auto found = streams_.find(id);
    if (found == streams_.end() || is_excused(replica, found->second)) continue;
    if (awaits_values(replica, id)) {
      owed_.insert(id);
      continue;
    }
    found->second.settled_in = turn_;
    if (found->second.owed.empty()) continue;
    const Watcher& watcher = found->second.watchers.at(*found->second.owed.begin());
    return about_watcher(found->second.call, watcher.watch,
                         loss(watcher, now, "its client reads, and the member has nothing more to send"));
  }
  return std::nullopt;
}

}  // namespace metastore::sim
