#include "tools/bench/trial_posix.h"

#include <ctime>
#include <filesystem>
#include <fstream>
#include <latch>
#include <list>
#include <thread>

#include "core/base/text.h"
#include "core/base/version.h"
#include "net/tls/self_signed_openssl.h"
#include "server/process/process_posix.h"
#include "tools/bench/disk_posix.h"
#include "tools/bench/member_posix.h"

namespace metastore::bench {
namespace {

constexpr int rounds = 3;
/// The amounts below are for this duration. A shorter trial has a share of them.
constexpr double usual_seconds = 120;
constexpr double round_seconds = 2.5;
/// Both servers have written their checkpoint after this time.
constexpr double settle_seconds = 1.2;
/// A round of writes ends early after so many bytes, so that a fast server does not fill the disk.
constexpr double round_bytes = 256 << 20;

struct Store {
  std::uint64_t keys;
  std::uint64_t value_bytes;
};
constexpr Store small_store{100'000, 256};
constexpr Store pod_store{10'000, 12'000};

struct Load {
  std::string_view id;
  std::string_view name;
  std::string_view workload;
  std::uint64_t in_flight;  ///< For each thread of the client.
  bool writes;
};

double share_of(const Trial& trial) { return static_cast<double>(trial.duration.milliseconds()) / 1e3 / usual_seconds; }

double thread_cpu() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
}

std::uint64_t whole(double number) { return static_cast<std::uint64_t>(number); }

class TrialRun {
 public:
  explicit TrialRun(const Trial& trial) : trial_(trial) {}

