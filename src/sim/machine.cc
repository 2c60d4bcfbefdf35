#include "sim/machine.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "core/base/assert.h"
#include "core/base/encoder.h"
#include "core/base/field_codec.h"
#include "core/kv/request.h"
#include "sim/timeline.h"

namespace metastore::sim {
namespace {

/// The minimum number of turns between two checks of a replica's invariants.
constexpr std::uint64_t turns_between_invariants = 1'024;

/// How often a leader notes the remaining time of leases, which notes give in whole seconds; zero: never.
Duration note_interval(const Limits& limits) {
  if (limits.lease_checkpoint_ms == 0) return Duration();
  return std::max(Duration::milliseconds(static_cast<std::int64_t>(limits.lease_checkpoint_ms)), Duration::seconds(1));
}

enum RecordKind : std::uint8_t { boot_record, input_record, effects_record };

void darken(const Machine::Surroundings& around, std::uint64_t number) {
  around.network.darken(number);
  around.judge.service().on_power_cut(around.world.now());
}

}  // namespace

Machine::Machine(const Surroundings& surroundings, ClientTransport& transport, std::uint64_t number)
    : around_(surroundings),
      transport_(transport),
      number_(number),
      name_("member " + std::to_string(number)),
      network_(surroundings.network.at(number)),
      message_faults_(surroundings.world, surroundings.plan.peers.messages,
                      Prng(surroundings.plan.seed, "courier " + std::to_string(number))),
      disk_(std::make_unique<Disk>(Prng(surroundings.plan.seed, "disk " + std::to_string(number)),
                                   surroundings.plan.crash_weights)),
      id_(member_id(number)),
      is_admitted_(number <= surroundings.plan.members),
      is_newcomer_(!is_admitted_),
      changes_(id_, Duration()),
      lease_clock_(surroundings.judge.lease_log(), Duration(), Duration()),
      disk_checker_(surroundings.plan.disk.report_max),
      backlog_(Limits()) {
  const Origin* const origin = around_.plan.origin;
  if (origin == nullptr) return;
  id_ = origin->members[number - 1];
  origin->write_disk(number, disk_->files, disk_->engines);
  for (std::size_t i = 0; i < origin->members.size(); ++i)
    message_faults_.redirect(origin->members[i], peer_url_of(i + 1));
}

Machine::~Machine() { clear(); }

void Machine::boot(std::string_view damaged_path, std::uint64_t configuration) {
  ASSERT(is_down() && files().powered());
  ASSERT(is_admitted_);
  ++boots_;
  around_.network.light(number_);
  around_.history.booted(number_, around_.world.now());
  if (around_.timeline != nullptr) around_.timeline->on_boot(number_, id_);
  const std::string boot_name = std::to_string(number_) + " boot " + std::to_string(boots_);
  around_.hash.add(boot_record, number_, boot_name);
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "boots");
  loop_ = std::make_unique<LoopSim>(around_.world, Prng(around_.plan.seed, "loop " + boot_name),
                                    around_.plan.clock_pace_ppm);
  loop_->jump(jumped_);
  Origin* const origin = number_ == 1 && boots_ == 1 ? around_.plan.origin : nullptr;
  if (origin != nullptr) loop_->start_at(origin->now);
  backlog_counts_ += backlog_.counts();
  const MemberSettings settings = settings_of(around_.plan, configuration);
  backlog_ = BacklogChecker(settings.limits);
  changes_judged_ += changes_.judged();
  changes_ = ChangeChecker(id_, Duration::milliseconds(static_cast<std::int64_t>(settings.limits.peer_settled_ms)));
  election_timeout_ = settings.election_timeout;
  leaderless_.on_boot(election_timeout_);
  streams_expired_ += streams_.expired();
  streams_ = StreamChecker();
  leases_inherited_ += lease_clock_.inherited();
  leases_inherited_in_part_ += lease_clock_.inherited_in_part();
  lease_clock_ = LeaseClock(around_.judge.lease_log(), election_timeout_, note_interval(settings.limits));
  keep_alives_.clear();
  auto worker =
      std::make_unique<WorkerSim>(around_.world, Prng(around_.plan.seed, "worker " + boot_name), around_.plan.disk);
  worker_ = worker.get();
  auto engine_worker = std::make_unique<WorkerSim>(around_.world, Prng(around_.plan.seed, "engine worker " + boot_name),
                                                   around_.plan.disk);
  engine_worker_ = engine_worker.get();
  std::optional<server::StoragePorts> storage;
  storage.emplace(server::StoragePorts{.files = disk_->files,
                                       .engines = disk_->engines,
                                       .log_worker = std::move(worker),
                                       .engine_worker = std::move(engine_worker)});
  login::CryptoPorts crypto{crypto_, around_.plan.signs_tokens ? &crypto_ : nullptr};
  crypto.workers.push_back(
      std::make_unique<WorkerSim>(around_.world, Prng(around_.plan.seed, "crypto " + boot_name), around_.plan.disk));
  around_.judge.access().on_boot(number_);
  auto booted = server::LocalMember::boot(options(settings),
                                          {.loop = *loop_,
                                           .storage = std::move(storage),
                                           .crypto = std::move(crypto),
                                           .network = *network_,
                                           .trace = *this,
                                           .supervisor = *this,
                                           .observer = this,
                                           .clients = around_.plan.is_over_http2 ? nullptr : &transport_,
                                           .peers = &message_faults_,
                                           .forked = origin != nullptr ? std::move(origin->replica) : nullptr});
  if (!booted) {
    if (!facts_.contains("starting a new member")) ++failed_first_boots_;
    worker_ = engine_worker_ = nullptr;
    const std::string& message = booted.error().message;
    around_.judge.take(disk_checker_.on_refused(around_.world.now(), message, damaged_path, has_working_disk()));
    if (around_.trace.is_wanted()) {
      around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "refuses to boot: " + message);
    }
    if (!files().powered()) darken(around_, number_);
    return clear();
  }
  member_ = std::move(booted).value();
  for (const Event& event : origin != nullptr ? origin->owed : std::vector<Event>()) member_->inbox().post(event);
  if (around_.plan.tuning.trace_bytes > 0) start_recorder(boot_name);
  twin_.on_boot();
  check_invariants();
  chart_log();
  transport_.open(member_->inbox(), *loop_);
  message_faults_.open(member_->peer_link());
  around_.judge.service().on_started(around_.world.now(), id_);
}

