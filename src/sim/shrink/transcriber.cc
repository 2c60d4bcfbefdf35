#include "sim/shrink/transcriber.h"

#include <algorithm>
#include <tuple>

#include "core/kv/command.h"
#include "core/kv/fields.h"
#include "core/proto/field_numbers.h"
#include "sim/run/scenario.h"
#include "sim/shrink/reductions.h"
#include "sim/shrink/resolver.h"
#include "sim/shrink/set_up.h"
#include "sim/transport/wire.h"

namespace metastore::sim {
namespace {

Plan recorded_plan(const Config& config) {
  Plan plan = story_plan();
  // A simulated disk is too small for real segments.
  plan.limits.wal_segment_bytes = std::exchange(plan.limits, config.limits).wal_segment_bytes;
  plan.heartbeat_interval = config.heartbeat_interval;
  plan.election_timeout = config.election_timeout;
  plan.checkpoint_interval = config.checkpoint_interval;
  plan.watch_progress_interval = config.watch_progress_interval;
  plan.token_ttl = config.token_ttl;
  plan.quota_bytes = config.quota_bytes;
  plan.retention_period = config.retention.period;
  plan.retention_revisions = config.retention.revisions;
  plan.tuning = {.compaction_pause = config.compaction_pause,
                 .checkpoint_records = config.checkpoint_records,
                 .checks_at_start = config.corruption_checks.at_start,
                 .check_interval = config.corruption_checks.interval,
                 .compaction_check_interval = config.corruption_checks.compaction_interval,
                 .is_unhealthy_in_defragment = config.is_unhealthy_in_defragment,
                 .prefers_revocations = config.prefers_revocations,
                 .has_fast_keep_alives = config.has_fast_keep_alives,
                 .heals_quota = config.heals_quota,
                 .avoids_sick_members = config.avoids_sick_members,
                 .quota_rules = config.prefix_quotas,
                 .has_eager_progress = config.has_eager_progress,
                 .skips_pre_vote = !config.pre_vote,
                 .skips_reconfig_check = !config.strict_reconfig_check,
                 .max_learners = config.max_learners};
  // One client must keep the pace of all recorded ones.
  plan.disk.work_min = plan.network.delay_min = plan.peers.network.delay_min = Duration::microseconds(10);
  plan.disk.work_max = plan.network.delay_max = plan.peers.network.delay_max = Duration::microseconds(10);
  plan.is_sequential = true;
  return plan;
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
  if (call != nullptr) steps_.back().second.span = take_span(call);
  return steps_.back().second;
}

DraftStep::Span Transcriber::take_span(const Call* call) {
  const auto arrival = own().arrivals.extract(call != nullptr ? call->id : RequestId());
  if (arrival) return {arrival.mapped().at, arrival.mapped().revision, now_};
  // Another member's write that comes right after a silence has probably waited through it.
  const std::optional<Delays::Delay>& silence = own().silence;
  if (call == nullptr && silence && now_ < silence->ended + (silence->ended - silence->began) / 4)
    return {silence->began, 0, now_};
  return {now_, revision_, now_};
}

CutLinks Transcriber::isolation(std::uint64_t member) const {
  CutLinks cut;
  for (std::uint64_t other = 1; other <= members(); ++other) {
    if (other != member) cut.links.insert(cut.links.end(), {{member, other}, {other, member}});
  }
  return cut;
}

void Transcriber::add_fault(const Replica& replica, const Delays::Delay& delay) {
  const auto add_at = [&](Instant at, ActionKind action) {
    DraftStep& step = add(std::move(action));
    step.span = {at, 0, at};
    step.is_for_overlap = true;
  };
  if (delay.of == Delays::Delay::Of::disk) {
    // The stall hits the next write. A timer may cause that write a little sooner in the scenario.
    const Instant idle_at = std::max(delay.idle_since, delay.began - replica.config().heartbeat_interval);
    return add_at(idle_at + (delay.began - idle_at) / 2, StallDisk{member_, delay.ended - delay.began});
  }
  const bool is_killed = delay.of == Delays::Delay::Of::leader;
  own().silence = delay;
  // A leader that is cut off for long would not stay the leader.
  const bool is_short = delay.ended - delay.began < replica.config().election_timeout;
  add_at(delay.began, is_killed ? ActionKind(Kill{leader_}) : isolation(is_short ? leader_ : member_));
  if (!is_killed) steps_.back().second.other_cut = isolation(is_short ? member_ : leader_);
  add_at(delay.ended, is_killed ? ActionKind(Boot{leader_}) : Mend());
}

void Transcriber::insert(const Place& place, ActionKind action, RequestId call) {
  steps_.emplace_back(
      place.order,
      DraftStep{.action = {place.at, std::move(action)}, .revision = place.revision, .is_suspect = is_failing(call)});
}

void Transcriber::wait(Duration time) {
  now_ = now_ + time;
  add(Wait());
}

void Transcriber::enter(const Replica& replica, WallTime wall) {
  member_ = static_cast<std::uint64_t>(std::ranges::find(ids_, replica.config().member) - ids_.begin()) + 1;
  // A replaced member has several ids.
  member_ = std::min<std::uint64_t>(member_, ids_.size());
  const Duration passed = Duration::nanoseconds(wall.unix_nanoseconds - std::exchange(wall_, wall).unix_nanoseconds);
  if (own().incarnation == replica.config().incarnation) now_ = now_ + std::max(passed, Duration());
}

void Transcriber::on_anchor(Replica& replica, WallTime wall, bool was_stopped) {
  enter(replica, wall);
  const Incarnation incarnation = replica.config().incarnation;
  for (const auto& [id, stream] : std::exchange(own().streams, {})) add(CloseStream{stream.watcher});
  // The ids of calls repeat after a restart.
  for (auto& [order, step] : steps_) step.is_suspect = step.is_suspect && member_ != 1;
  own().unanswered.clear();
  own().arrivals.clear();
  if (own().incarnation != incarnation) own().delays = {};
  const bool has_gap = !own().incarnation || replica.status().applied_index > applied_;
  catch_up(replica);
  // The bug may also be in a restart before the first anchor.
  if (incarnation != std::exchange(own().incarnation, incarnation).value_or(Incarnation(1))) {
    insert(has_gap ? here() : own().last_turn, was_stopped ? ActionKind(Stop{member_}) : Kill{member_});
    add(Boot{member_});
  }
  if (has_gap) own().last_progress = {now_, replica.store().current_revision().value(), here().order};
  follow_leader(replica);
  own().anchor = own().last_turn = here();
  own().dialogue.on_anchor(replica, {});
  for (const Line& line : own().dialogue.lines()) on_stream_line(line);
  for (const auto& [id, stream] : own().streams) touched_.insert(id);
  follow_readers(replica);
}

void Transcriber::catch_up(const Replica& replica) {
  // A member applies the end of its log again after a restart.
  if (replica.status().applied_index <= applied_) return;
  applied_ = replica.status().applied_index;
  replica.lessor().all([&](LeaseId id, std::int64_t ttl_seconds, std::int64_t) {
    add(Ask{1, writer(), usual_patience, Grant{id.value(), ttl_seconds}});
  });
  for (DraftStep& write : writes_after(replica, revision_)) {
    revision_ = write.revision;
    *ActionFields(write.action.kind).member = writer();
    add(std::move(write.action.kind)).makes_revision = true;
  }
  revision_ = replica.store().current_revision().value();
  if (const std::int64_t compacted = replica.store().compact_revision().value(); compacted > 0)
    add(Ask{1, writer(), usual_patience, Compact{compacted}});
  for (CallAuth& call : calls_between(accounts_, replica.accounts())) {
    call.member = writer();
    add(std::move(call));
  }
  accounts_.adopt(replica.accounts());
  for (const kv::Alarm& alarm : replica.applier().alarms().raised()) add_alarm(alarm, true);
}

void Transcriber::on_snapshot(const Replica& replica) {
  const Config& config = replica.config();
  if (leader_ == member_) leader_ = member_ % members() + 1;
  insert(own().last_progress, MoveLeader{member_, leader_});
  insert(own().last_progress, isolation(member_));
  // With low limits, the first flood fills the leader's window, and the second pushes the writes out of its log.
  insert(own().last_progress, Flood{leader_, 10});
  is_cut_ = true;
  catch_up(replica);
  is_cut_ = false;
  add(Flood{leader_, 10});
  wait(config.checkpoint_interval * 3);
  add(Mend());
  wait(config.request_timeout());
}

void Transcriber::follow_leader(const Replica& replica) {
  const MemberId leader = replica.raft().leader();
  if (leader == MemberId() || replica.raft().term() <= term_) return;
  term_ = replica.raft().term();
  // Unrecorded leaders take turns.
  const auto number = static_cast<std::uint64_t>(std::ranges::find(ids_, leader) - ids_.begin()) + 1;
  leader_ = std::min(number + (number > ids_.size() && number == leader_), members());
  // The read waits for the end of an election.
  add(Ask{1, leader_, usual_patience, Get{.keys = all_keys(), .is_count_only = true}});
  add(MoveLeader{leader_, leader_});
}

void Transcriber::follow_readers(const Replica& replica) {
  for (const RequestId id : std::exchange(touched_, {})) {
    const auto found = own().streams.find(id);
    if (found == own().streams.end() || !replica.calls().watches.watchers().streams().contains(id)) continue;
    Stream& stream = found->second;
    const bool is_stalled = replica.calls().watches.undrained_bytes(id) >= grant_bytes(replica.config().limits);
    if (is_stalled && !std::exchange(stream.is_paused, true))
      insert(stream.read_at, ReadStream{stream.watcher, false}, id);
  }
}

void Transcriber::begin_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                             WallTime wall) {
  enter(replica, wall);
  turn_begin_ = steps_.size();
  for (const Input& input : inputs) {
    const auto* drained = get_if<StreamDrained>(&input.event);
    if (drained == nullptr || !own().streams.contains(drained->id)) continue;
    Stream& stream = own().streams.at(drained->id);
    if (std::exchange(stream.is_paused, false)) insert(here(), ReadStream{stream.watcher, true}, drained->id);
    stream.read_at = here();
    touched_.insert(drained->id);
  }
  for (const Chunk& chunk : effects.chunks) touched_.insert(chunk.id);
  own().dialogue.on_turn(replica, inputs, effects, {});
  for (const Line& line : own().dialogue.lines()) {
    if (line.kind != Line::Kind::asked && line.kind != Line::Kind::opened) continue;
    on_stream_line(line);
    if (line.call->is_stream()) continue;
    own().unanswered.emplace(line.call->id, *line.call);
    own().arrivals.emplace(line.call->id, here());
  }
  for (const Delays::Delay& delay : own().delays.on_turn(replica, inputs, effects, now_)) add_fault(replica, delay);
}

void Transcriber::on_turn(const Replica& replica, std::span<const Input> inputs, const Effects& effects,
                          WallTime wall) {
  begin_turn(replica, inputs, effects, wall);
  follow_leader(replica);
  const bool has_snapshot =
      std::ranges::any_of(inputs, [](const Input& input) { return holds_alternative<ImageInstalled>(input.event); });
  if (has_snapshot) on_snapshot(replica);
  for (const auto& applied : own().dialogue.applied()) on_applied(replica, applied);
  if (const auto revision = replica.store().current_revision().value();
      (has_snapshot || !own().dialogue.applied().empty()) && revision >= own().last_progress.revision)
    own().last_progress = {now_, revision, here().order};
  applied_ = std::max(applied_, replica.status().applied_index);
  const auto version = [](const auth::Accounts& one) { return std::pair(one.revision(), one.is_enabled()); };
  if (version(replica.accounts()) > version(accounts_)) accounts_.adopt(replica.accounts());
  for (const Line& line : own().dialogue.lines()) {
    if (line.kind != Line::Kind::answered && line.kind != Line::Kind::left && line.kind != Line::Kind::ended) continue;
    if (const auto stream = own().streams.extract(line.call->id)) add(CloseStream{stream.mapped().watcher}, line.call);
    if (own().unanswered.erase(line.call->id) > 0) on_answer(replica, line);
  }
  follow_readers(replica);
  own().last_turn = here();
}

void Transcriber::on_applied(const Replica& replica, const explain::Dialogue::Applied& applied) {
  const auto& [command, call] = applied;
  if (call != nullptr) own().unanswered.erase(call->id);
  // The bug may be that the call got another one's entry.
  if (call != nullptr && is_failing(call->id)) {
    const std::optional<LoggedRequest> logged = logged_request(command->entry.data.view());
    if (logged && logged->message != call->request.view()) add_for_overlap(replica, *call);
  }
  // Another member has applied this one's write first.
  if (const auto known = unclaimed_.extract(call != nullptr ? command->entry.index : LogIndex())) {
    const std::uint64_t token = caller_of(*call).token;
    DraftStep& step = steps_[known.mapped()].second;
    const ActionFields fields(step.action.kind);
    *fields.member = member_;
    if (call->method != kv::Method::authenticate) fields.caller->token = token;
    step.is_suspect = is_failing(call->id);
    step.span = take_span(call);
  }
  // A scenario lacks the race that causes this error.
  if (command->entry.index <= applied_ || command->error == ErrorCode::auth_old_revision) return;
  if (DraftStep* step = add_entry(replica, command->entry, call)) {
    step->makes_revision = command->revision.value() > revision_;
    if (!step->span) step->span = take_span(call);
    if (call == nullptr) unclaimed_[command->entry.index] = steps_.size() - 1;
  }
  revision_ = command->revision.value();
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
    if (closed != nullptr && own().streams.contains(closed->id)) add(CloseStream{own().streams.at(closed->id).watcher});
  }
}

