#include "sim/cluster/machine.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "core/base/assert.h"
#include "core/base/encoder.h"
#include "core/base/field_codec.h"
#include "core/base/limit_line.h"
#include "core/host/port/remedy.h"
#include "explain/texts.h"
#include "sim/cluster/flags.h"
#include "sim/page/diagram.h"

namespace metastore::sim {
namespace {

enum RecordKind : std::uint8_t { boot_record, input_record, effects_record };

void darken(const Surroundings& around, std::uint64_t number) {
  around.network.darken(number);
  around.oracles.service().on_power_cut(around.world.now());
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
      is_admitted_(number <= surroundings.plan.members),
      is_newcomer_(!is_admitted_),
      disk_oracle_(surroundings.plan.disk.report_max) {
  // No cut would reach a connection that was dialed before its port has a machine.
  around_.network.assign(peer_port(number), number);
  message_faults_.damage_snapshots_with(snapshot_damage_);
  const ForkOrigin* const origin = around_.plan.origin;
  if (origin == nullptr) return;
  for (std::size_t i = 0; i < origin->members.size(); ++i)
    message_faults_.redirect(origin->members[i], peer_url_of(i + 1));
}

Machine::~Machine() {
  launcher_.end_start();
  clear();
}

Status<server::BootError> Machine::boot_member(const server::MemberOptions& options, const MemberSettings& settings) {
  ++boots_;
  booted_url_ = options.peer_urls.front();
  around_.network.light(number_);
  around_.history.booted(number_, around_.world.now());
  if (around_.diagram != nullptr) around_.diagram->on_boot(number_, id());
  const std::string boot_name = std::to_string(number_) + " boot " + std::to_string(boots_);
  around_.hash.add(boot_record, number_, boot_name);
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "boots");
  loop_ = std::make_unique<LoopSim>(around_.world, Prng(around_.plan.seed, "loop " + boot_name),
                                    around_.plan.clock_pace_ppm);
  loop_->jump(jumped_);
  loop_->lag_by(around_.plan.tuning.task_lag);
  ForkOrigin* const origin = number_ == 1 && boots_ == 1 ? around_.plan.origin : nullptr;
  if (origin != nullptr) loop_->start_at(origin->now);
  std::optional<server::StoragePorts> storage;
  auto& place = around_.plan.is_in_memory ? idle_storage_ : storage;
  place.emplace(workers_.create_for_storage(disks_, boot_name));
  if (around_.plan.tuning.archives && storage) {
    storage->archive = &archive_;
    storage->archive_worker = archive_.new_worker();
    if (disks_.is_corrupt()) archive_.is_trusted = false;
  }
  login::CryptoPorts crypto{crypto_, around_.plan.signs_tokens ? &crypto_ : nullptr};
  crypto.workers.push_back(workers_.create_for_crypto(boot_name));
  around_.oracles.access().on_boot(number_);
  auto booted =
      server::LocalMember::boot(options, {.loop = *loop_,
                                          .storage = std::move(storage),
                                          .crypto = std::move(crypto),
                                          .network = *network_,
                                          .logger = *this,
                                          .supervisor = *this,
                                          .observer = this,
                                          .clients = around_.plan.uses_sockets ? nullptr : &transport_,
                                          .peers = &message_faults_,
                                          .forked = origin != nullptr ? std::move(origin->replica) : nullptr});
  if (!booted) {
    if (!facts_.contains("starting a new member")) ++failed_first_boots_;
    workers_.on_boot_failed();
    if (disks_.has_lost_power()) darken(around_, number_);
    clear();
    return booted.error();
  }
  member_ = std::move(booted).value();
  disks_.set_forced(false);
  // The member acknowledges all that it has found.
  if (const std::string path = disks_.is_working() ? disks_.find_unsynced() : ""; !path.empty())
    around_.oracles.fail({Oracle::no_lost_write, around_.world.now(), "a member boots without a sync of " + path});
  if (around_.plan.tuning.rejoins) run_.is_first_boot = disks_.on_booted(replica().config().member);
  if (disks_.is_outdated())
    around_.oracles.fail({Oracle::no_stale_copy, around_.world.now(), "a member starts again on an outdated copy"});
  for (const Event& event : origin != nullptr ? origin->owed : std::vector<Event>()) member_->inbox().post(event);
  if (around_.plan.tuning.trace_bytes > 0 && !idle_storage_)
    trace_.start(*member_, *loop_, workers_.create("trace " + boot_name), *this);
  // Peers would close the connection of a new member at a message of the former one.
  if (std::exchange(subject_.id, id()) != id()) message_faults_.drop_late();
  subject_.is_on_own_disk = disks_.is_on_own_disk();
  subject_.is_corrupt = disks_.is_corrupt();
  subject_.member = member_.get();
  subject_.limits = replica().config().limits;
  if (const Limit inflated = around_.plan.tuning.inflated_limit) subject_.limits.*inflated = settings.limits.*inflated;
  subject_.network = &around_.network;
  subject_.loop = loop_.get();
  subject_.files = &files();
  subject_.workers = workers_.view();
  subject_.steady_since = around_.world.now();
  downgrades_ += options.config.version == published_version(CommandLevel::previous_release);
  member_oracles_.on_booted(settings, boots_);
  transport_.open(member_->inbox(), *loop_);
  message_faults_.open(member_->peer_link());
  if (is_calm_) calm_down();
  return Done{};
}

void Machine::on_boot_refused(const server::BootError& error, std::string_view damaged_path) {
  if (disks_.has_forgotten() && error == port::outdated_error()) {
    is_admitted_ = false;
  } else if (!disks_.is_damaged() || error.kind != port::StorageError::Kind::damage) {
    around_.oracles.take(
        disk_oracle_.on_refused(around_.world.now(), error.message(), damaged_path, disks_.is_working()));
  }
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "refuses to boot: " + error.message());
}

void Machine::set_peer_url(const std::string& url) {
  peer_url_ = url;
  around_.network.assign(net::parse_peer_url(url)->port, number_);
}

void Machine::admit(MemberId id) {
  ASSERT(!is_admitted_ && is_down());
  disks_.assign(id, !former_.empty());
  if (!former_.empty()) last_configurations_.clear();
  is_admitted_ = is_newcomer_ = true;
}

std::vector<std::vector<MemberId>> Machine::configurations() const {
  if (is_down()) return last_configurations_;
  const raft::ConfState& by_log = member_->replica().raft().conf_state();
  std::vector<MemberId> by_table;
  for (const auto& [id, member] : members().all()) {
    if (!member.is_learner) by_table.push_back(id);
  }
  return {by_log.voters, std::move(by_table)};
}

const PromptnessObserver* Machine::serving() const {
  if (!transport_.is_open() || is_paused() || is_draining() || !replica().has_store()) return nullptr;
  return around_.plan.uses_sockets && (!is_ready() || replica().sends_clients_away()) ? nullptr
                                                                                      : &member_oracles_.promptness();
}

bool Machine::knows_all_members() const {
  for (std::uint64_t number = 1; number <= around_.plan.members; ++number) {
    const Member* member = member_->replica().members().find(member_id(number));
    if (member == nullptr || !member->data_id.is_known()) return false;
  }
  return true;
}

void Machine::swap_disk() {
  ASSERT(is_down());
  launcher_.end_start();
  disks_.swap();
}

void Machine::roll_back(const FilesSim& copy) {
  const LogIndex last_index = replica().raft().last_index();
  kill();
  disks_.roll_back(copy, last_index);
}

void Machine::drain() {
  ASSERT(!is_down() && !run_.is_draining);
  run_.is_draining = true;
  transport_.expect_breaks();
  around_.history.set(History::Spell::stopping, number_, true, around_.world.now());
  archive_.on_stop_begun(member_->archiver(), status().applied_index);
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
  workers_.pause();
  message_faults_.pause();
  around_.network.freeze(number_);
  member_oracles_.on_paused();
  resumption_ = around_.world.after(length, resuming_);
}

void Machine::resume() {
  if (!is_paused()) return;
  resumption_.cancel();
  const Duration paused = around_.world.now() - *std::exchange(paused_at_, std::nullopt);
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "the process goes on");
  subject_.steady_since = around_.world.now();
  member_oracles_.on_resumed(paused);
  disk_oracle_.on_paused(paused);
  loop_->resume();
  workers_.resume();
  message_faults_.resume();
  around_.network.thaw(number_);
}

