// `swarm`: runs many seeds in child processes, one for each core, so that a failed assertion ends only one run. Without
// --seeds it starts at a random seed, stops at the first failure and minimizes it.
#include <poll.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <new>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/plan/words.h"
#include "sim/run/simulation.h"
#include "sim/tools/commands_posix.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/run_bounds_posix.h"
#include "sim/tools/swarm_table.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

using Clock = std::chrono::steady_clock;

std::int64_t milliseconds_since(Clock::time_point began) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(Clock::now() - began).count();
}

/// The next seed to run, shared by all processes.
class NextSeed {
 public:
  explicit NextSeed(std::uint64_t first) {
    void* const memory =
        ::mmap(nullptr, sizeof(std::atomic<std::uint64_t>), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) throw std::bad_alloc();
    next_ = new (memory) std::atomic<std::uint64_t>(first);
  }
  NextSeed(const NextSeed&) = delete;
  NextSeed& operator=(const NextSeed&) = delete;
  ~NextSeed() { ::munmap(next_, sizeof(*next_)); }
  std::uint64_t take() { return next_->fetch_add(1); }
  std::uint64_t peek() const { return next_->load(); }

 private:
  std::atomic<std::uint64_t>* next_;
};

/// In a child: executes the run and reports it to the parent.
void run_swarm_seed(const Options& options, std::FILE* out) {
  std::fprintf(out, "BEGIN %llu\n", static_cast<unsigned long long>(*options.seed));
  std::fflush(out);
  bound_run(options.cpu_time_max);
  const auto began = Clock::now();
  const Plan plan = drawn_plan(options);
  Report report = Simulation(plan).run();
  if (options.is_twice && !report.violation && Simulation(plan).run().hash != report.hash) {
    report.violation = {Oracle::repeats_exactly, Instant() + report.simulated,
                        "a second run in this process has another hash"};
  }
  std::fputs(SwarmTable::lines_of(*options.seed, report).c_str(), out);
  if (report.violation) {
    std::fputs(fail_text(options, *report.violation).c_str(), out);
  } else {
    std::fputs(pass_text(options, report, milliseconds_since(began) * 1'000).c_str(), out);
  }
  std::fputs(report.violation ? "END FAIL\n" : "END PASS\n", out);
  std::fflush(out);
}

enum class Verdict : std::uint8_t { passed, failed, undecided };

struct SwarmChild {
  pid_t process = -1;
  int in = -1;                        ///< -1 once it has ended.
  std::optional<std::uint64_t> seed;  ///< The current seed.
  Clock::time_point began;            ///< When it began.
  std::string rest;                   ///< An incomplete line.
  std::string told;                   ///< Its output about the current seed.
};

class Swarm {
 public:
  Swarm(const Options& options, SeedRange seeds) : options_(options), seeds_(seeds), next_seed_(seeds.first) {
    children_.resize(std::min(process_count(options) - 1, seeds.last - seeds.first) + 1);
  }

  /// Returns the exit status.
  int run() {
    for (SwarmChild& child : children_) start(child);
    while (std::any_of(children_.begin(), children_.end(), [](const SwarmChild& child) { return child.in >= 0; }))
      listen();
    print_result(given_up_);
    return is_fresh() && failed_seed_ ? shrink(*failed_seed_) : print_table();
  }

 private:
  /// Whether it searches for a failure from a random seed on.
  bool is_fresh() const { return !options_.seeds; }
  /// Returns none if there is no time limit.
  std::optional<std::int64_t> milliseconds_left() const {
    if (!options_.seconds) return std::nullopt;
    const auto all = static_cast<std::int64_t>(*options_.seconds * 1'000);
    return std::max<std::int64_t>(0, all - milliseconds_since(began_));
  }

  void start(SwarmChild& child) {
    int ends[2];
    if (is_stopping_ || next_seed_.peek() > seeds_.last || ::pipe(ends) != 0) return;
    child.process = fork_child();
    if (child.process == 0) {
      ::close(ends[0]);
      std::FILE* const out = ::fdopen(ends[1], "w");
      for (std::uint64_t seed = next_seed_.take(); seed <= seeds_.last; seed = next_seed_.take()) {
        run_swarm_seed(with_seed(options_, seed), out);
      }
      // Not _exit: a profile is written at the exit, and AddressSanitizer looks for leaks.
      std::exit(0);
    }
    ::close(ends[1]);
    child.in = ends[0];
  }

  /// Waits for the next output of a child, or for the end of the time.
  void listen() {
    std::vector<pollfd> ends;
    for (const SwarmChild& child : children_) ends.push_back({child.in, POLLIN, 0});
    const std::optional<std::int64_t> left = is_stopping_ ? std::nullopt : milliseconds_left();
    constexpr std::int64_t day = 24 * 3'600'000;
    ::poll(ends.data(), ends.size(), left ? static_cast<int>(std::min(*left, day)) : -1);
    for (std::size_t i = 0; i < ends.size(); ++i) {
      if (ends[i].fd >= 0 && ends[i].revents != 0) hear(children_[i]);
    }
    if (!is_stopping_ && milliseconds_left() == 0) stop();
  }

  /// Kills the children. Output that they have already written is still read.
  void stop() {
    is_stopping_ = true;
    for (const SwarmChild& child : children_) {
      if (child.in >= 0) ::kill(child.process, SIGKILL);
    }
  }

  void hear(SwarmChild& child) {
    char bytes[65536];
    const ssize_t count = ::read(child.in, bytes, sizeof(bytes));
    if (count <= 0) return on_end(child);
    child.rest.append(bytes, static_cast<std::size_t>(count));
    std::size_t begin = 0;
    for (std::size_t end; (end = child.rest.find('\n', begin)) != std::string::npos; begin = end + 1) {
      on_line(child, std::string_view(child.rest).substr(begin, end - begin));
    }
    child.rest.erase(0, begin);
  }

  void on_line(SwarmChild& child, std::string_view line) {
    if (line.starts_with("BEGIN ")) {
      child.seed = parse_count(line.substr(6));
      child.began = Clock::now();
    } else if (line.starts_with("END ")) {
      on_verdict(child, line == "END PASS" ? Verdict::passed : Verdict::failed);
    } else if (!table_.add(line)) {
      child.told.append(line).append("\n");
    }
  }

  void on_verdict(SwarmChild& child, Verdict verdict) {
    const std::uint64_t seed = *std::exchange(child.seed, std::nullopt);
    const std::string told = std::exchange(child.told, {});
    if (verdict != Verdict::passed || seeds_.first == seeds_.last) print_result(told);
    if (verdict != Verdict::passed) ++failed_;
    if (++ended_ % 100 == 0) {
      std::fprintf(stderr, "%llu seeds, %llu failed, %llds\n", static_cast<unsigned long long>(ended_),
                   static_cast<unsigned long long>(failed_),
                   static_cast<long long>(milliseconds_since(began_) / 1'000));
    }
    if (verdict != Verdict::failed) return;
    if (!failed_seed_) failed_seed_ = seed;
    if (is_fresh()) stop();
  }

  /// Handles the end of a process. If it ended during a run, a new process continues with the next seeds.
  void on_end(SwarmChild& child) {
    ::close(std::exchange(child.in, -1));
    int status = 0;
    ::waitpid(child.process, &status, 0);
    if (!child.seed) return;
    const Options run = with_seed(options_, *child.seed);
    if (is_stopping_) {
      if (!is_fresh() || !failed_seed_) {
        const std::string spent = milliseconds_as_seconds(milliseconds_since(child.began));
        ResultLine line = run_line("GAVE UP", run).digits("wall_seconds", spent);
        line.text = "GAVE UP " + name_of(run) + " after " + spent + " s: the time of the swarm was over";
        given_up_ += line.render(options_);
      }
      return;
    }
    // An incomplete line is not JSON.
    if (const std::string rest = std::exchange(child.rest, {}); !options_.writes_json) child.told += rest;
    child.told += broken_run_text(run, status);
    on_verdict(child, is_beyond_bound(status) ? Verdict::undecided : Verdict::failed);
    start(child);
  }

  /// Minimizes the failure and prints the name of the scenario's file. Returns the exit status.
  int shrink(std::uint64_t seed) const {
    Options options = with_seed(options_, seed);
    if (options.output_path.empty()) options.output_path = "shrunk-" + std::to_string(seed) + ".txt";
    if (const auto left = milliseconds_left()) options.seconds = static_cast<std::uint64_t>(*left / 1'000);
    shrink_run(options);
    return 1;
  }

  /// Returns the exit status.
  int print_table() const {
    if (options_.are_hashes_wanted) std::fputs(table_.hashes().c_str(), stdout);
    const bool is_one = seeds_.first == seeds_.last;
    if (!is_one) std::fputs(table_.rows().c_str(), stdout);
    const bool has_passed = ended_ > 0 && failed_ == 0;
    if (is_one) return has_passed ? 0 : 1;
    ResultLine line(has_passed ? "PASS" : "FAIL");
    const std::uint64_t last = std::min(next_seed_.peek() - 1, seeds_.last);
    line.count("seeds", ended_).word("range", std::to_string(seeds_.first) + ".." + std::to_string(last));
    table_.add_totals(line.count("failed", failed_).count("never", table_.zeros()), options_.are_hashes_wanted);
    print_result(line.digits("wall_seconds", milliseconds_as_seconds(milliseconds_since(began_))).render(options_));
    return has_passed ? 0 : 1;
  }

  const Options& options_;
  const SeedRange seeds_;
  NextSeed next_seed_;
  const Clock::time_point began_ = Clock::now();
  std::vector<SwarmChild> children_;
  SwarmTable table_;
  std::uint64_t ended_ = 0;
  std::uint64_t failed_ = 0;                  ///< Includes undecided runs.
  std::optional<std::uint64_t> failed_seed_;  ///< The first failed seed.
  std::string given_up_;                      ///< One line for each seed that was running when the time was over.
  bool is_stopping_ = false;
};

}  // namespace

int run_swarm(const Options& options) {
  if (options.seeds) return Swarm(options, *options.seeds).run();
  const std::uint64_t first = std::random_device()();
  std::printf("seeds from %llu on, until one fails\n", static_cast<unsigned long long>(first));
  return Swarm(options, {first, std::numeric_limits<std::uint64_t>::max() - 1}).run();
}

}  // namespace metastore::sim