void Machine::start_recorder(const std::string& boot_name) {
  recorder_worker_ =
      std::make_unique<WorkerSim>(around_.world, Prng(around_.plan.seed, "trace " + boot_name), around_.plan.disk);
  recorder_ = std::make_unique<recorder::Recorder>(
      member_->replica(), around_.plan.tuning.trace_bytes,
      recorder::RecorderPorts{*loop_, trace_files_, trace_files_, *recorder_worker_, *engine_worker_, *this});
  ASSERT(recorder_->start().ok());
  member_->record_with(*recorder_);
}

void Machine::judge_twin(std::string complaint) {
  if (!complaint.empty()) around_.judge.fail({"twin", around_.world.now(), std::move(complaint)});
}

void Machine::admit(MemberId id) {
  ASSERT(!is_admitted_ && is_down());
  if (!former_.empty()) {
    const std::string name = "new disk " + std::to_string(number_) + " " + std::to_string(boots_);
    disk_ = std::make_unique<Disk>(Prng(around_.plan.seed, name), around_.plan.crash_weights);
    last_configurations_.clear();
  }
  id_ = id;
  is_admitted_ = is_newcomer_ = true;
}

std::string peer_url_of(std::uint64_t number) { return "http://127.0.0.1:" + std::to_string(peer_port(number)); }

std::vector<std::vector<MemberId>> Machine::configurations() const {
  if (is_down()) return last_configurations_;
  const raft::ConfState& by_log = member_->replica().raft().conf_state();
  std::vector<MemberId> by_table;
  for (const auto& [id, member] : members().all()) {
    if (!member.is_learner) by_table.push_back(id);
  }
  return {by_log.voters, std::move(by_table)};
}

bool Machine::knows_all_members() const {
  for (std::uint64_t number = 1; number <= around_.plan.members; ++number) {
    const Member* member = member_->replica().members().find(member_id(number));
    if (member == nullptr || member->data_id == 0) return false;
  }
  return true;
}

