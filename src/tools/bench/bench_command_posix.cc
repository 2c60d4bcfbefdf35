#include "tools/bench/bench_command_posix.h"

#include <sys/prctl.h>
#include <sys/wait.h>

#include <csignal>
#include <cstring>
#include <filesystem>

#include "storage/disk_reserve.h"
#include "tools/bench/disk_posix.h"
#include "tools/bench/member_posix.h"
#include "tools/bench/trial_posix.h"
#include "tools/terminal/figures.h"

namespace metastore::bench {
namespace {

/// 0 if it cannot be measured.
std::uint64_t spare_bytes_at(const std::string& folder) {
  std::error_code error;
  const std::uint64_t free = std::filesystem::space(folder, error).available;
  return error ? 0 : storage::spare_bytes(free);
}

[[noreturn]] void work(const Trial& trial, bool writes_json, pid_t parent, const sigset_t& usual_mask) {
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent) ::_exit(1);
  // The terminal's signals go to the parent alone. Its group is not in the foreground, and must still be able to print.
  ::setpgid(0, 0);
  std::signal(SIGTTOU, SIG_IGN);
  std::signal(SIGPIPE, SIG_IGN);
  ::sigprocmask(SIG_SETMASK, &usual_mask, nullptr);
  const Results results = trial.run();
  std::fputs((writes_json ? results.json() : results.text()).c_str(), stdout);
  if (std::fflush(stdout) != 0) die(std::string("cannot print the results: ") + std::strerror(errno));
  ::_exit(0);
}

/// Returns when the worker has ended, a signal has come, or the disk is nearly full.
cli::Exit supervise(pid_t worker, const Trial& trial, const sigset_t& signals) {
  // So much can be written between two looks.
  constexpr std::uint64_t margin_bytes = 64 << 20;
  constexpr timespec interval{0, 20'000'000};
  for (int status = 0;;) {
    if (const int signal = ::sigtimedwait(&signals, nullptr, &interval); signal > 0)
      return {128 + signal, {}, "metastore: interrupted\n"};
    if (::waitpid(worker, &status, WNOHANG) == worker) {
      if (WIFEXITED(status)) return {WEXITSTATUS(status), {}, status == 0 ? "" : last_words_in(trial.folder)};
      return cli::failed(std::string("the benchmark has ended: ") + ::strsignal(WTERMSIG(status)));
    }
    if (spare_bytes_at(trial.folder) < margin_bytes) return cli::failed("stopped, because the disk is nearly full");
  }
}

cli::Exit run_in_folder(const Trial& trial, const cli::Arguments& arguments, const sigset_t& signals,
                        const sigset_t& usual_mask) {
  if (const std::uint64_t spare = spare_bytes_at(trial.folder); spare < trial.disk_bytes()) {
    return cli::failed("the benchmark needs " + tools::bytes_text(trial.disk_bytes()) + ", and the disk can spare " +
                       tools::bytes_text(spare) + "; a shorter --duration needs less");
  }
  if (const auto user = arguments.is_on("force") ? std::nullopt : other_user_of_disk(trial.folder)) {
    return cli::failed("this disk may be used by " + *user +
                       ", which the benchmark would slow down; choose another --dir, or give --force");
  }
  // The members become our children when the worker dies, so that we can wait for them.
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  std::signal(SIGCHLD, SIG_DFL);
  const pid_t parent = ::getpid();
  const pid_t worker = ::fork();
  if (worker < 0) return cli::failed(std::string("cannot start a process: ") + std::strerror(errno));
  if (worker == 0) work(trial, arguments.writes_json(), parent, usual_mask);
  ::setpgid(worker, worker);
  const cli::Exit exit = supervise(worker, trial, signals);
  ::kill(-worker, SIGKILL);
  while (::waitpid(-worker, nullptr, 0) > 0) {
  }
  return exit;
}

}  // namespace

cli::Exit run_command(cli::Arguments& arguments) {
  Trial trial{arguments.text("dir") + "/metastore-bench-XXXXXX", arguments.text("etcd"),
              arguments.duration("duration", "1s", "10m")};
  arguments.demand(!arguments.text("dir").empty(), "dir", "a directory");
  arguments.demand(!arguments.has("etcd") || !trial.etcd.empty(), "etcd", "a program");
  if (arguments.mistake) return *arguments.mistake;
  sigset_t signals;
  sigset_t usual_mask;
  ::sigemptyset(&signals);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP, SIGQUIT}) ::sigaddset(&signals, signal);
  ::sigprocmask(SIG_BLOCK, &signals, &usual_mask);
  if (::mkdtemp(trial.folder.data()) == nullptr)
    return cli::failed("cannot make a folder in " + arguments.text("dir") + ": " + std::strerror(errno));
  cli::Exit exit = run_in_folder(trial, arguments, signals, usual_mask);
  std::error_code error;
  std::filesystem::remove_all(trial.folder, error);
  if (!error) return exit;
  return {1, {}, exit.to_stderr + cli::failed("cannot remove " + trial.folder + ": " + error.message()).to_stderr};
}

}  // namespace metastore::bench
