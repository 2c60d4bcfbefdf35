#include "sim/oracles/archive/restored_cluster.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "backup/restore.h"
#include "server/member.h"
#include "sim/plan/addresses.h"
#include "sim/world/crypto_sim.h"
#include "sim/world/engine_sim.h"
#include "sim/world/files_sim.h"
#include "sim/world/loop_sim.h"
#include "sim/world/network_sim.h"
#include "storage/marks.h"
#include "storage/recovery.h"

namespace metastore::sim {
namespace {

/// Only the power fails in this world, so this is time for many elections.
constexpr Duration restored_patience = Duration::seconds(60);
constexpr Duration restored_latency = Duration::microseconds(100);
constexpr std::int64_t billion = 1'000'000'000;

struct RestoredMachine final : port::Supervisor, port::Logger {
  RestoredMachine(World& world_, NetworkSim& all_, std::uint64_t number_, std::uint64_t seed)
      : world(world_), all(all_), number(number_), prng(seed, "loop"), files(Prng(seed, "disk")) {}

  /// The power fails afterwards, because a restore must be durable when it returns.
  port::StorageStatus restore(const backup::Database& database, const std::vector<Member>& members, bool raises) {
    port::StorageStatus status = backup::restore(
        database.state, {DataId(number), {member_id(number), ClusterId(1)}, members, raises}, files, engines, nullptr);
    lose_power();
    return status;
  }

  void lose_power() {
    member.reset();
    network.reset();
    loop.reset();
    served.reset();
    if (files.powered()) files.power_off();
    files.power_on();
  }

  void boot(Duration clock_ahead, bool is_forced = false) {
    const auto worker = [&] {
      return std::make_unique<WorkerSim>(world, Prng(number, "worker"), WorkerLatency{.work_max = restored_latency});
    };
    loop.emplace(world, Prng(prng.next(), "run")).jump(clock_ahead);
    network = all.at(number);
    server::MemberOptions options;
    options.config.name = "restored " + std::to_string(number);
    options.config.version = published_version(level);
    options.config.keeps_copies = true;
    options.config.limits.wal_segment_bytes = 4'096;
    options.peer_addresses = {{"127.0.0.1", peer_port(number)}};
    options.forces_new_cluster = is_forced;
    auto booted = server::LocalMember::boot(
        options, {.loop = *loop,
                  .storage = server::StoragePorts{files, engines, worker(), worker(), worker(), worker()},
                  .crypto = {crypto},
                  .network = *network,
                  .logger = *this,
                  .supervisor = *this});
    if (booted) {
      member = std::move(booted).value();
    } else {
      failure = booted.error().message();
    }
  }

  void member_ready() override { served = member->replica().store().current_revision(); }
  void member_failed(const port::StorageError& error) override { failure = error.message(); }
  void member_removed() override { failure = "it was removed"; }
  void log(const std::vector<LogLine>&) override {}