void Machine::swap_disk() {
  ASSERT(is_down());
  if (own_disk_ != nullptr) {
    disk_ = std::move(own_disk_);
  } else {
    own_disk_ = std::move(disk_);
    const std::string name = "empty disk " + std::to_string(number_) + " " + std::to_string(boots_);
    disk_ = std::make_unique<Disk>(Prng(around_.plan.seed, name), around_.plan.crash_weights);
  }
}

void Machine::drain() {
  ASSERT(!is_down() && !is_draining_);
  is_draining_ = true;
  member_->drain(drained_);
}

void Machine::kill() {
  ASSERT(!is_down());
  clear();
}

void Machine::power_off() {
  darken(around_, number_);
  clear();
  files().power_off();
}

void Machine::pause(Duration length) {
  ASSERT(!is_down() && !is_paused());
  paused_at_ = around_.world.now();
  loop_->pause();
  worker_->pause();
  engine_worker_->pause();
  message_faults_.pause();
  around_.network.freeze(number_);
  serves_ = false;
  around_.judge.service().on_fault(around_.world.now());
  resumption_ = around_.world.after(length, resuming_);
}

void Machine::resume() {
  if (!is_paused()) return;
  around_.world.cancel(resumption_);
  const Duration paused = around_.world.now() - *std::exchange(paused_at_, std::nullopt);
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "the process goes on");
  // The time of the pause does not count against the member.
  around_.judge.replies_of(id_).on_paused(paused);
  disk_checker_.on_paused(paused);
  loop_->resume();
  worker_->resume();
  engine_worker_->resume();
  message_faults_.resume();
  around_.network.thaw(number_);
  around_.judge.service().on_fault(around_.world.now());
}

void Machine::jump(Duration by) {
  jumped_ = jumped_ + by;
  if (loop_ != nullptr) loop_->jump(by);
}

bool Machine::settle() {
  if (is_down()) return false;
  if (files().has_broken() && !is_paused()) {
    around_.judge.take(disk_checker_.on_broken(around_.world.now(), files().has_retried()));
  }
  const bool is_over = !files().powered() || is_drained_ || has_failed_;
  if (!is_over) return false;
  if (!files().powered()) darken(around_, number_);
  if (is_drained_ && is_removed_) {
    is_admitted_ = false;
    former_.push_back(id_);
  }
  clear();
  return true;
}

void Machine::clear() {
  if (!is_down()) {
    last_configurations_ = configurations();
    ServiceChecker& service = around_.judge.service();
    service.on_stopped(id_);
    // The operating system closes its connections, unless the power failed. A member that has handed over is not
    // missed.
    if (serves_ && !around_.network.is_dark(number_)) {
      service.on_leader_leaving(around_.world.now(), id_);
    } else if (!has_resigned_ || status().is_leader) {
      service.on_fault(around_.world.now());
    }
  }
  disk_checker_.on_down();
  recipe_steps_.on_down(around_.world.now());
  if (worker_ != nullptr) stalls_ += worker_->stalls();
  worker_ = engine_worker_ = nullptr;
  around_.world.cancel(resumption_);
  const bool was_paused = std::exchange(paused_at_, std::nullopt).has_value();
  message_faults_.close();
  transport_.close();
  around_.judge.on_crash(id_);
  member_.reset();
  recorder_worker_.reset();
  recorder_.reset();
  loop_.reset();
  if (was_paused) around_.network.thaw(number_);
  is_removed_ = false;
  is_draining_ = false;
  has_image_step_ = has_offer_ = has_begun_installing_ = has_begun_to_lead_ = false;
  is_drained_ = false;
  has_failed_ = false;
  unwritten_.clear();
  is_installing_ = serves_ = has_resigned_ = false;
  led_term_ = Term();
  committed_ = LogIndex();
  hashes_asked_.clear();
}

void Machine::dismiss() {
  is_removed_ = true;
  if (!is_draining_) drain();
}

void Machine::member_failed(const port::StorageError& error) {
  has_failed_ = true;
  around_.judge.take(disk_checker_.on_failure(around_.world.now(), error.message, has_working_disk()));
}