Caller Transcriber::caller_of(const Call& call) {
  if (call.caller.kind == auth::Caller::Kind::member) return {};
  if (call.caller.kind != auth::Caller::Kind::token) return {call.user};
  // A token is numbered by the entry that issued it. That entry may be older than the anchor.
  Caller caller{call.user, call.caller.proven_at};
  if (!call.user.empty() && LogIndex(caller.token) <= applied_ && tokens_.insert(caller.token).second)
    insert(own().anchor,
           CallAuth{.method = kv::Method::authenticate, .name = call.user, .caller = {.token = caller.token}});
  return caller;
}

void Transcriber::on_stream_line(const Line& line) {
  const Call& call = *line.call;
  if (std::int64_t lease = 0; call.method == kv::Method::lease_keep_alive && line.kind == Line::Kind::asked &&
                              kv::read_fields(line.message.view(), kv::field(proto::LeaseKeepAliveRequest::ID, lease)))
    add(Renew{1, member_, lease, false, caller_of(call)}, &call);
  if (call.method != kv::Method::watch) return;
  if (line.kind == Line::Kind::opened) {
    add(OpenStream{.watcher = ++watchers_, .member = member_, .caller = caller_of(call)}, &call);
    own().streams[call.id] = {watchers_, here()};
    return;
  }
  const std::uint64_t watcher = own().streams.at(call.id).watcher;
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
  // A login is taken from its entry.
  if (call.method == kv::Method::authenticate && !is_failing(call.id)) return;
  // A write that failed without an entry must not succeed in the scenario. In a race, a fault may fail it again.
  if ((line.error || line.kind == Line::Kind::left) && !is_failing(call.id)) {
    const bool is_by_fault = line.error && outcome(*line.error) != Outcome::refused;
    if (is_by_fault || line.error == ErrorCode::no_leader) add_for_overlap(replica, call);
    return;
  }
  // A read belongs at the revision of its response.
  BytesView header;
  std::int64_t read = 0;
  const std::int64_t newest = revision_;
  if (kv::read_fields(line.message.view(), kv::field(proto::RangeResponse::header, header)) &&
      kv::read_fields(header, kv::field(proto::ResponseHeader::revision, read)) && read >= own().anchor.revision)
    revision_ = std::min(read, newest);
  add_request(replica, call.method, call.request.view(), caller_of(call), &call);
  revision_ = newest;
}

