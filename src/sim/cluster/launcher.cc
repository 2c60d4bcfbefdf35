#include "sim/cluster/launcher.h"

#include "sim/cluster/flags.h"
#include "sim/cluster/machine.h"

namespace metastore::sim {

server::Configuration Launcher::flags(const MemberSettings& settings) const {
  const Tuning& tuning = around_.plan.tuning;
  const CommandLevel level =
      machine_.boots() + 1 == tuning.downgraded_boot ? CommandLevel::previous_release : CommandLevel::newest;
  server::Configuration flags = configuration_of(
      around_.plan, settings, {number_, !machine_.is_newcomer() && (tuning.rejoins || !disks_.has_data()), level});
  flags.advertise_peer_urls = {machine_.peer_url()};
  for (server::ListenAddress& address : flags.member.peer_addresses) {
    address.port = net::parse_peer_url(machine_.peer_url())->port;
    if (has_plain_flags_) address.host = "0.0.0.0";
  }
  // As in a chart that was scaled up.
  if (tuning.rejoins && around_.plan.seed % 2 == 0) flags.starts_new_cluster = true;
  if (number_ == tuning.stale_flags && disks_.has_ever_run()) {
    flags.initial_cluster = {{flags.member.config.name, flags.advertise_peer_urls}};
    flags.starts_new_cluster = true;
  }
  if (has_plain_flags_ || (number_ == tuning.without_rejoin && disks_.has_run()))
    flags.member.config.replaces_members = false;
  flags.member.forces_new_cluster = disks_.is_forced();
  flags.member.forced_bump = around_.oracles.forced_bump;
  return flags;
}

void Launcher::start(port::Task& done, std::uint64_t configuration) {
  configuration_ = configuration;
  if (!begin_process(done) || process_->startup().listens()) return;
  // If no peer answers a member on an empty disk, the peer link must keep it out.
  const bool is_unanswered = !disks_.is_on_own_disk() && (++empty_starts_ + around_.plan.seed) % 3 != 0;
  if (is_unanswered || !(around_.plan.inquires || machine_.is_newcomer())) done.run();
}

void Launcher::end_start() {
  process_.reset();
  stray_.reset();
}

server::DirectoryState Launcher::read_directory(const server::Configuration& flags) {
  if (!disks_.files().powered()) disks_.files().power_on();
  auto found = server::read_directory(disks_.files(), server::rejoins(flags));
  if (!disks_.is_working()) {
    // The process ends there, and starts again.
    disks_.files().repair();
    if (disks_.files().powered()) disks_.files().power_off();
    disks_.files().power_on();
    found = server::read_directory(disks_.files(), server::rejoins(flags));
  }
  // The boot gives the same error.
  return found ? found.value() : server::DirectoryState{server::DirectoryState::Kind::sound};
}

bool Launcher::begin_process(port::Task& done) {
  using enum server::DirectoryState::Kind;
  ASSERT(machine_.is_down() && machine_.is_admitted());
  end_start();
  const server::Configuration configuration = flags(settings_of(around_.plan, configuration_));
  const server::DirectoryState directory = read_directory(configuration);
  const bool has_cause = directory.kind == sound || directory.kind == removed || !disks_.has_run() ||
                         disks_.is_damaged() || disks_.has_forgotten() || !disks_.has_data();
  if (!has_cause && server::rejoins(configuration))
    around_.oracles.fail(
        {Oracle::safe_replacement, around_.world.now(), "a sound member asks to be replaced: " + directory.reason()});
  // It would wait for an operator to add it again.
  if (directory.kind == removed && !machine_.was_replaced() && !around_.oracles.is_forced_by_mistake) {
    machine_.give_up();
    return false;
  }
  if (disks_.has_run() && directory.kind != sound && server::rejoins(configuration)) disks_.doubt();
  around_.network.light(number_);
  const Prng prng(around_.plan.seed, "start " + std::to_string(number_) + " " + std::to_string(++starts_));
  process_.emplace(configuration, directory, prng,
                   StartingProcess::Ports{around_.world, network_, disks_.files(), logger_, around_.oracles, done});
  return true;
}

Launcher::Booted Launcher::boot(std::string_view damaged_path) {
  ASSERT(machine_.is_down() && disks_.files().powered());
  if (!process_ && !begin_process(unasked_)) return Booted::tried;
  const auto start = process_->finish();
  if (process_->is_displaced() || (start && !start.value())) return Booted::again;
  if (!start) {
    on_start_refused(start.error(), damaged_path);
    end_start();
    return Booted::tried;
  }
  const server::MemberOptions& options = *start.value();
  const auto& cluster = options.new_cluster;
  // A peer that lags may still list a former member at this URL.
  if (cluster && cluster->self != disks_.id() && !process_->startup().listens()) {
    on_start_refused("a peer lists another member at its URL", damaged_path);
    end_start();
    return Booted::tried;
  }
  if (cluster && disks_.is_forced() && cluster->members.size() != 1)
    around_.oracles.fail(
        {Oracle::safe_replacement, around_.world.now(), "--force-new-cluster begins a member on an empty disk"});
  if (cluster) disks_.set_stray(cluster->members.size() == 1 && disks_.has_ever_run());
  if (disks_.has_stray()) return boot_stray(options);
  const Status<server::BootError> booted = machine_.boot_member(options, settings_of(around_.plan, configuration_));
  if (!booted) machine_.on_boot_refused(booted.error(), damaged_path);
  if (!booted && disks_.is_working() && machine_.is_admitted() && process_->on_boot_failed(booted.error()))
    return Booted::goes_on;
  end_start();
  return Booted::tried;
}

Launcher::Booted Launcher::boot_stray(const server::MemberOptions& options) {
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "boots beside the cluster");
  second_clusters_ += options.new_cluster.has_value();
  stray_ = std::make_unique<Stray>(around_.plan, around_.world, around_.network.at(number_), disks_.files(),
                                   "stray " + std::to_string(number_) + " " + std::to_string(starts_));
  const Status<server::BootError> booted = stray_->boot(options);
  if (booted) {
    ++stray_boots_;
    process_.reset();
    return Booted::goes_on;
  }
  stray_.reset();
  if (disks_.is_working() && process_->on_boot_failed(booted.error())) return Booted::goes_on;
  end_start();
  return Booted::tried;
}