void Machine::on_input(const Input& input) {
  encoded_.clear();
  Encoder encoder(encoded_);
  write_value(encoder, input);
  around_.hash.add(input_record, number_, encoded_);
  judge_twin(twin_.on_input(input, encoded_));
  if (around_.plan.has_users()) around_.judge.access().on_input(number_, input, member_->replica());
  if (const auto* request = std::get_if<ClientRequest>(&input.event)) {
    around_.judge.take(around_.judge.replies_of(id_).on_request(input.now, request->id, request->deadline));
    recipe_steps_.on_request(*request, around_.world.now());
    hear_of_change(*request, input.now);
    if (request->method == kv::Method::hash) hashes_asked_.insert(request->id);
    kv::MoveLeaderRequest move;
    if (request->method == kv::Method::move_leader && kv::read(request->message.view(), move)) {
      around_.judge.elections().on_move_asked(input.now, id_, request->id, move.target);
    }
  }
  if (const auto* written = std::get_if<CheckpointWritten>(&input.event)) {
    backlog_.on_checkpoint(written->applied_index);
  }
  if (std::holds_alternative<ImageInstalled>(input.event)) {
    is_installing_ = false;
    around_.judge.service().on_delay(around_.world.now());
  }
  if (const auto* written = std::get_if<LogWritten>(&input.event)) {
    hear_of_disk(written->id);
    if (is_on_own_disk()) around_.judge.durable_logs().on_written(id_, written->id);
    if (backlog_.on_log_written(written->id)) judge_log_files();
  }
  if (const auto* message = std::get_if<Envelope>(&input.event)) {
    has_offer_ = has_offer_ || std::holds_alternative<raft::SnapshotOffer>(message->message);
  }
  if (const auto* connected = std::get_if<PeerConnected>(&input.event)) {
    changes_.on_connected(input.now, connected->peer);
    around_.judge.service().on_connection(around_.world.now(), connected->peer);
  }
  const auto disconnected = [this](MemberId peer) {
    changes_.on_disconnected(peer);
    around_.judge.service().on_connection(around_.world.now(), peer);
  };
  if (const auto* refused = std::get_if<PeerUnreachable>(&input.event)) disconnected(refused->peer);
  if (const auto* lost = std::get_if<PeerLost>(&input.event)) disconnected(lost->peer);
  if (const auto* opened = std::get_if<StreamOpened>(&input.event)) {
    const bool has_leader = member_->replica().status().leader != MemberId();
    leaderless_.on_opened(opened->id, opened->require_leader, has_leader);
    streams_.on_opened(opened->id, opened->deadline);
    if (opened->method == kv::Method::lease_keep_alive) keep_alives_.insert(opened->id);
  }
  if (const auto* closed = std::get_if<StreamClosed>(&input.event)) {
    leaderless_.on_closed(closed->id);
    streams_.on_closed(closed->id);
    keep_alives_.erase(closed->id);
    around_.judge.replies_of(id_).on_closed(closed->id);
  }
  if (around_.timeline != nullptr) around_.timeline->on_input(number_, input);
  if (around_.trace.is_wanted()) {
    around_.trace.add(around_.world.now(), name_, describe(input));
  }
}