void Machine::jump(Duration by) {
  jumped_ = jumped_ + by;
  archive_.on_clock_step(by, is_down() ? nullptr : member_->archiver());
  if (loop_ != nullptr) loop_->jump(by);
}

bool Machine::settle() {
  if (!transport_.fault().empty())
    around_.oracles.fail({Oracle::valid_protocol, around_.world.now(), transport_.fault()});
  if (launcher_.has_stray_stopped()) {
    launcher_.end_start();
    return true;
  }
  if (is_down()) return false;
  if (files().has_broken() && !is_paused()) {
    around_.oracles.take(disk_oracle_.on_broken(around_.world.now(), files().has_retried()));
  }
  const bool is_over = !files().powered() || run_.is_drained || run_.has_failed;
  if (!is_over) return false;
  if (disks_.has_lost_power()) darken(around_, number_);
  if (std::string fault = run_.is_drained ? archive_.on_stopped(member_->archiver()) : ""; !fault.empty())
    around_.oracles.fail({Oracle::exact_export, around_.world.now(), std::move(fault)});
  if (run_.is_drained && run_.is_removed && !was_replaced() && !around_.oracles.is_forced_by_mistake) {
    give_up();
  } else {
    clear();
  }
  return true;
}

void Machine::give_up() {
  is_admitted_ = false;
  launcher_.end_start();
  disks_.release();
  former_.push_back(id());
  clear();
}