DraftStep& Transcriber::add_alarm(const kv::Alarm& alarm, bool raises) {
  const std::uint64_t number = alarm_ids_.try_emplace(alarm.member, alarm_ids_.size() + 1).first->second;
  return add(Ask{1, writer(), usual_patience, Alarm{number, raises, alarm.type == kv::AlarmType::corrupt}});
}

DraftStep* Transcriber::add_entry(const Replica& replica, const raft::Entry& entry, const Call* call) {
  if (entry.type != raft::EntryType::normal) return nullptr;
  const std::optional<kv::Command> command = kv::decode_command(entry.data.view());
  if (const auto* alarm = command ? get_if<kv::AlarmRequest>(&command->body) : nullptr)
    return alarm->action == kv::AlarmAction::get ? nullptr
                                                 : &add_alarm(alarm->alarm, alarm->action == kv::AlarmAction::activate);
  if (const std::optional<LoggedRequest> logged = logged_request(entry.data.view())) {
    Caller caller{logged->principal.user, call != nullptr ? caller_of(*call).token : 0};
    if (logged->method == kv::Method::authenticate) caller = {.token = *tokens_.insert(entry.index.value()).first};
    return add_request(replica, logged->method, logged->message, caller, call);
  }
  if (const auto* compaction = command ? get_if<kv::CompactionRequest>(&command->body) : nullptr)
    return &add(Ask{1, writer(), usual_patience, Compact{compaction->revision}});
  const auto* expiry = command ? get_if<kv::LeaseRevokeRequest>(&command->body) : nullptr;
  if (expiry == nullptr) return nullptr;
  DraftStep& step = add(Ask{1, writer(), usual_patience, Revoke{expiry->id}});
  step.is_expiry = true;
  return &step;
}

