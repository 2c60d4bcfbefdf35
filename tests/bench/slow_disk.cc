// Runs a command whose syncs take longer. The kernel hands each sync to a second process, which lets it continue after
// a pause. This costs the command one more wake-up, as a real disk does. strace would also stop it at each signal, and
// stop a new thread at each system call.
//
// Usage: slow_disk MICROSECONDS COMMAND...
// Source: seccomp_unotify(2). It needs Linux 5.19.
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <thread>

namespace {

/// More than either server has syncs under way.
constexpr int threads = 4;

[[noreturn]] void fail(const char* what) {
  std::perror(what);
  std::_Exit(1);
}

int listen_to_syncs() {
  std::array<sock_filter, 5> rules{
      {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
       BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
       BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF)}};
  const sock_fprog filter{rules.size(), rules.data()};
  if (::prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) != 0) fail("slow_disk: prctl");
  const long listener = ::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER,
                                  SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &filter);
  if (listener < 0) fail("slow_disk: seccomp");
  return static_cast<int>(listener);
}

/// False if the sync is gone, because a signal has reached its thread.
bool ask(int listener, unsigned long request, void* message) {
  if (::ioctl(listener, request, message) == 0) return true;
  if (errno != ENOENT && errno != EINTR) fail("slow_disk: ioctl");
  return false;
}

[[noreturn]] void delay_syncs(int listener, std::chrono::microseconds delay) {
  for (;;) {
    seccomp_notif sync{};
    if (!ask(listener, SECCOMP_IOCTL_NOTIF_RECV, &sync)) continue;
    std::this_thread::sleep_for(delay);
    seccomp_notif_resp response{.id = sync.id, .val = 0, .error = 0, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
    ask(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
  }
}

}  // namespace

int main(int count, char** words) {
  if (count < 3) {
    std::fputs("usage: slow_disk MICROSECONDS COMMAND...\n", stderr);
    return 2;
  }
  const std::chrono::microseconds delay(std::strtol(words[1], nullptr, 10));
  const int listener = listen_to_syncs();
  const pid_t command = ::getpid();
  const pid_t child = ::fork();
  if (child < 0) fail("slow_disk: fork");
  if (child > 0) {
    ::execvp(words[2], words + 2);
    fail(words[2]);
  }
  // The command may sync while it shuts down, after a SIGTERM for the whole group.
  std::signal(SIGTERM, SIG_IGN);
  if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != command) return 1;
  for (int number = 1; number < threads; ++number) std::thread(delay_syncs, listener, delay).detach();
  delay_syncs(listener, delay);
}
