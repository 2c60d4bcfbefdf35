#include "sim/shrink/transcriber.h"

#include <algorithm>
#include <tuple>

#include "core/base/stable_sort.h"
#include "core/kv/command.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "sim/run/scenario.h"
#include "sim/shrink/resolver.h"
#include "sim/shrink/set_up.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

std::vector<std::string> recorded_settings(const Config& config) {
  Plan plan = story_plan();
  // A simulated disk is too small for real segments.
  plan.limits.wal_segment_bytes = std::exchange(plan.limits, config.limits).wal_segment_bytes;
  plan.heartbeat_interval = config.heartbeat_interval;
  plan.election_timeout = config.election_timeout;
  plan.checkpoint_interval = config.checkpoint_interval;
  plan.watch_progress_interval = config.watch_progress_interval;
  plan.token_ttl = config.token_ttl;
  plan.tuning = {.compaction_pause = config.compaction_pause,
                 .checkpoint_records = config.checkpoint_records,
                 .prefers_revocations = config.prefers_revocations,
                 .has_fast_keep_alives = config.has_fast_keep_alives,
                 .has_eager_progress = config.has_eager_progress};
  // One client must keep the pace of all recorded ones.
  plan.disk.work_min = plan.network.delay_min = plan.peers.network.delay_min = Duration::microseconds(10);
  plan.disk.work_max = plan.network.delay_max = plan.peers.network.delay_max = Duration::microseconds(10);
  return settings(plan);
}

std::optional<Request> any_request(kv::Method method, BytesView message) {
  if (method == kv::Method::lease_leases) return Leases();
  if (method == kv::Method::defragment) return Defragment();
  if (method == kv::Method::hash) return HashState();
  if (HashKv hash; method == kv::Method::hash_kv &&
                   kv::read_fields(message, kv::field(proto::HashKVRequest::revision, hash.revision)))
    return hash;
  std::optional<Request> request = decode_request(method, message);
  if (request && method == kv::Method::range_stream) get_as<Get>(*request).is_streamed = true;
  return request;
}

/// The ids that a member chooses would change when an earlier watch is removed.
std::int64_t stable_id(const explain::Dialogue::Watch& watch) {
  constexpr std::int64_t unused_ids = std::int64_t{1} << 48;
  return watch.request.watch_id != 0 ? watch.request.watch_id : unused_ids + static_cast<std::int64_t>(watch.number);
}

}  // namespace

DraftStep& Transcriber::add(ActionKind action, const Call* call) {
  insert({now_, revision_, here().order + 1}, std::move(action), call != nullptr ? call->id : RequestId());
  return steps_.back().second;
}

void Transcriber::insert(const Place& place, ActionKind action, RequestId call) {
  steps_.emplace_back(place.order, DraftStep{.action = {place.at, std::move(action)},
                                             .revision = place.revision,
                                             .is_suspect = call != RequestId() && call == failing_call_});
}

void Transcriber::wait(Duration time) {
  now_ = now_ + time;
  add(Wait());
}

void Transcriber::on_anchor(Replica& replica, WallTime wall, bool was_stopped) {
  const Incarnation incarnation = replica.config().incarnation;
  for (const auto& [id, stream] : std::exchange(streams_, {})) add(CloseStream{stream.watcher});
  // The ids of calls repeat after a restart.
  for (auto& [order, step] : steps_) step.is_suspect = false;
  unanswered_.clear();
  catch_up(replica);
  // The bug may also be in a restart before the first anchor.
  if (incarnation != incarnation_.value_or(Incarnation(1))) {
    add(was_stopped ? ActionKind(Stop{1}) : Kill{1});
    add(Boot{1});
    leader_ = {};
  }
  incarnation_ = incarnation;
  wall_ = wall;
  follow_leader(replica);
  anchor_ = here();
  dialogue_.on_anchor(replica, {});
  for (const Line& line : dialogue_.lines()) on_stream_line(line);
  for (const auto& [id, stream] : streams_) touched_.insert(id);
  follow_readers(replica);
}

