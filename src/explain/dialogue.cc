#include "explain/dialogue.h"

#include <utility>

#include "api/locks/lock_service.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "core/replica/requests/leader_calls.h"

namespace metastore::explain {

WatchReport WatchReport::of(BytesView message) {
  using F = proto::WatchResponse;
  using kv::field;
  using kv::read_fields;
  WatchReport report;
  const auto read_header = [&](BytesView header) {
    return read_fields(header, field(proto::ResponseHeader::revision, report.revision));
  };
  const auto read_event = [&](BytesView bytes) {
    Event& event = report.events.emplace_back();
    BytesView record;
    return read_fields(bytes, field(proto::Event::type, event.is_delete), field(proto::Event::kv, record)) &&
           read_fields(record, field(proto::KeyValue::key, event.key),
                       field(proto::KeyValue::mod_revision, event.revision));
  };
  // The replica has encoded it.
  ASSERT(read_fields(message, kv::part(F::header, read_header), field(F::watch_id, report.watch_id),
                     field(F::created, report.is_created), field(F::canceled, report.is_canceled),
                     field(F::compact_revision, report.compact_revision), field(F::cancel_reason, report.cancel_reason),
                     kv::part(F::events, read_event)));
  return report;
}

bool Dialogue::Call::is_lock_step() const { return id >= api::first_recipe_step; }

void Dialogue::on_anchor(Replica& replica, const TracePoint& at) {
  forget_turn();
  calls_.clear();
  proposed_.clear();
  sending_.clear();
  replica.keep_trail();
  const Calls& calls = replica.calls();
  for (const RequestId id : calls.streams.all()) {
    if (LeaderCalls::is_from_peer(id)) continue;
    Open& stream = begin(replica, {id, *calls.streams.find(id), at, calls.streams.caller(id)});
    stream.call.is_older = true;
    const auto& watches = calls.watches.watchers().streams();
    stream.call.is_grpc = watches.contains(id) && watches.find(id)->second.takes_bundles;
    stream.call.was_sending = calls.watches.has_outbox(id);
    if (stream.call.was_sending) sending_.push_back(id);
    lines_.push_back({Line::Kind::opened, at, &stream.call});
    if (!calls.admissions.holds(id)) continue;
    for (const Event& held : calls.admissions.events(id)) on_input(replica, held, at);
  }
  calls.watches.visit_watchers(
      [&](const watch::Watcher& watcher) { adopt(replica, watcher, Line::Kind::watching, at); });
}

void Dialogue::adopt(const Replica& replica, const watch::Watcher& watcher, Line::Kind kind, const TracePoint& at) {
  Open& stream = calls_.at(watcher.stream);
  Watch& watch = stream.watches[watcher.id];
  if (watch.number == 0) watch = {.number = ++watches_, .id = watcher.id, .asked = at};
  watch.request = {watcher.key,       watcher.range_end,       0,
                   watcher.id,        watcher.progress_notify, watcher.no_put,
                   watcher.no_delete, watcher.prev_kv,         watcher.fragment};
  watch.first_revision = replica.calls().watches.first_unsent(watcher).value();
  watch.is_older = watch.is_created = true;
  lines_.push_back({.kind = kind, .at = at, .call = &stream.call, .watch = &watch});
}

void Dialogue::resume(const Replica& replica, Open& stream, const TracePoint& at) {
  const watch::Hub& hub = replica.calls().watches;
  stream.call.was_sending = false;
  // The queued responses may have been for former watchers with the ids of today's.
  answered_.splice(answered_.end(), stream.uncreated);
  for (auto next = stream.watches.begin(); next != stream.watches.end();) {
    if (const auto one = next++; hub.watchers().find(stream.call.id, one->first) == nullptr)
      canceled_.push_back(stream.watches.extract(one));
  }
  lines_.push_back({Line::Kind::resumed, at, &stream.call});
  hub.visit_watchers([&](const watch::Watcher& watcher) {
    if (watcher.stream == stream.call.id) adopt(replica, watcher, Line::Kind::resumed, at);
  });
}

void Dialogue::on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                       const TracePoint& first) {
  forget_turn();
  TracePoint at = first;
  std::vector<std::pair<RequestId, TracePoint>> closed;
  for (const Input& input : inputs) {
    on_input(replica, input.event, at);
    if (const auto* close = get_if<StreamClosed>(&input.event)) closed.emplace_back(close->id, at);
    ++at.event;
  }
  --at.event;
  follow(replica.trail());
  for (const Reply& reply : effects.replies) {
    Open* const open = find(reply.id);
    if (open == nullptr) continue;
    open->call.answer_began = at;
    const auto* message = get_if<Bytes>(&reply.result);
    end(*open, message != nullptr
                   ? Line{.kind = Line::Kind::answered, .at = at, .message = *message}
                   : Line{.kind = Line::Kind::answered, .at = at, .error = get_as<ErrorCode>(reply.result)});
  }
  for (const Chunk& chunk : effects.chunks) {
    if (Open* const open = find(chunk.id)) on_chunk(*open, chunk, at);
  }
  for (const StreamEnd& ending : effects.stream_ends) {
    Open* const open = find(ending.id);
    if (open == nullptr) continue;
    Line line{.kind = open->call.is_stream() ? Line::Kind::ended : Line::Kind::answered, .at = at};
    line.error = ending.error;
    if (!open->call.is_stream() && !ending.error) line.message = Bytes::copy_of(open->arriving);
    end(*open, std::move(line));
  }
  for (const auto& [id, when] : closed) {
    if (Open* const open = find(id)) end(*open, {Line::Kind::left, when});
  }
  std::erase_if(sending_, [&](RequestId id) {
    if (replica.calls().watches.has_outbox(id)) return false;
    if (Open* const stream = find(id)) resume(replica, *stream, at);
    return true;
  });
  // A token may be newer than the applied state when its call arrives.
  for (const Line& line : lines_) {
    if (line.call->user.empty() && line.call->caller.kind == auth::Caller::Kind::token)
      calls_.at(line.call->id).call.user = user_of(replica, line.call->caller);
  }
}