  World& world;
  NetworkSim& all;
  const std::uint64_t number;
  Prng prng;
  CommandLevel level = CommandLevel::newest;
  FilesSim files;
  EnginesSim engines{files};
  CryptoSim crypto;
  std::optional<LoopSim> loop;
  std::unique_ptr<port::Network> network;
  std::optional<Revision> served;  ///< Its revision when it began to accept clients.
  std::string failure;
  std::unique_ptr<server::LocalMember> member;
};

bool is_empty_refused_or_complete(RestoredMachine& machine, const Fingerprint& expected, bool raises) {
  if (!machine.files.exists("member/db")) return true;
  const auto recovery = storage::recover(machine.files, machine.engines, {}, {});
  if (!recovery) return recovery.error() == storage::lost_log_error();
  const std::optional<Image>& image = recovery.value().recovered.image;
  return image.has_value() && Fingerprint(image->applier->store(), image->applier->hash()) == expected &&
         machine.files.exists(storage::raise_path) == raises;
}

bool serves(const RestoredMachine& machine) { return machine.served.has_value(); }

std::string await_service(World& world, const std::deque<RestoredMachine>& machines) {
  const Instant deadline = world.now() + restored_patience;
  while (!std::ranges::all_of(machines, serves) && world.now() < deadline && world.step()) {
  }
  for (const RestoredMachine& machine : machines) {
    if (!machine.failure.empty()) return "a restored member stops: " + machine.failure;
    if (!serves(machine)) return "a restored member does not serve";
    machine.member->replica().check_invariants();
  }
  return "";
}

/// 100,000 for each second since the beginning of 2026.
std::int64_t clock_number(const RestoredMachine& machine) {
  return (machine.loop->wall_now().unix_nanoseconds - LoopSim::wall_time_at({}).unix_nanoseconds) / 10'000;
}

/// The member has begun with the revision `before`, when its clock showed the number `booted`.
std::string check_raise(const RestoredMachine& machine, const kv::Applier& saved, Revision before,
                        std::int64_t booted) {
  const kv::Applier& state = machine.member->replica().applier();
  const mvcc::Store& store = state.store();
  const std::int64_t revision = store.current_revision().value();
  if (machine.served != store.current_revision()) return "serves before its revision is raised";
  if (booted < 1'000 * billion || booted >= 100'000 * billion) {
    if (revision < before.value() + billion) return "may repeat revisions that clients have seen";
  } else {
    if (revision < booted || revision <= before.value()) return "may repeat the revisions of an earlier recovery";
    if (revision > clock_number(machine)) return "is ahead of the clock, so a later recovery may repeat its revisions";
  }
  if (revision >= 100'000 * billion) return "has a revision of more than 14 digits";
  if (store.compact_revision() != store.current_revision()) return "lets watchers resume in the lost history";
  const bool is_same = store.sum_of_hashes() == saved.store().sum_of_hashes() &&
                       state.hash() - store.hash() == saved.hash() - saved.store().hash();
  return is_same ? "" : "has another state";
}

}  // namespace

std::string check_restored_cluster(const backup::Database& database, const Fingerprint& expected, std::uint64_t seed) {
  Prng prng(seed, "restored cluster");
  std::vector<Member> members(prng.chance(1, 2) ? 1 : 3);
  for (std::uint64_t number = 1; number <= members.size(); ++number) {
    members[number - 1] = {.id = member_id(number), .peer_urls = {peer_url_of(number)}};
  }
  const bool raises = prng.chance(2, 3);
  const bool is_mixed = members.size() == 3 && prng.chance(1, 4);
  const std::size_t started = members.size() == 3 && !is_mixed && prng.chance(1, 3) ? 2 : members.size();
  World world;
  NetworkSim network(world, Prng(seed, "network"), {}, {.delay_min = restored_latency, .delay_max = restored_latency});
  std::deque<RestoredMachine> machines;
  for (std::uint64_t number = 1; number <= started; ++number) {
    RestoredMachine& machine = machines.emplace_back(world, network, number, prng.next());
    const bool is_older = is_mixed && number == 3;
    if (is_older) machine.level = CommandLevel::previous_release;
    const auto restored = machine.restore(database, members, raises && !is_older);
    if (!restored) return "the restore fails: " + restored.error().message();
  }

  RestoredMachine interrupted(world, network, 1, prng.next());
  interrupted.files.power_off_at(1 + prng.below(machines.front().files.operations()));
  if (interrupted.restore(database, members, raises).ok()) return "a restore succeeds without power";
  if (!is_empty_refused_or_complete(interrupted, expected, raises)) return "a member opens an interrupted restore";

  // From 2025 to 2063, in steps that keep clear of the last plausible day.
  const std::int64_t days = prng.between(std::int64_t{-1}, std::int64_t{37}) * 365;
  const Duration clock_ahead = Duration::seconds(days * 86'400);
  for (RestoredMachine& machine : machines) machine.boot(clock_ahead);
  std::int64_t booted = clock_number(machines.front());
  if (!is_mixed && prng.chance(1, 2)) {
    const auto has_leader = [](const RestoredMachine& one) {
      return !one.member || one.member->replica().status().is_leader;
    };
    while (std::ranges::none_of(machines, has_leader) && world.step()) {
    }
    std::uint64_t steps = prng.below(40 * started * started);
    while (steps-- > 0 && !std::ranges::all_of(machines, serves) && world.step()) {
    }
    for (RestoredMachine& machine : machines) machine.lose_power();
    for (RestoredMachine& machine : machines) machine.boot(clock_ahead);
  }
  if (std::string fault = await_service(world, machines); !fault.empty()) return fault;
  const kv::Applier& saved = *database.state.applier;
  if (!raises || is_mixed) {
    const auto is_as_saved = [&](const RestoredMachine& one) { return Fingerprint(one.member->replica()) == expected; };
    if (!std::ranges::all_of(machines, is_as_saved)) return "a restored member has another state";
  } else {
    for (const RestoredMachine& machine : machines) {
      const std::string fault = check_raise(machine, saved, saved.store().current_revision(), booted);
      if (!fault.empty()) return "a restored member " + fault;
    }
  }
  if (members.size() == 1) return "";

  while (machines.size() > 1) machines.pop_back();
  RestoredMachine& survivor = machines.front();
  const Revision before = *survivor.served;
  survivor.lose_power();
  survivor.boot(clock_ahead, true);
  booted = clock_number(survivor);
  if (std::string fault = await_service(world, machines); !fault.empty()) return fault;
  const std::string fault = check_raise(survivor, saved, before, booted);
  return fault.empty() ? "" : "a forced member " + fault;
}

}  // namespace metastore::sim