DraftStep* Transcriber::add_request(const Replica& replica, kv::Method method, BytesView message, const Caller& caller,
                                    const Call* call) {
  const std::uint64_t member = call != nullptr ? member_ : writer();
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
  if (kv::MoveLeaderRequest move; method == kv::Method::move_leader && kv::read(message, move)) {
    const auto number = static_cast<std::uint64_t>(std::ranges::find(ids_, move.target) - ids_.begin()) + 1;
    // Otherwise follow_leader() has the transfer, once it is over.
    DraftStep& step = add(MoveLeader{member, std::min(number, members())}, call);
    step.is_for_overlap = true;
    return &step;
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

void Transcriber::add_unfinished(const Replica& replica) {
  for (const Delays::Delay& delay : own().delays.unfinished(replica, now_)) add_fault(replica, delay);
  if (member_ == 1) return;
  for (const auto& [id, call] : own().unanswered) add_for_overlap(replica, call);
}

void Transcriber::add_for_overlap(const Replica& replica, const Call& call) {
  const Caller caller{call.caller.kind == auth::Caller::Kind::member ? Caller().user : call.user};
  DraftStep* const step = add_request(replica, call.method, call.request.view(), caller, &call);
  if (step != nullptr) step->is_for_overlap = true;
}

Draft Transcriber::finish(const Replica& replica) {
  for (const auto& [id, call] : own().unanswered)
    add_request(replica, call.method, call.request.view(), caller_of(call), &call);
  for (std::size_t i = turn_begin_; i < steps_.size() && failing_call_ == RequestId(); ++i)
    steps_[i].second.is_suspect = true;
  for (member_ = ids_.size(); member_ >= 1; --member_) add_unfinished(replica);
  member_ = 1;
  // The timer that failed may be due a little later in the scenario.
  wait(replica.config().request_timeout());
  std::ranges::stable_sort(steps_, {}, [](const auto& one) {
    return std::tuple(one.second.revision, one.second.makes_revision, one.first);
  });
  Plan plan = recorded_plan(replica.config());
  plan.members = members();
  Draft draft = Draft::of(plan, {});
  draft.disk_time = std::max(own().delays.disk_time(), plan.disk.work_max);
  draft.link_time = std::max(own().delays.link_time(), plan.peers.network.delay_max);
  for (std::uint64_t member = 1; member <= members(); ++member) draft.steps.push_back({{Instant(), Boot{member}}, 1});
  Instant at;
  for (auto& [order, step] : steps_) {
    step.action.at = at = std::max(at, step.action.at);
    draft.steps.push_back(std::move(step));
  }
  if (replica.members().all().size() == 1) keep_members(draft, 1);
  return draft;
}

}  // namespace metastore::sim
