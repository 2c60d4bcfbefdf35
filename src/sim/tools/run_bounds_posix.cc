#include "sim/tools/run_bounds_posix.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <new>
#include <thread>

#include "sim/plan/words.h"
#include "sim/tools/results_posix.h"
#include "sim/tools/verdict_text.h"

namespace metastore::sim {
namespace {

constexpr rlim_t memory_bytes_max = 4'000'000'000;
// AddressSanitizer maps terabytes, which would count against that limit.
#ifdef METASTORE_ADDRESS_SANITIZER
constexpr bool has_shadow_memory = true;
#else
constexpr bool has_shadow_memory = false;
#endif
/// The exit status of a process that exceeded its memory limit.
constexpr int out_of_memory = 77;

bool is_out_of_time(int status) { return WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF; }

}  // namespace

std::uint64_t process_count(const Options& options) {
  return options.jobs > 0 ? options.jobs : std::max(1u, std::thread::hardware_concurrency());
}

pid_t fork_child() {
  std::fflush(nullptr);
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  if (child != 0) return child;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(1);
  return 0;
}

void bound_run(Duration cpu_time_max) {
  rlimit memory = {};
  ::getrlimit(RLIMIT_DATA, &memory);
  memory.rlim_cur = std::min(memory.rlim_max, memory_bytes_max);
  if (!has_shadow_memory) ::setrlimit(RLIMIT_DATA, &memory);
  std::set_new_handler([] { ::_exit(out_of_memory); });
  // The limit is processor time, not real time, because a busy machine must not change a verdict.
  const std::int64_t microseconds = cpu_time_max.microseconds();
  const itimerval timer = {{}, {microseconds / 1'000'000, microseconds % 1'000'000}};
  ::setitimer(ITIMER_PROF, &timer, nullptr);
}

bool is_beyond_bound(int status) {
  return is_out_of_time(status) || (WIFEXITED(status) && WEXITSTATUS(status) == out_of_memory);
}

std::string broken_run_text(const Options& options, int status) {
  if (is_out_of_time(status)) {
    return undecided_text(options,
                          "it did not end within " + duration_text(options.cpu_time_max) + " of processor time");
  }
  if (is_beyond_bound(status)) return undecided_text(options, "it needs more memory than a run may use");
  return assertion_text(options, WIFSIGNALED(status) ? WTERMSIG(status) : 0);
}

int run_bounded(const Options& options, int (*command)(const Options&)) {
  const pid_t child = fork_child();
  if (child == 0) {
    bound_run(options.cpu_time_max);
    ::_exit(finish_output(command(options)));
  }
  int status = 0;
  ::waitpid(child, &status, 0);
  if (WIFEXITED(status) && WEXITSTATUS(status) != out_of_memory) return WEXITSTATUS(status);
  print_result(broken_run_text(options, status));
  return 1;
}

}  // namespace metastore::sim