void Dialogue::forget_turn() {
  lines_.clear();
  applied_.clear();
  answered_.clear();
  canceled_.clear();
  for (const RequestId id : std::exchange(ended_, {})) calls_.erase(id);
}

Dialogue::Open* Dialogue::find(RequestId id) {
  const auto found = calls_.find(id);
  return found == calls_.end() || found->second.has_ended ? nullptr : &found->second;
}

Dialogue::Open& Dialogue::begin(const Replica& replica, Call call) {
  call.user = user_of(replica, call.caller);
  const RequestId id = call.id;
  return calls_.insert_or_assign(id, Open{std::move(call)}).first->second;
}

std::string_view Dialogue::user_of(const Replica& replica, const auth::Caller& caller) {
  const bool is_token = caller.kind == auth::Caller::Kind::token;
  return is_token ? replica.applier().tokens().user_of(caller.name.view()) : caller.name.view();
}

void Dialogue::on_input(const Replica& replica, const Event& event, const TracePoint& at) {
  if (const auto* request = get_if<ClientRequest>(&event)) {
    const Open& open = begin(replica, {request->id, request->method, at, request->caller, "", request->message});
    lines_.push_back({Line::Kind::asked, at, &open.call, request->message});
  } else if (const auto* opened = get_if<StreamOpened>(&event)) {
    Call& call = begin(replica, {opened->id, opened->method, at, opened->caller}).call;
    call.is_grpc = opened->takes_bundles;
    lines_.push_back({Line::Kind::opened, at, &call});
  } else if (const auto* message = get_if<StreamRequest>(&event)) {
    Open* const stream = find(message->id);
    if (stream == nullptr) return;
    lines_.push_back({Line::Kind::asked, at, &stream->call, message->message});
    if (stream->call.method == kv::Method::watch)
      lines_.back().watch = on_watch_request(*stream, message->message.view(), at);
  }
}