Instant Machine::calm_down() {
  is_calm_ = true;
  message_faults_.drop_late();
  if (is_down()) return {};
  return workers_.end_stalls();
}

void Machine::clear() {
  if (!is_down()) {
    last_configurations_ = configurations();
    member_oracles_.on_stopping(!around_.network.is_dark(number_));
  }
  disk_oracle_.on_down();
  around_.history.set(History::Spell::stopping, number_, false, around_.world.now());
  workers_.on_stopping();
  resumption_.cancel();
  const bool was_paused = std::exchange(paused_at_, std::nullopt).has_value();
  message_faults_.close();
  transport_.close();
  around_.oracles.on_crash(id());
  member_.reset();
  archive_.on_down(around_.plan.tuning.archives && around_.network.is_dark(number_));
  trace_.stop();
  loop_.reset();
  if (was_paused) around_.network.thaw(number_);
  run_ = {};
}

void Machine::dismiss() {
  run_.is_removed = true;
  if (!run_.is_draining) drain();
}

void Machine::member_failed(const port::StorageError& error) {
  run_.has_failed = true;
  if (disks_.on_failed(error) || (member_ != nullptr && !replica().has_store())) return;
  around_.oracles.take(disk_oracle_.on_failure(around_.world.now(), error.message(), disks_.is_working()));
}

