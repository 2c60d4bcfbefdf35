#include "sim/oracles/archive/restored_cluster.h"

#include <algorithm>
#include <deque>
#include <memory>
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
#include "storage/recovery.h"

namespace metastore::sim {
namespace {

/// Nothing fails in this world, so this is time for many elections.
constexpr Duration restored_patience = Duration::seconds(60);
constexpr Duration restored_latency = Duration::microseconds(100);

struct RestoredMachine final : port::Supervisor, port::Logger {
  RestoredMachine(World& world, NetworkSim& all, std::uint64_t number_, std::uint64_t seed)
      : number(number_), files(Prng(seed, "disk")), loop(world, Prng(seed, "loop")), network(all.at(number)) {}

  /// The power fails afterwards, because a restore must be durable when it returns.
  port::StorageStatus restore(const backup::Database& database, const std::vector<Member>& members) {
    port::StorageStatus status = backup::restore(
        database.state, {DataId(number), {member_id(number), ClusterId(1)}, members}, files, engines, nullptr);
    if (files.powered()) files.power_off();
    files.power_on();
    return status;
  }

  void boot(World& world) {
    const auto worker = [&] {
      return std::make_unique<WorkerSim>(world, Prng(number, "worker"), WorkerLatency{.work_max = restored_latency});
    };
    server::MemberOptions options;
    options.config.name = "restored " + std::to_string(number);
    options.config.keeps_copies = true;
    options.config.limits.wal_segment_bytes = 4'096;
    options.peer_addresses = {{"127.0.0.1", peer_port(number)}};
    auto booted = server::LocalMember::boot(
        options, {.loop = loop,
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

  void member_ready() override { is_ready = true; }
  void member_failed(const port::StorageError& error) override { failure = error.message(); }
  void member_removed() override { failure = "it was removed"; }
  void log(const std::vector<LogLine>&) override {}

  const std::uint64_t number;
  FilesSim files;
  EnginesSim engines{files};
  CryptoSim crypto;
  LoopSim loop;
  const std::unique_ptr<port::Network> network;
  bool is_ready = false;  ///< Its publication is committed.
  std::string failure;
  std::unique_ptr<server::LocalMember> member;
};

bool is_empty_refused_or_complete(RestoredMachine& machine, const Fingerprint& expected) {
  if (!machine.files.exists("member/db")) return true;
  const auto recovery = storage::recover(machine.files, machine.engines, {}, {});
  if (!recovery) return recovery.error() == storage::lost_log_error();
  const std::optional<Image>& image = recovery.value().recovered.image;
  return image.has_value() && Fingerprint(image->applier->store(), image->applier->hash()) == expected;
}

}  // namespace

std::string check_restored_cluster(const backup::Database& database, const Fingerprint& expected, std::uint64_t seed) {
  Prng prng(seed, "restored cluster");
  std::vector<Member> members(prng.chance(1, 2) ? 1 : 3);
  for (std::uint64_t number = 1; number <= members.size(); ++number) {
    members[number - 1] = {.id = member_id(number), .peer_urls = {peer_url_of(number)}};
  }
  World world;
  NetworkSim network(world, Prng(seed, "network"), {}, {.delay_min = restored_latency, .delay_max = restored_latency});
  std::deque<RestoredMachine> machines;
  for (std::uint64_t number = 1; number <= members.size(); ++number) {
    const auto restored = machines.emplace_back(world, network, number, prng.next()).restore(database, members);
    if (!restored) return "the restore fails: " + restored.error().message();
  }

  RestoredMachine interrupted(world, network, 1, prng.next());
  interrupted.files.power_off_at(1 + prng.below(machines.front().files.operations()));
  if (interrupted.restore(database, members).ok()) return "a restore succeeds without power";
  if (!is_empty_refused_or_complete(interrupted, expected)) return "a member opens an interrupted restore";

  for (RestoredMachine& machine : machines) machine.boot(world);
  const Instant deadline = world.now() + restored_patience;
  while (!std::ranges::all_of(machines, &RestoredMachine::is_ready) && world.now() < deadline && world.step()) {
  }
  for (const RestoredMachine& machine : machines) {
    if (!machine.failure.empty()) return "a restored member stops: " + machine.failure;
    if (!machine.is_ready) return "a restored member does not serve";
    machine.member->replica().check_invariants();
    if (Fingerprint(machine.member->replica()) != expected) return "a restored member has another state";
  }
  return "";
}

}  // namespace metastore::sim
