#include "sim/oracles/suite/member_oracles.h"

#include <algorithm>
#include <optional>

#include "core/kv/request.h"
#include "core/mvcc/store.h"
#include "core/replica/stored/root_set_up.h"
#include "sim/oracles/kv/direct_survey.h"
#include "sim/oracles/kv/plain_hash.h"
#include "sim/transport/wire.h"
#include "sim/world/engine_sim.h"
#include "storage/upkeep.h"
#include "storage/wal_segment.h"

namespace metastore::sim {
namespace {

/// The minimum number of turns between two checks of a replica's invariants.
constexpr std::uint64_t turns_between_invariants = 1'024;
/// Reading the queues to peers walks over all waiting messages, so it happens only every n-th turn.
constexpr std::uint64_t turns_between_queues = 16;

/// A Defragment has no timeout. It responds once the engine has erased the freed records, in the worst case all of
/// them, and has copied the rest. The engine works in slices, and a checkpoint may go before each.
Duration time_to_defragment(const Subject& subject) {
  struct Sum final : port::RowVisitor {
    port::StorageStatus row(BytesView key, BytesView value) override {
      bytes += key.size() + value.size();
      return Done{};
    }
    std::uint64_t bytes = 0;
  } sum;
  storage::Checkpointer* const checkpointer = subject.member->checkpointer();
  if (checkpointer == nullptr || !checkpointer->jobs().engine->read(Table::records, sum)) return {};
  const Limits& limits = subject.limits;
  const Duration rest = Duration::microseconds(static_cast<std::int64_t>(limits.upkeep_rest_us));
  const std::uint64_t slices = sum.bytes / storage::erased_bytes_a_slice(limits) + defragment_slices_max;
  return (subject.plan.disk.work_max * 2 + rest) * static_cast<std::int64_t>(slices);
}

/// A physical compaction responds once it has freed the history, in steps with the configured pause between them.
Duration time_to_free(const Subject& subject, const ClientRequest& request) {
  kv::CompactionRequest compaction;
  if (request.method != kv::Method::compact || !kv::read(request.message.view(), compaction) || !compaction.physical)
    return {};
  std::uint64_t records = 0;
  subject.replica().store().unfreed_history({}, [&](mvcc::Record) {
    ++records;
    return true;
  });
  const Config& config = subject.replica().config();
  return config.compaction_pause * static_cast<std::int64_t>(records / config.limits.compact_records_a_step);
}

}  // namespace

void MemberOracles::on_booted(const MemberSettings& settings, std::uint64_t boots) {
  life_ = boots * subject_.plan.machines() + subject_.machine;
  backlog_counts_ += backlog_.counts();
  backlog_ = BacklogOracle(widest(settings.limits, subject_.plan.tuning));
  changes_checked_ += changes_.checked();
  changes_ =
      ChangeOracle(subject_.id, Duration::milliseconds(static_cast<std::int64_t>(settings.limits.peer_settled_ms)));
  streams_expired_ += streams_.expired();
  streams_ = StreamOracle();
  false_alarms_ = FalseAlarmOracle(subject_.plan.ends_with_sickness, subject_.plan.undialable > 0);
  hashes_asked_.clear();
  backups_.clear();
  refusals_.emplace(subject_.replica(), subject_.plan.origin != nullptr);
  leaderless_.on_boot(settings.election_timeout, settings.heartbeat_interval);
  if (subject_.plan.origin == nullptr) {
    leadership_.emplace(LeadershipOracle::Terms{subject_.id, settings.heartbeat_interval, settings.election_timeout,
                                                subject_.plan.disk.work_min});
    excuses_.emplace(subject_, pressure_, oracles_.causes());
    committed_at_boot_ = oracles_.raft().commits.committed();
  }
  pressure_.on_booted();
  promptness_.on_booted();
  leases_.on_booted();
  check_twin(twin_.on_boot(subject_.replica(), {wall_now(), subject_.loop->now()}));
  answers_.on_booted();
  memory_.on_booted();
  quotas_.on_booted();
  limits_.on_booted();
  waiters_.on_booted();
  handover_.on_booted();
  late_renewals_.on_booted();
  defragments_.on_booted();
  differences_.on_booted();
  cost_.on_booted();
  if (!subject_.plan.is_sequential) subject_.replica().check_invariants();
  raft_.on_booted();
  oracles_.service().on_started(subject_.world.now(), subject_.id);
}

void MemberOracles::on_input(const Input& input, BytesView encoded) {
  check_twin(twin_.on_input(input, encoded));
  if (subject_.plan.is_sequential) return;
  if (subject_.plan.has_users()) oracles_.access().on_input(subject_.machine, input, subject_.replica());
  pressure_.on_input(input);
  refusals_->on_input(input);
  raft_.on_input(input);
  leases_.on_input(input);
  service_.on_input(input);
  answers_.on_input(input);
  memory_.on_input(input);
  quotas_.on_input(input, oracles_.raft().commits.committed());
  limits_.on_input(input);
  waiters_.on_input(input);
  handover_.on_input(input);
  late_renewals_.on_input(input);
  defragments_.on_input(input);
  differences_.on_input(input);
  cost_.on_input(input);
  promptness_.on_input(input);
  false_alarms_.on_input(input);
  if (leadership_) leadership_->on_input(input, allegiance());
  if (excuses_) excuses_->on_input(input);
  if (const auto* request = get_if<ClientRequest>(&input.event)) {
    Instant deadline = request->deadline;
    if (deadline == Instant::never()) {
      const bool defragments = request->method == kv::Method::defragment;
      deadline = input.now + (defragments ? time_to_defragment(subject_) : time_to_free(subject_, *request));
    }
    oracles_.take(oracles_.replies_of(subject_.id).on_request(input.now, request->id, deadline));
    recipe_steps_.on_request(*request, subject_.world.now());
    hear_of_change(*request, input.now);
    if (request->method == kv::Method::hash) hashes_asked_.emplace(request->id, HashState{});
    // Only some, because each takes a walk over the store.
    if (request->method == kv::Method::hash_kv && request->id.value() % 8 == 0)
      hashes_asked_.emplace(request->id, HashKv{});
  }
  if (const auto* written = get_if<CheckpointWritten>(&input.event)) {
    backlog_.on_checkpoint(written->applied_index);
  }
  if (const auto* written = get_if<LogWritten>(&input.event)) {
    if (backlog_.on_log_written(written->id)) check_log_files();
  }
  if (const auto* connected = get_if<PeerConnected>(&input.event)) {
    changes_.on_connected(input.now, connected->peer);
  }
  const auto on_disconnected = [this](MemberId peer) {
    changes_.on_disconnected(peer);
    oracles_.connections().on_lost(subject_.world.now(), {subject_.id, peer});
  };
  if (const auto* refused = get_if<PeerUnreachable>(&input.event)) on_disconnected(refused->peer);
  if (const auto* lost = get_if<PeerLost>(&input.event)) on_disconnected(lost->peer);
  if (const auto* opened = get_if<StreamOpened>(&input.event)) {
    const bool has_leader = subject_.replica().status().leader != MemberId();
    leaderless_.on_opened(input.now, opened->id, opened->require_leader, has_leader, opened->deadline);
    streams_.on_opened(opened->id, opened->deadline);
  }
  if (const auto* closed = get_if<StreamClosed>(&input.event)) {
    leaderless_.on_closed(closed->id);
    streams_.on_closed(closed->id);
    oracles_.replies_of(subject_.id).on_closed(closed->id);
  }
}

void MemberOracles::on_turn(const ReplicaStatus& status, const Effects& effects) {
  if (subject_.plan.is_sequential) return check_as_replay(effects);
  const Instant now = subject_.world.now();
  const Replica& replica = subject_.replica();
  pressure_.on_turn(effects);
  check_ends(effects);
  check_replies(effects);
  // etcd's files lack a part of the state. A converted member takes that from its leader.
  if (!replica.members().is_provisional() && !subject_.is_corrupt)
    oracles_.on_applied(now, life_, status.applied_index, replica.hash());
  check_refusals(status, effects);
  if (subject_.plan.has_users()) oracles_.access().on_effects(subject_.machine, subject_.loop->now(), effects, replica);
  if (!oracles_.access().complaint().empty())
    oracles_.fail({Oracle::exact_permissions, now, oracles_.access().complaint()});
  answers_.on_turn(effects);
  memory_.on_turn(effects);
  quotas_.on_turn(effects);
  limits_.on_turn(status, effects);
  waiters_.on_turn(effects);
  handover_.on_turn(status, effects);
  late_renewals_.on_turn(status, effects);
  defragments_.on_turn(status, effects);
  differences_.on_turn(status, effects);
  recipe_steps_.on_turn(effects, now);
  promptness_.on_turn(status, effects);
  check_causes(status, effects);
  if (effects.serve) check_readiness(status);
  half_applied_ += replica.applier().is_half_applied();
  check_install(effects);
  log_reads_ += effects.log_reads.size();
  raft_.on_turn(status, effects);
  check_backlog(status, effects);
  check_hashes(status, effects);
  check_changes(effects);
  check_streams(status, effects);
  leases_.on_turn(status, effects);
  service_.on_turn(status, effects);
  raft_.on_turn_over(status, effects);
  const Instant disturbed_at = std::max(oracles_.service().disturbed_at(), subject_.network->changed_at());
  cost_.on_turn(status, effects, oracles_.promptness().is_calm(now, disturbed_at));
  announce_raises(effects);
  announce_compactions();
  for (const BackupStep& step : effects.backup_steps) {
    if (step.kind == BackupStep::Kind::drop) {
      backups_.erase(step.id);
    } else if (backups_.insert(step.id).second) {
      oracles_.backed_up().emplace(status.applied_index, Fingerprint::of_backup(replica));
    }
  }
  check_as_replay(effects);
  if (++turns_ >= invariants_due_) {
    replica.check_invariants();
    // The check takes time in proportion to the number of revisions, so it runs less often when there are many.
    const auto revisions = static_cast<std::uint64_t>(status.revision.value());
    invariants_due_ = turns_ + std::max(turns_between_invariants, revisions);
  }
}

void MemberOracles::check_as_replay(const Effects& effects) {
  check_twin(twin_.on_effects(effects, subject_.replica(), wall_now()));
  if (const std::optional<Finding>& finding = twin_.finding())
    oracles_.fail({finding->oracle, subject_.world.now(),
                   "member " + std::to_string(subject_.machine) + ": " + finding->text, finding->rule});
}

void MemberOracles::on_resumed(Duration paused) {
  // The time of the pause does not count against the member.
  oracles_.replies_of(subject_.id).on_paused(paused);
  waiters_.on_resumed();
  oracles_.service().on_fault(subject_.world.now());
}

void MemberOracles::on_stopping(bool has_power) {
  service_.on_stopping(has_power);
  oracles_.promptness().on_stopping(subject_.id);
  recipe_steps_.on_down(subject_.world.now());
}

RunningMember MemberOracles::running_member() const {
  RunningMember member = service_.running_member();
  member.busy_at = promptness_.busy_at();
  member.engine_busy_at = subject_.workers.engine->busy_at();
  return member;
}

Allegiance MemberOracles::allegiance() const {
  const raft::Raft& raft = subject_.replica().raft();
  return {raft.term(), raft.leader(), raft.transferee() != MemberId(), raft.conf_state().voters,
          subject_.replica().differs()};
}

void MemberOracles::check_causes(const ReplicaStatus& status, const Effects& effects) {
  if (!leadership_) return;
  const Instant now = subject_.world.now();
  const auto report = [&](Oracle oracle, std::string_view wrong) {
    if (!wrong.empty())
      oracles_.defer(Violation{oracle, now, "member " + std::to_string(subject_.machine) + " " + std::string(wrong)});
  };
  report(Oracle::no_needless_election, leadership_->on_turn(effects, allegiance()));
  report(Oracle::no_self_made_fault, excuses_->on_turn(status, effects));
  report(Oracle::no_false_alarm, false_alarms_.on_turn(subject_.replica(), effects));
  if (leadership_->take_silence()) oracles_.service().on_silence(now, subject_.id);
}

void MemberOracles::check_readiness(const ReplicaStatus& status) {
  // Only root can disable authentication, and only after the set-up.
  const auth::Accounts& accounts = subject_.replica().accounts();
  if (subject_.plan.tuning.has_root_password && !accounts.is_enabled() && accounts.revision() <= set_up_revision)
    oracles_.fail({Oracle::exact_permissions, subject_.world.now(), "a new cluster accepts clients without a login"});
  if (status.applied_index >= committed_at_boot_) return;
  oracles_.fail({Oracle::no_lost_write, subject_.world.now(),
                 "a member accepts clients before it has applied what was committed at its start"});
}

void MemberOracles::check_twin(std::string complaint) {
  if (!complaint.empty()) oracles_.fail({Oracle::replays_exactly, subject_.world.now(), std::move(complaint)});
}

void MemberOracles::check_replies(const Effects& effects) {
  const Instant now = subject_.loop->now();
  ReplyOracle& replies = oracles_.replies_of(subject_.id);
  for (const Reply& reply : effects.replies) oracles_.take(replies.on_reply(now, reply.id));
  for (const StreamEnd& end : effects.stream_ends) oracles_.take(replies.on_stream_end(now, end.id));
  oracles_.take(replies.on_turn(now));
}

void MemberOracles::check_refusals(const ReplicaStatus& status, const Effects& effects) {
  using enum History::Spell;
  const Instant now = subject_.world.now();
  const RefusalOracle::Causes causes = {pressure_.may_be_full(2), pressure_.may_lack_store()};
  if (std::string wrong = refusals_->on_turn(status, effects, causes); !wrong.empty())
    oracles_.fail({Oracle::no_needless_refusal, now, std::move(wrong)});
  overloaded_turns_ += refusals_->is_overloaded();
  subject_.history.set(learner, subject_.machine, status.is_learner, now);
  subject_.history.set(overloaded, subject_.machine, refusals_->is_overloaded(), now);
}

void MemberOracles::check_backlog(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = subject_.world.now();
  // A leader without a disk may keep more entries for peers that receive a snapshot, and for some time after that.
  const bool is_held = status.is_leader && subject_.plan.is_in_memory;
  const Replica& replica = subject_.replica();
  const raft::Raft& raft = replica.raft();
  oracles_.take(backlog_.on_turn(now, status.applied_index, raft.compacted_index(), raft.persisted_index(), is_held));
  oracles_.take(backlog_.on_proposals(now, replica.proposals_pending()));
  for (const raft::LogWrite& write : effects.log_writes) backlog_.on_log_write(write.id, write.release_to);
  if (turns_ % turns_between_queues != 0) return;
  for (const net::PeerQueue& queue : subject_.member->peer_link().queues()) {
    oracles_.take(backlog_.on_queue(now, queue.lane == net::Lane::bulk, queue.messages, queue.bytes));
  }
}

void MemberOracles::check_install(const Effects& effects) {
  for (const Envelope& envelope : effects.messages) {
    if (const auto* reply = get_if<raft::SnapshotReply>(&envelope.message); reply != nullptr && reply->parts > 0)
      is_staged_damaged_ = oracles_.causes().damaged_snapshots.contains({reply->term, reply->image});
  }
  if (is_staged_damaged_ && std::ranges::contains(effects.image_steps, ImageStep::Kind::install, &ImageStep::kind))
    oracles_.fail({Oracle::finds_damage, subject_.world.now(), "a member installs a damaged snapshot"});
}

void MemberOracles::check_log_files() {
  LogFiles log;
  for (const std::string& name : subject_.files->names_in("member/wal")) {
    const std::optional<storage::Segment> segment = storage::parse_segment_name(name);
    if (!segment) continue;
    ++log.count;
    if (log.count == 1) log.oldest = segment->sequence;
    if (log.count == 2) log.second_first = segment->first_index;
  }
  oracles_.take(backlog_.on_files(subject_.world.now(), log));
}

void MemberOracles::check_hashes(const ReplicaStatus& status, const Effects& effects) {
  if (hashes_asked_.empty()) return;
  for (const Reply& reply : effects.replies) {
    const auto* message = get_if<Bytes>(&reply.result);
    const auto asked = hashes_asked_.extract(reply.id);
    if (!asked || message == nullptr) continue;
    const std::optional<Response> response = decode_response(asked.mapped(), message->view());
    if (!response || subject_.replica().members().is_provisional()) continue;
    if (const auto* told = get_if<HashKvReply>(&response->reply)) {
      const mvcc::Store& store = subject_.replica().store();
      const bool is_current = Revision(told->compacted) == store.compact_revision();
      if (is_current && told->hash != plain_hash(store, Revision(told->revision)))
        oracles_.fail({Oracle::members_agree, subject_.world.now(),
                       "HashKV at revision " + std::to_string(told->revision) + " is not etcd's"});
      continue;
    }
    const std::uint32_t hash = get_as<HashStateReply>(response->reply).hash;
    oracles_.take(oracles_.replay().on_told(subject_.world.now(), status.applied_index, hash));
  }
}

void MemberOracles::hear_of_change(const ClientRequest& request, Instant now) {
  if (request.method != kv::Method::member_add && request.method != kv::Method::member_remove) return;
  if (subject_.plan.tuning.skips_reconfig_check) return;
  std::vector<MemberSeen> seen;
  for (const auto& [id, member] : subject_.replica().members().all())
    seen.push_back({id, member.is_learner, !member.name.empty(), member.data_id.is_known()});
  kv::MemberAddRequest addition;
  kv::MemberRemoveRequest removal;
  if (request.method == kv::Method::member_add && kv::read(request.message.view(), addition)) {
    changes_.on_addition(now, turns_, request.id, addition.is_learner, seen);
  }
  if (request.method == kv::Method::member_remove && kv::read(request.message.view(), removal)) {
    changes_.on_removal(now, turns_, request.id, removal.id, seen);
  }
}

void MemberOracles::check_changes(const Effects& effects) {
  for (const Reply& reply : effects.replies) {
    const auto* error = get_if<ErrorCode>(&reply.result);
    const ChangeAnswer answer = error == nullptr                          ? ChangeAnswer::done
                                : *error == ErrorCode::not_enough_started ? ChangeAnswer::not_enough_started
                                : *error == ErrorCode::unhealthy          ? ChangeAnswer::unhealthy
                                                                          : ChangeAnswer::otherwise;
    oracles_.take(changes_.on_answered(subject_.loop->now(), turns_, reply.id, answer));
  }
}

void MemberOracles::check_streams(const ReplicaStatus& status, const Effects& effects) {
  const Instant now = subject_.loop->now();
  leaderless_.on_turn(now, status.leader != MemberId());
  for (const StreamEnd& end : effects.stream_ends) {
    oracles_.take(leaderless_.on_ended(now, end.id, end.error == ErrorCode::no_leader));
  }
  oracles_.take(leaderless_.on_turn_over(now, effects.wake_at));
}

void MemberOracles::check_ends(const Effects& effects) {
  const Instant now = subject_.loop->now();
  // Unary calls can have replies in chunks, too. The reply oracle handles those.
  const ReplyOracle& replies = oracles_.replies_of(subject_.id);
  for (const Chunk& chunk : effects.chunks) {
    if (!replies.is_waiting(chunk.id)) oracles_.take(streams_.on_message(now, chunk.id));
  }
  for (const StreamEnd& end : effects.stream_ends) {
    if (replies.is_waiting(end.id)) continue;
    oracles_.take(streams_.on_ended(now, end.id, end.error == ErrorCode::deadline_exceeded));
  }
  oracles_.take(streams_.on_turn_over(now, effects.wake_at));
}

void MemberOracles::announce_compactions() {
  for (const kv::Command& command : subject_.own_commands) {
    const auto* compaction = get_if<kv::CompactionRequest>(&command.body);
    if (compaction == nullptr) continue;
    const std::int64_t at = compaction->revision;
    const mvcc::Store& store = subject_.replica().store();
    if (Revision(at) <= store.compact_revision()) continue;
    subject_.history.began_unasked_compaction(at, subject_.world.now());
    if (!survey_up_to(Revision(at), store, subject_.history, subject_.world.now())) return;
  }
}

void MemberOracles::announce_raises(const Effects& effects) {
  for (const LogLine& line : effects.log_lines) {
    if (!line.message.starts_with("raised the revision")) continue;
    const auto number = [&](std::size_t field) { return get_as<std::int64_t>(line.fields[field].value); };
    subject_.history.skipped_revisions(number(0), number(1), subject_.world.now());
  }
}

void MemberOracles::count(Counts& counts) const {
  twin_.count(counts);
  leases_.count(counts);
  answers_.count(counts);
  promptness_.count(counts);
  memory_.count(counts);
  quotas_.count(counts);
  limits_.count(counts);
  waiters_.count(counts);
  handover_.count(counts);
  late_renewals_.count(counts);
  defragments_.count(counts);
  differences_.count(counts);
  cost_.count(counts);
  counts.add("judged: refusals, turns that reached a limit", overloaded_turns_);
  counts.add("mark: turns that ended within an entry", half_applied_);
  counts.add("judged: leaderless, streams refused", leaderless_.refused());
  counts.add("judged: leaderless, streams that outlived an election", leaderless_.saved());
  counts.add("judged: leaderless, streams ended", leaderless_.ended());
  counts.add("judged: O10 streams ended at their deadlines", streams_expired_ + streams_.expired());
  BacklogCounts backlogs = backlog_counts_;
  backlogs += backlog_.counts();
  counts.add("judged: O10 logs in memory", backlogs.logs);
  counts.add("judged: O10 files of the log that had to go", backlogs.files);
  counts.add("judged: O10 proposals that wait", backlogs.proposals);
  if (subject_.plan.machines() == 1) return;
  if (subject_.plan.members > 1) counts.add("judged: O10 queues to peers", backlogs.queues);
  counts.add("mark: entries for a peer read from disk", log_reads_);
  counts.add("judged: O1 matches that rose", raft_.matches_checked());
  if (subject_.plan.newcomers > 0) counts.add("judged: membership, changes", changes_checked_ + changes_.checked());
}

}  // namespace metastore::sim