void Machine::on_input(const Input& input) {
  encoded_.clear();
  Encoder encoder(encoded_);
  write_value(encoder, input);
  around_.hash.add(input_record, number_, encoded_);
  transport_.on_input(input);
  subject_.is_damaged = disks_.is_damaged();
  member_oracles_.on_input(input, encoded_);
  const auto* scrub = get_if<ScrubEnded>(&input.event);
  if (scrub != nullptr && scrub->has_finding && !disks_.is_damaged() && disks_.is_working())
    around_.oracles.fail({Oracle::boots_or_refuses, around_.world.now(), "the scrub finds damage on a sound disk"});
  const auto* message = get_if<Envelope>(&input.event);
  if (message != nullptr && holds_alternative<raft::SnapshotOffer>(message->message)) run_.has_offer = true;
  if (around_.diagram != nullptr) around_.diagram->on_input(number_, input);
  if (around_.trace.is_wanted()) {
    around_.trace.add(around_.world.now(), name_, describe(input));
  }
}

void Machine::on_effects(const Effects& effects) {
  replies_ += effects.replies.size();
  encoded_.clear();
  Encoder encoder(encoded_);
  write_value(encoder, effects);
  around_.hash.add(effects_record, number_, encoded_);
  const ReplicaStatus status = member_->replica().status();
  if (around_.plan.ends_with_corruption && Disks::has_corrupt_row(replica())) subject_.is_corrupt = true;
  subject_.own_commands = run_.own_commands.on_turn(replica(), effects);
  was_memory_full_ = was_memory_full_ || member_oracles_.pressure().may_be_full(2);
  member_oracles_.on_turn(status, effects);
  if (around_.plan.tuning.archives) archive_.on_turn(status.applied_index);
  trace_.on_effects(effects);
  disks_.on_turn(replica(), status, effects);
  if (effects.send_away) transport_.set_away(*effects.send_away);
  if (effects.send_away && !is_draining())
    around_.history.set(History::Spell::stopping, number_, *effects.send_away, around_.world.now());
  // A removed member may die while it marks its directory, before it is asked to stop.
  if (effects.leave) around_.history.set(History::Spell::stopping, number_, true, around_.world.now());
  if (!effects.image_steps.empty()) run_.has_image_step = true;
  if (std::any_of(effects.log_writes.begin(), effects.log_writes.end(), marks_snapshot))
    run_.has_begun_installing = true;
  if (status.is_leader && std::exchange(run_.led_term, status.term) != status.term) run_.has_begun_to_lead = true;
  for (const Envelope& envelope : effects.messages) {
    if (get_if<raft::TimeoutNow>(&envelope.message) != nullptr) run_.successor = envelope.to;
  }
  if (around_.diagram != nullptr) around_.diagram->on_effects(number_, effects);
  if (around_.trace.is_wanted()) {
    around_.trace.add(around_.world.now(), name_, describe(effects));
  }
}

void Machine::log(const std::vector<LogLine>& lines) {
  for (const LogLine& line : lines) {
    // A slow network makes a healthy client look stalled. After a pause, the member waits only 100 ms for progress.
    const bool may_seem_stalled =
        std::cmp_greater_equal((around_.plan.network.delay_max * 8).milliseconds() + 5,
                               std::min<std::uint64_t>(around_.plan.limits.client_stall_ms, 100));
    // A flood of calls can overflow a small memory, and the member then closes the largest connections.
    const bool is_flooded = !is_down() && transport_.unlisted_bytes_max() >= subject_.pool_bytes_min();
    const Limit limit = is_down() ? nullptr : limit_of(line);
    const bool lacks_memory = limit == &Limits::memory_bytes_max && subject_.has_small_budget();
    const bool evicts = lacks_memory || limit == &Limits::clients_bytes_max || limit == &Limits::backups_max;
    if (evicts && may_seem_stalled && around_.oracles.excuses(Excuse::seeming_stall)) {
      transport_.on_eviction();
      transport_.expect_breaks();
    } else if (lacks_memory && is_flooded && around_.oracles.excuses(Excuse::flood)) {
      transport_.expect_breaks();
    }
    if (line.message == recorder::base_copied) {
      std::string wrong = trace_.check_base(get_as<std::string>(line.fields[0].value));
      if (!wrong.empty())
        around_.oracles.fail({Oracle::replays_exactly, around_.world.now(), std::move(wrong), "base"});
    }
    ++facts_[std::string(line.message)];
    if (around_.trace.is_wanted()) around_.trace.add(around_.world.now(), name_, explain::line_text(line));
  }
}

