#include "sim/crowd/run.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/evictions.h"
#include "core/base/memory.h"
#include "core/replica/stored/member_id.h"
#include "server/member.h"
#include "sim/world/crypto_sim.h"
#include "sim/world/engine_sim.h"
#include "sim/world/loop_sim.h"

namespace metastore::sim::crowd {
namespace {

/// A prompt call that is open for so long after the calling time has missed every bound.
constexpr Duration overtime = Duration::seconds(30);
constexpr Duration sample_interval = Duration::milliseconds(10);
/// The values reach the engine in this time, so that the cache may drop them.
constexpr Duration set_up_time = Duration::seconds(4);

server::MemberOptions member_options(const CrowdPlan& plan) {
  server::MemberOptions options;
  options.config.name = "m1";
  options.config.client_urls = {"http://127.0.0.1:2379"};
  options.config.limits = limits_for_memory(plan.memory_bytes);
  options.config.limits.answers_bytes_max = plan.answers_bytes_max;
  options.sessions.limits = options.config.limits;
  options.client_addresses = {{"127.0.0.1", 2379}};
  options.peer_urls = {"http://127.0.0.1:2380"};
  const MemberId self = member_id(options.peer_urls, "etcd-cluster");
  options.new_cluster = {self, cluster_id({self}), {{.id = self, .name = "m1", .peer_urls = options.peer_urls}}, {}};
  return options;
}

class CrowdRun final : private port::Logger, private port::Supervisor {
 public:
  explicit CrowdRun(const CrowdPlan& plan)
      : plan_(plan), files_(Prng(plan.seed, "files")), loop_(scene_.world, Prng(plan.seed, "loop")) {
    files_.set_size(plan.disk_bytes);
  }

  Observed run() && {
    auto booted = server::LocalMember::boot(
        member_options(plan_), {.loop = loop_,
                                .storage = server::StoragePorts{files_, engines_, worker("log"), worker("engine"),
                                                                worker("light fetch"), worker("bulk fetch")},
                                .crypto = {crypto_},
                                .network = scene_.network,
                                .logger = *this,
                                .supervisor = *this});
    if (!booted) return {.failure = booted.error().message()};
    member_ = std::move(booted).value();
    run_for(Duration::seconds(2));
    if (!scene_.network.is_accepting()) return {.failure = "it accepts no connections"};
    clients_.push_back(std::make_unique<Client>(scene_, plan_.set_up, scene_.world.now()));
    observed_.began = scene_.world.now() + set_up_time;
    for (const ClientPlan& client : plan_.clients)
      clients_.push_back(std::make_unique<Client>(scene_, client, observed_.began));
    run_for(set_up_time + calling_time + Duration::milliseconds(200));
    while (scene_.world.now() < observed_.began + calling_time + overtime && observed_.failure.empty() &&
           std::ranges::any_of(clients_, &Client::has_prompt_work))
      run_for(Duration::milliseconds(100));
    observed_.ended = scene_.world.now();
    for (const auto& client : clients_) client->socket().reveal();
    observed_.calls = std::move(scene_.calls);
    return std::move(observed_);
  }

 private:
  std::unique_ptr<port::Worker> worker(std::string_view name) {
    const WorkerLatency disk_latency{plan_.disk_time / 6, plan_.disk_time, Duration::microseconds(20), 0, Duration()};
    return std::make_unique<WorkerSim>(scene_.world, Prng(plan_.seed, name), disk_latency);
  }

  void run_for(Duration length) {
    const Instant until = scene_.world.now() + length;
    while (scene_.world.now() < until && observed_.failure.empty() && scene_.world.step()) {
      observed_.memory_bytes_peak = std::max(observed_.memory_bytes_peak, member_->replica().memory().total());
      if (scene_.world.now() < samples_at_) continue;
      samples_at_ = scene_.world.now() + sample_interval;
      if (observed_.failure.empty()) observed_.failure = member_->gateway().miscount();
      std::uint64_t kernel_bytes = 0;
      std::uint64_t orphaned_bytes = 0;
      for (const auto& client : clients_) {
        kernel_bytes += client->socket().kernel_bytes();
        orphaned_bytes += client->socket().orphaned_bytes();
      }
      observed_.orphaned_bytes_peak = std::max(observed_.orphaned_bytes_peak, orphaned_bytes);
      observed_.kernel_bytes_peak = std::max(observed_.kernel_bytes_peak, kernel_bytes);
    }
  }

  void log(const std::vector<LogLine>& lines) override {
    for (const LogLine& line : lines) {
      std::string fields;
      for (const LogField& field : line.fields) {
        fields += " " + std::string(field.key) + "=";
        if (const auto* text = get_if<std::string>(&field.value)) fields += *text;
        if (const auto* count = get_if<std::uint64_t>(&field.value)) fields += std::to_string(*count);
        if (const auto* number = get_if<std::int64_t>(&field.value)) fields += std::to_string(*number);
      }
      if (line.message == api::holders_message && fields.contains(crowd_network)) observed_.has_named_holder = true;
      if (line.level < LogLevel::warn) continue;
      const Duration at = scene_.world.now() - observed_.began;
      observed_.log += "  " + std::to_string(at.milliseconds()) + " ms: " + std::string(line.message) + fields + "\n";
    }
  }
  void member_failed(const port::StorageError& error) override { observed_.failure = error.message(); }
  void member_removed() override { observed_.failure = "it was removed"; }

  const CrowdPlan& plan_;
  Observed observed_;
  Scene scene_;
  FilesSim files_;
  EnginesSim engines_{files_};
  LoopSim loop_;
  CryptoSim crypto_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::unique_ptr<server::LocalMember> member_;
  Instant samples_at_;
};

}  // namespace

Observed run_crowd(const CrowdPlan& plan) { return CrowdRun(plan).run(); }

}  // namespace metastore::sim::crowd