void Launcher::on_start_refused(const std::string& why, std::string_view damaged_path) {
  const server::DirectoryState& directory = process_->startup().directory();
  const server::RefusalCause cause = process_->startup().refusal_cause();
  if (cause == server::RefusalCause::directory) return machine_.on_boot_refused(directory.fault, damaged_path);
  ++refused_bootstraps_;
  around_.trace.add(around_.world.now(), "machine " + std::to_string(number_), "does not start: " + why);
  if (process_->has_disk_failed() || disks_.is_forced()) return;
  if (cause == server::RefusalCause::second_cluster && disks_.has_ever_run() && !disks_.has_run()) {
    ++second_cluster_refusals_;
  } else if (!process_->startup().listens()) {
    if (disks_.is_on_own_disk() && around_.plan.newcomers == 0)
      around_.oracles.fail({Oracle::boots_or_refuses, around_.world.now(), "a start was refused: " + why});
  } else if (cause != server::RefusalCause::no_answer && cause != server::RefusalCause::failing_disk) {
    around_.oracles.fail({Oracle::safe_replacement, around_.world.now(), "a start was refused: " + why});
  }
}

void Launcher::count(Counts& counts) const {
  if (around_.plan.disk_losses > 0) counts.add("mark: second clusters that were begun", second_clusters_);
  counts.add("mark: starts that the bootstrap refused", refused_bootstraps_);
}

}  // namespace metastore::sim