void Transcriber::catch_up(const Replica& replica) {
  // A member applies the end of its log again after a restart.
  if (replica.status().applied_index <= applied_) return;
  applied_ = replica.status().applied_index;
  replica.lessor().all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t) {
    add(Ask{1, 2, usual_patience, Grant{id.value(), ttl_seconds}});
  });
  for (DraftStep& write : writes_after(replica, revision_)) {
    revision_ = write.revision;
    add(std::move(write.action.kind)).makes_revision = true;
  }
  revision_ = replica.store().current_revision().value();
  if (const std::int64_t compacted = replica.store().compact_revision().value(); compacted > 0)
    add(Ask{1, 2, usual_patience, Compact{compacted}});
  for (CallAuth& call : calls_between(accounts_, replica.accounts())) {
    call.member = 2;
    add(std::move(call));
  }
  accounts_.adopt(replica.accounts());
}

void Transcriber::on_snapshot(const Replica& replica) {
  const Config& config = replica.config();
  add(MoveLeader{1, other_leader_});
  add(CutLinks{{{1, 2}, {2, 1}, {1, 3}, {3, 1}}});
  // With low limits, the first flood fills the leader's window, and the second pushes the writes out of its log.
  add(Flood{2, 10});
  catch_up(replica);
  add(Flood{2, 10});
  wait(config.checkpoint_interval * 3);
  add(Mend());
  wait(config.request_timeout());
}

void Transcriber::follow_leader(const Replica& replica) {
  const MemberId leader = replica.raft().leader();
  if (leader == MemberId() || std::exchange(leader_, leader) == leader) return;
  other_leader_ = other_leader_ == 2 ? 3 : 2;
  add(MoveLeader{1, leader == replica.config().member ? 1 : other_leader_});
}

void Transcriber::follow_readers(const Replica& replica) {
  for (const RequestId id : std::exchange(touched_, {})) {
    const auto found = streams_.find(id);
    if (found == streams_.end() || !replica.calls().watches.watchers().streams().contains(id)) continue;
    Stream& stream = found->second;
    const bool is_stalled = replica.calls().watches.undrained_bytes(id) >= grant_bytes(replica.config().limits);
    if (is_stalled && !std::exchange(stream.is_paused, true))
      insert(stream.read_at, ReadStream{stream.watcher, false}, id);
  }
}

void Transcriber::begin_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                             WallTime wall) {
  now_ = now_ + std::max(Duration::nanoseconds(wall.unix_nanoseconds - wall_.unix_nanoseconds), Duration());
  wall_ = wall;
  turn_begin_ = steps_.size();
  for (const Input& input : inputs) {
    const auto* drained = get_if<StreamDrained>(&input.event);
    if (drained == nullptr || !streams_.contains(drained->id)) continue;
    Stream& stream = streams_.at(drained->id);
    if (std::exchange(stream.is_paused, false)) insert(here(), ReadStream{stream.watcher, true}, drained->id);
    stream.read_at = here();
    touched_.insert(drained->id);
  }
  for (const Chunk& chunk : effects.chunks) touched_.insert(chunk.id);
  dialogue_.on_turn(replica, inputs, effects, {});
  for (const Line& line : dialogue_.lines()) {
    if (line.kind != Line::Kind::asked && line.kind != Line::Kind::opened) continue;
    on_stream_line(line);
    if (!line.call->is_stream()) unanswered_.emplace(line.call->id, *line.call);
  }
}