void Machine::on_effects(const Effects& effects) {
  encoded_.clear();
  Encoder encoder(encoded_);
  write_value(encoder, effects);
  around_.hash.add(effects_record, number_, encoded_);
  const Instant now = loop_->now();
  Judge& judge = around_.judge;
  judge_ends(effects);
  ReplyChecker& replies = judge.replies_of(id_);
  for (const Reply& reply : effects.replies) judge.take(replies.on_reply(now, reply.id));
  for (const StreamEnd& end : effects.stream_ends) judge.take(replies.on_stream_end(now, end.id));
  judge.take(replies.on_turn(now));
  has_image_step_ = has_image_step_ || !effects.image_steps.empty();
  for (const raft::LogWrite& write : effects.log_writes) {
    // A mark of the member's own compaction releases log segments. The mark of a snapshot does not.
    const bool is_snapshot = write.mark && write.release_to == LogIndex();
    has_begun_installing_ = has_begun_installing_ || is_snapshot;
    is_installing_ = is_installing_ || is_snapshot;
  }
  const Replica& replica = member_->replica();
  const ReplicaStatus status = replica.status();
  judge.on_applied(around_.world.now(), boots_ * around_.plan.machines() + number_, status.applied_index,
                   replica.hash());
  around_.history.learns(number_, status.is_learner, around_.world.now());
  if (around_.plan.has_users()) judge.access().on_effects(number_, now, effects, replica);
  if (!judge.access().complaint().empty()) judge.fail({"O7", around_.world.now(), judge.access().complaint()});
  for (const Reply& reply : effects.replies) recipe_steps_.on_reply(reply, around_.world.now());
  judge_raft(status, effects);
  judge_commits(status);
  judge_backlog(status, effects);
  judge_hashes(status, effects);
  judge_moves(status, effects);
  judge_changes(effects);
  judge_streams(status, effects);
  judge_leases(status, effects);
  judge_service(status, effects);
  chart(status, effects);
  judge_log(status, effects);
  announce_compactions(effects);
  for (const TraceLine& line : effects.trace) {
    if (line.message == "sending database snapshot to client") judge.backed_up().emplace(status.applied_index, replica);
  }
  judge_twin(twin_.on_effects(effects, replica));
  if (++turns_ >= invariants_due_) {
    check_invariants();
    // The check takes time in proportion to the number of revisions, so it runs less often when there are many.
    const auto revisions = static_cast<std::uint64_t>(status.revision.value());
    invariants_due_ = turns_ + std::max(turns_between_invariants, revisions);
  }
  if (around_.timeline != nullptr) around_.timeline->on_effects(number_, effects);
  if (around_.trace.is_wanted()) {
    around_.trace.add(around_.world.now(), name_, describe(effects));
  }
}

void Machine::trace(const std::vector<TraceLine>& lines) {
  for (const TraceLine& line : lines) {
    ++facts_[std::string(line.message)];
    if (around_.trace.is_wanted()) around_.trace.add(around_.world.now(), name_, line_text(line));
  }
}

server::MemberOptions Machine::options(const MemberSettings& settings) const {
  const std::string name = "m" + std::to_string(number_);
  server::MemberOptions options;
  options.config.name = name;
  options.config.client_urls = {"http://127.0.0.1:" + std::to_string(transport_.port())};
  options.config.heartbeat_interval = settings.heartbeat_interval;
  options.config.election_timeout = settings.election_timeout;
  options.config.checkpoint_interval = settings.checkpoint_interval;
  options.config.watch_progress_interval = around_.plan.watch_progress_interval;
  options.config.limits = settings.limits;
  options.config.quota_bytes = around_.plan.quota_bytes;
  options.config.retention = {.period = around_.plan.retention_period, .revisions = around_.plan.retention_revisions};
  const Tuning& tuning = around_.plan.tuning;
  options.config.advances_first_election = tuning.advances_first_election;
  options.config.compaction_pause = tuning.compaction_pause;
  options.config.checkpoint_records = tuning.checkpoint_records;
  options.config.corruption_checks = {tuning.checks_at_start, tuning.check_interval, tuning.compaction_check_interval};
  options.config.erases_wait = tuning.trace_bytes > 0;
  options.config.is_redacted = around_.plan.origin != nullptr && around_.plan.origin->is_redacted;
  options.config.token_ttl = around_.plan.token_ttl;
  options.logins = {.trusts_common_names = true, .signed_token_ttl = around_.plan.token_ttl};
  options.new_cluster = {.self = id_, .cluster = ClusterId(0x5171), .members = {}};
  options.config.initial_peers = initial_peers_;
  for (std::uint64_t number = 1; number <= around_.plan.members && !is_newcomer_; ++number) {
    options.new_cluster->members.push_back({.id = member_id(number), .name = {}, .peer_urls = {peer_url_of(number)}});
  }
  options.peer_addresses = {{"127.0.0.1", peer_port(number_)}};
  options.client_addresses = {{"127.0.0.1", transport_.port()}};
  return options;
}

std::optional<std::uint64_t> leading_machine(const std::vector<std::unique_ptr<Machine>>& machines) {
  std::optional<std::uint64_t> leading;
  for (std::uint64_t number = 1; number <= machines.size(); ++number) {
    const Machine& machine = *machines[number - 1];
    if (machine.is_down() || machine.is_paused() || !machine.status().is_leader) continue;
    if (!leading || machines[*leading - 1]->status().term < machine.status().term) leading = number;
  }
  return leading;
}

}  // namespace metastore::sim