void Machine::count(Counts& counts) const {
  member_oracles_.count(counts);
  const CrashCounts& crash = files().counts();
  counts.add("fault: un-synced writes lost", crash.writes_lost);
  counts.add("fault: un-synced writes torn", crash.writes_torn);
  counts.add("fault: un-synced writes reordered", crash.writes_reordered);
  counts.add("fault: file sizes lost", crash.sizes_lost);
  counts.add("fault: names lost", crash.names_lost);
  counts.add("fault: disk stalls", workers_.stalls());
  counts.add("fault: syncs that fail", files().fault_counts().sync_errors);
  counts.add("fault: writes that fail", files().fault_counts().write_errors);
  counts.add("fault: reads of values that fail", files().fault_counts().read_errors);
  counts.add("fault: full disks", files().fault_counts().full);

  if (around_.plan.tuning.downgraded_boot > 0) counts.add("fault: downgrades", downgrades_);
  counts.add("judged: O11 boots", boots_);

  /// How often the member logged this message.
  const auto logged = [this](std::string_view fact) {
    const auto found = facts_.find(fact);
    return found == facts_.end() ? 0 : found->second;
  };
  counts.add("mark: a torn end of the log was cut off", logged("cut off a torn end of the log"));
  counts.add("mark: the power went before there was a member", failed_first_boots_);
  if (around_.plan.tuning.heals_quota)
    counts.add("mark: alarms that ended by themselves", logged("enough of the quota is free; disarming alarm"));
  counts.add("mark: checkpoints written", disks_.engines().counts().checkpoints);
  counts.add("mark: boots from a checkpoint", disks_.engines().counts().reopened);

  counts.add("judged: O11 scrubs of whole files", logged("the scrub found no damage"));
  if (around_.plan.tuning.trace_bytes > 0) {
    counts.add("judged: bases of traces", logged(recorder::base_copied));
    counts.add("fault: traces that lose reach", logged("the trace loses reach, because a base was not copied") +
                                                    logged("the trace has nothing to replay"));
  }
  if (around_.plan.tuning.archives) {
    counts.add("fault: an archive fails", logged("the archive fails; trying again and again"));
    counts.add("fault: files of an archive vanish", archive_.vanished_files());
    counts.add("mark: bases archived", logged("archived a base"));
  }
  if (around_.plan.machines() == 1) return;
  if (around_.plan.disk_losses > 0) counts.add("mark: members that saw a replacement end", logged("replaced a member"));
  counts.add("mark: snapshots of other members installed", logged("applied snapshot"));
  if (around_.plan.damaged_snapshot_percent > 0) counts.add("mark: snapshots refused", logged("refused a snapshot"));
  if (around_.plan.undialable > 0) {
    counts.add("mark: connections that were reversed",
               logged("cannot dial a peer; using a connection that it has opened"));
  }
  launcher_.count(counts);
  if (around_.plan.rollbacks > 0) counts.add("judged: copies, members that stopped as outdated", disks_.is_outdated());
  counts.add("fault: messages between members lost", messages().lost);
  counts.add("fault: messages between members repeated", messages().repeated);
  counts.add("fault: messages between members late", messages().late);
  if (around_.plan.newcomers == 0) return;
  counts.add("mark: members that added a voter", logged("added member"));
  counts.add("mark: members that added a learner", logged("added learner"));
  counts.add("mark: members that promoted a learner", logged("promoted member"));
  counts.add("mark: members that updated one", logged("updated member"));
  counts.add("mark: members that removed one", logged("removed member"));
  counts.add("mark: members that left", former_.size());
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