void Transcriber::on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                          WallTime wall) {
  // A scenario has neither the alarms nor the race that cause these errors.
  constexpr ErrorCode not_repeated[] = {ErrorCode::no_space, ErrorCode::corrupt, ErrorCode::auth_old_revision};
  begin_turn(replica, inputs, effects, wall);
  follow_leader(replica);
  if (std::ranges::any_of(inputs, [](const Input& input) { return holds_alternative<ImageInstalled>(input.event); }))
    on_snapshot(replica);
  for (const auto& [command, call] : dialogue_.applied()) {
    if (call != nullptr) unanswered_.erase(call->id);
    if (command->entry.index <= applied_ || std::ranges::count(not_repeated, command->error) > 0) continue;
    if (DraftStep* step = add_entry(replica, command->entry, call))
      step->makes_revision = command->revision.value() > revision_;
    revision_ = command->revision.value();
  }
  applied_ = std::max(applied_, replica.status().applied_index);
  const auto version = [](const auth::Accounts& one) { return std::pair(one.revision(), one.is_enabled()); };
  if (version(replica.accounts()) > version(accounts_)) accounts_.adopt(replica.accounts());
  for (const Line& line : dialogue_.lines()) {
    if (line.kind != Line::Kind::answered && line.kind != Line::Kind::left && line.kind != Line::Kind::ended) continue;
    if (const auto stream = streams_.extract(line.call->id)) add(CloseStream{stream.mapped().watcher}, line.call);
    if (unanswered_.erase(line.call->id) > 0) on_answer(replica, line);
  }
  follow_readers(replica);
}

void Transcriber::on_fatal_turn(const Replica& replica, std::span<const Input> inputs, WallTime wall) {
  begin_turn(replica, inputs, {}, wall);
  const auto take = [&](const raft::Entry& entry) {
    if (entry.index <= applied_) return;
    applied_ = entry.index;
    add_entry(replica, entry, nullptr);
  };
  while (applied_ >= replica.raft().compacted_index() && applied_ < replica.raft().last_index())
    take(replica.raft().entry(applied_.next()));
  for (const Input& input : inputs) {
    const auto* envelope = get_if<Envelope>(&input.event);
    if (const auto* append = envelope != nullptr ? get_if<raft::AppendRequest>(&envelope->message) : nullptr)
      std::ranges::for_each(append->entries, take);
    if (holds_alternative<ImageInstalled>(input.event)) on_snapshot(replica);
    const auto* closed = get_if<StreamClosed>(&input.event);
    if (closed != nullptr && streams_.contains(closed->id)) add(CloseStream{streams_.at(closed->id).watcher});
  }
}

Caller Transcriber::caller_of(const Call& call) {
  if (call.caller.kind == auth::Caller::Kind::member) return {};
  if (call.caller.kind != auth::Caller::Kind::token) return {call.user};
  // A token is numbered by the entry that issued it. That entry may be older than the anchor.
  Caller caller{call.user, call.caller.proven_at};
  if (!call.user.empty() && LogIndex(caller.token) <= applied_ && tokens_.insert(caller.token).second)
    insert(anchor_, CallAuth{.method = kv::Method::authenticate, .name = call.user, .caller = {.token = caller.token}});
  return caller;
}

void Transcriber::on_stream_line(const Line& line) {
  const Call& call = *line.call;
  if (std::int64_t lease = 0; call.method == kv::Method::lease_keep_alive && line.kind == Line::Kind::asked &&
                              kv::read_fields(line.message.view(), kv::field(proto::LeaseKeepAliveRequest::ID, lease)))
    add(Renew{1, 1, lease, false, caller_of(call)}, &call);
  if (call.method != kv::Method::watch) return;
  if (line.kind == Line::Kind::opened) {
    add(OpenStream{.watcher = ++watchers_, .member = 1, .caller = caller_of(call)}, &call);
    streams_[call.id] = {watchers_, here()};
    return;
  }
  const std::uint64_t watcher = streams_.at(call.id).watcher;
  if (line.watch == nullptr) {
    const std::optional<watch::Request> request = watch::decode(line.message.view());
    if (request && holds_alternative<watch::ProgressRequest>(*request)) add(AskProgress{watcher}, &call);
  } else if (line.watch->is_cancel_asked) {
    add(CancelWatch{watcher, stable_id(*line.watch)}, &call);
  } else {
    const watch::CreateRequest& asked = line.watch->request;
    add(AddWatch{.watcher = watcher,
                 .keys = {asked.key, asked.range_end},
                 .start = line.watch->is_older ? line.watch->first_revision : asked.start_revision,
                 .id = stable_id(*line.watch),
                 .wants_previous = asked.prev_kv,
                 .without_puts = asked.no_put,
                 .without_deletes = asked.no_delete,
                 .wants_fragments = asked.fragment,
                 .wants_progress = asked.progress_notify},
        &call);
  }
}