  Results run() && {
    results_.versions = {std::string(metastore_version)};
    if (!trial_.etcd.empty()) results_.versions.push_back(etcd_version_of(products_.emplace_back("etcd", trial_.etcd)));
    say("syncs");
    results_.is_in_memory = is_in_memory(trial_.folder);
    Report syncs = time_syncs(trial_.folder, std::chrono::milliseconds(whole(1'000 * share_)));
    results_.sync_p50_us = syncs.percentile(500);
    results_.sync_p99_us = syncs.percentile(990);

    fill(small_store, "");
    // The restart comes before the puts, while both servers have the same data.
    Results::Row restart = time_restarts();
    const Results::Row get = time({"get", "get, 256 B", "range", 32, false});
    results_.rows = {time({"put", "put, 256 B", "put", 32, true}), get};
    Results::Row watch = time({"watch", "events, 1,000 watchers", "watch", 32, true});

    const std::string certificate = trial_.folder + "/certificate.pem";
    std::ofstream(certificate) << net::make_self_signed({"127.0.0.1"}, 1);
    ::setenv("CLIENT_CERTIFICATE", certificate.c_str(), 1);
    fill(pod_store, certificate);
    const Results::Row list = time({"list", "list, 500 of 12 KB, TLS", "list", 2, false});
    results_.rows.push_back(time({"update", "update, 12 KB, TLS", "update", 32, true}));
    results_.rows.insert(results_.rows.end(), {list, std::move(watch), std::move(restart)});
    return std::move(results_);
  }

 private:
  void say(std::string_view step) {
    constexpr int steps = 9;
    std::fprintf(stderr, "[%d/%d] %s\n", ++step_, steps, std::string(step).c_str());
  }

  std::string etcd_version_of(const Product& etcd) const {
    const std::string said = output_of(etcd, "--version", trial_.folder);
    const std::string first = said.substr(0, std::min<std::size_t>(said.find('\n'), 200));
    constexpr std::string_view label = "etcd Version: ";
    if (!first.starts_with(label)) die("--etcd " + etcd.program + " is no etcd: " + to_notation(first));
    if (said.contains("metastore Version")) die("--etcd " + etcd.program + " is MetaStore, and not etcd");
    return to_notation(first.substr(label.size()));
  }

  Options options_for(const MemberProcess& member, std::string_view workload) const {
    Options options{member.endpoint(), std::string(workload)};
    options.numbers["keys"] = store_.keys;
    options.numbers["value"] = store_.value_bytes;
    return options;
  }

  static void check(const MemberProcess& member, const Report& report) {
    if (report.errors > 0) die("a call to " + member.name() + " has failed: " + to_notation(report.first_error));
  }
  void settle() const { ::poll(nullptr, 0, static_cast<int>(settle_seconds * std::min(share_, 1.0) * 1'000)); }

  /// Starts new members.
  void fill(Store store, const std::string& certificate) {
    // A list needs 500 keys.
    store_ = {std::max<std::uint64_t>(whole(static_cast<double>(store.keys) * std::min(share_, 1.0)), 600),
              store.value_bytes};
    say("writing " + std::to_string(store_.keys) + " keys");
    members_.clear();
    for (const Product& product : products_) {
      MemberProcess& member = members_.emplace_back(product, trial_.folder, certificate);
      member.start();
      Options options = options_for(member, "fill");
      options.numbers["in_flight"] = 2;
      check(member, run_load(connect_for_load(options), options));
    }
    settle();
  }

  Results::Row in_turns(std::string_view id, const std::string& name, const auto& measure) {
    say(name);
    std::vector<std::vector<Figures>> figures(members_.size());
    for (int round = 0; round < rounds; ++round) {
      for (auto side = figures.begin(); MemberProcess& member : members_) side++->push_back(measure(member, round));
    }
    Results::Row row{id, name, {}};
    for (const std::vector<Figures>& side : figures) row.servers.push_back(median_of(side));
    return row;
  }

  /// An operation is a key that is loaded, and the p99 is the time to the first answer.
  Results::Row time_restarts() {
    return in_turns("restart", "restart, " + std::to_string(store_.keys) + " keys", [&](MemberProcess& member, int) {
      member.kill();
      const Clock::time_point begin = Clock::now();
      member.start();
      const double seconds = seconds_since(begin);
      const auto keys = static_cast<double>(store_.keys);
      settle();
      return Figures{whole(keys / seconds), whole(seconds * 1e6), whole(member.cpu() * 1e9 / keys)};
    });
  }

  Results::Row time(const Load& load) {
    return in_turns(load.id, std::string(load.name),
                    [&](const MemberProcess& member, int round) { return time_round(load, member, round); });
  }

  Options options_of_thread(const Load& load, const MemberProcess& member, std::uint64_t thread, int round) const {
    constexpr double record_bytes = 200;
    const std::uint64_t threads = results_.client_threads;
    const double writes =
        round_bytes * std::min(share_, 1.0) / (static_cast<double>(store_.value_bytes) + record_bytes);
    Options options = options_for(member, load.workload);
    options.numbers["requests"] = load.writes ? whole(writes) / threads + 1 : UINT32_MAX;
    options.numbers["milliseconds"] = whole(round_seconds * share_ * 1'000);
    options.numbers["in_flight"] = load.in_flight;
    options.numbers["connections"] = 2;
    options.numbers["watchers"] = (1'000 + thread) / threads;
    options.numbers["seed"] = options.numbers["first_key"] = static_cast<std::uint64_t>(round) * threads + thread + 1;
    return options;
  }

  Figures time_round(const Load& load, const MemberProcess& member, int round) const {
    struct Client {
      Report report;
      double cpu = 0;
    };
    std::vector<Client> clients(results_.client_threads);
    std::latch connected(std::ssize(clients));
    std::latch begun(1);
    std::vector<std::jthread> threads;
    for (Client& client : clients) {
      threads.emplace_back([&, options = options_of_thread(load, member, threads.size(), round)] {
        LeanLinks links = connect_for_load(options);
        connected.count_down();
        begun.wait();
        const double before = thread_cpu();
        client.report = run_load(std::move(links), options);
        client.cpu = thread_cpu() - before;
      });
    }
    connected.wait();
    const double cpu_before = member.cpu();
    const double loop_before = member.main_thread_cpu();
    const Clock::time_point begin = Clock::now();
    begun.count_down();
    threads.clear();
    const double seconds = seconds_since(begin);
    double all_cpu = member.cpu() - cpu_before;
    Busy busy{.loop =
                  &member == &members_.front() ? whole((member.main_thread_cpu() - loop_before) * 100 / seconds) : 0};
    // The CPU of a write includes its checkpoint.
    if (load.writes) settle();
    const double server_cpu = member.cpu() - cpu_before;
    Report sum;
    for (const Client& client : clients) {
      check(member, client.report);
      sum.done += client.report.done;
      sum.latencies.append_range(client.report.latencies);
      all_cpu += client.cpu;
      busy.client = std::max(busy.client, whole(client.cpu * 100 / seconds));
    }
    busy.cores = whole(all_cpu * 100 / seconds) / results_.cores;
    const auto done = static_cast<double>(sum.done);
    return {whole(done / seconds), sum.percentile(990), whole(server_cpu * 1e9 / done), limit_of(busy)};
  }

  const Trial& trial_;
  const double share_ = share_of(trial_);
  std::vector<Product> products_ = {{"MetaStore", std::filesystem::read_symlink("/proc/self/exe")}};
  Results results_{.cores = server::usable_cores(),
                   .client_threads = std::clamp<std::uint64_t>(server::usable_cores() / 4, 2, 16)};
  Store store_{};
  std::list<MemberProcess> members_;
  int step_ = 0;
};

}  // namespace

std::uint64_t Trial::disk_bytes() const {
  // Each server allocates two segments of its log. A write goes to the log and the database, which also has gaps.
  constexpr double empty_bytes = 160 << 20;
  return whole((etcd.empty() ? 1 : 2) * (empty_bytes + 3 * rounds * round_bytes * std::min(share_of(*this), 1.0)));
}

Results Trial::run() const { return TrialRun(*this).run(); }

}  // namespace metastore::bench