const Dialogue::Watch* Dialogue::on_watch_request(Open& stream, BytesView message, const TracePoint& at) {
  const std::optional<watch::Request> request = watch::decode(message);
  if (!request) return nullptr;
  if (const auto* create = get_if<watch::CreateRequest>(&*request))
    return &stream.uncreated.emplace_back(Watch{.number = ++watches_, .request = *create, .asked = at});
  const auto* cancel = get_if<watch::CancelRequest>(&*request);
  const auto found = cancel != nullptr ? stream.watches.find(cancel->watch_id) : stream.watches.end();
  if (found == stream.watches.end()) return nullptr;
  found->second.is_cancel_asked = true;
  return &found->second;
}

void Dialogue::on_chunk(Open& open, const Chunk& chunk, const TracePoint& at) {
  // The message began before the anchor.
  if (chunk.message_bytes == 0 && open.missing_bytes == 0) return;
  if (!open.call.answer_began) open.call.answer_began = at;
  open.missing_bytes += chunk.message_bytes;
  for (const Bytes& part : chunk.parts) {
    open.arriving += part.view();
    open.missing_bytes -= part.size();
  }
  // The messages of a RangeStream are joined too. Protobuf reads them as one.
  if (open.missing_bytes > 0 || !open.call.is_stream()) return;
  const std::string arrived = std::exchange(open.arriving, {});
  for (BytesView left = arrived; !left.empty();) {
    const BytesView message = chunk.bundle.empty() ? std::exchange(left, {}) : watch::take_response(left);
    lines_.push_back({Line::Kind::told, at, &open.call, Bytes::copy_of(message)});
    if (open.call.method == kv::Method::watch) lines_.back().watch = on_watch_response(open, message);
  }
}

const Dialogue::Watch* Dialogue::on_watch_response(Open& stream, BytesView message) {
  const WatchReport report = WatchReport::of(message);
  const auto found = stream.watches.find(report.watch_id);
  // A refusal has the id -1, which a watcher may have too.
  if (found != stream.watches.end() && !(report.is_created && report.is_canceled)) {
    const Watch* const watch = &found->second;
    if (report.is_canceled) canceled_.push_back(stream.watches.extract(found));
    return watch;
  }
  if (!report.is_created || stream.uncreated.empty()) return nullptr;
  // A stream answers its requests to create in their order.
  answered_.splice(answered_.end(), stream.uncreated, stream.uncreated.begin());
  Watch& watch = answered_.back();
  if (report.is_canceled) return &watch;
  watch.id = report.watch_id;
  watch.is_created = true;
  watch.first_revision = watch.request.start_revision != 0 ? watch.request.start_revision : report.revision + 1;
  return &(stream.watches[watch.id] = watch);
}

void Dialogue::end(Open& open, Line line) {
  line.call = &open.call;
  for (const auto& [id, watch] : open.watches)
    lines_.push_back({Line::Kind::unwatched, line.at, &open.call, {}, line.error, &watch});
  open.has_ended = true;
  open.arriving = {};
  if (open.proposal && line.error && outcome(*line.error) == Outcome::refused)
    proposed_.erase(*std::exchange(open.proposal, std::nullopt));
  if (!open.proposal) ended_.push_back(open.call.id);
  lines_.push_back(std::move(line));
}

void Dialogue::follow(const Trail& trail) {
  for (const auto& [key, id] : trail.proposed) {
    Open* const open = find(id);
    if (open == nullptr) continue;
    open->proposal = key;
    proposed_.emplace(key, id);
  }
  for (const Trail::Command& command : trail.applied) {
    applied_.push_back({&command});
    const auto proposed = proposed_.extract(command.key.value_or(0));
    if (proposed.empty()) continue;
    Open& open = calls_.at(proposed.mapped());
    applied_.back().call = &open.call;
    open.proposal.reset();
    if (open.has_ended) ended_.push_back(open.call.id);
  }
}

}  // namespace metastore::explain