void Transcriber::on_answer(const Replica& replica, const Line& line) {
  const Call& call = *line.call;
  // A write that failed without an entry must not succeed in the scenario. A login is taken from its entry.
  const bool has_failed = line.error || line.kind == Line::Kind::left;
  if ((has_failed || call.method == kv::Method::authenticate) && call.id != failing_call_) return;
  // A read belongs at the revision of its response.
  BytesView header;
  std::int64_t read = 0;
  const std::int64_t newest = revision_;
  if (kv::read_fields(line.message.view(), kv::field(proto::RangeResponse::header, header)) &&
      kv::read_fields(header, kv::field(proto::ResponseHeader::revision, read)) && read >= anchor_.revision)
    revision_ = std::min(read, newest);
  add_request(replica, call.method, call.request.view(), caller_of(call), &call);
  revision_ = newest;
}

DraftStep* Transcriber::add_entry(const Replica& replica, const raft::Entry& entry, const Call* call) {
  if (entry.type != raft::EntryType::normal) return nullptr;
  if (const std::optional<LoggedRequest> logged = logged_request(entry.data.view())) {
    Caller caller{logged->principal.user, call != nullptr ? caller_of(*call).token : 0};
    if (logged->method == kv::Method::authenticate) caller = {.token = *tokens_.insert(entry.index.value()).first};
    return add_request(replica, logged->method, logged->message, caller, call);
  }
  const std::optional<kv::Command> own = kv::decode_command(entry.data.view());
  if (const auto* compaction = own ? get_if<kv::CompactionRequest>(&own->body) : nullptr)
    return &add(Ask{1, 2, usual_patience, Compact{compaction->revision}});
  const auto* expiry = own ? get_if<kv::LeaseRevokeRequest>(&own->body) : nullptr;
  if (expiry == nullptr) return nullptr;
  DraftStep& step = add(Ask{1, 2, usual_patience, Revoke{expiry->id}});
  step.is_expiry = true;
  return &step;
}

DraftStep* Transcriber::add_request(const Replica& replica, kv::Method method, BytesView message, const Caller& caller,
                                    const Call* call) {
  const std::uint64_t member = call != nullptr ? 1 : 2;
  if (kv::AuthRequest asked{method}; kv::is_auth(method) && kv::read(message, asked)) {
    return &add(CallAuth{.method = method,
                         .name = std::string(asked.user),
                         .role = std::string(asked.role),
                         .keys = {std::string(asked.range.key), std::string(asked.range.end)},
                         .access = static_cast<int>(asked.access.value_or(auth::Access::read)),
                         .has_no_password = asked.has_no_password,
                         .member = member,
                         .caller = caller},
                call);
  }
  std::optional<Request> request = any_request(method, message);
  if (!request) return nullptr;
  DraftStep& step = add(Ask{1, member, usual_patience, *std::move(request), caller}, call);
  if (!replica.store().check_readable(Revision(revision_)).ok()) return &step;
  for (const Comparison* one : ActionFields(step.action.kind).comparisons) {
    if (one->keys.end.empty()) step.outcomes.push_back({*one, order_at(replica.store(), Revision(revision_), *one)});
  }
  return &step;
}

Draft Transcriber::finish(const Replica& replica) {
  for (const auto& [id, call] : unanswered_)
    add_request(replica, call.method, call.request.view(), caller_of(call), &call);
  for (std::size_t i = turn_begin_; i < steps_.size() && failing_call_ == RequestId(); ++i)
    steps_[i].second.is_suspect = true;
  // The timer that failed may be due a little later in the scenario.
  wait(replica.config().request_timeout());
  sort_stably(steps_,
              [](const auto& one) { return std::tuple(one.second.revision, one.second.makes_revision, one.first); });
  Draft draft{.settings = recorded_settings(replica.config()), .members = replica.members().all().size() > 1 ? 3u : 1u};
  Instant at;
  for (auto& [order, step] : steps_) {
    step.action.at = at = std::max(at, step.action.at);
    draft.steps.push_back(std::move(step));
  }
  return draft;
}

}  // namespace metastore::sim
