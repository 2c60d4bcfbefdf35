// lock COMMAND... runs the command while it holds the lock "job".
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "examples/cpp/store.h"

int main(int argc, char** argv) try {
  if (argc < 2) throw std::runtime_error("usage: lock COMMAND...");
  Session session;
  call("lock/lock", {{"name", encode("job")}, {"lease", session.lease()}});
  pid_t job = 0;
  if (const int error = posix_spawnp(&job, argv[1], nullptr, nullptr, argv + 1, environ)) {
    throw std::system_error(error, std::generic_category(), argv[1]);
  }
  while (!session.is_lost_within(std::chrono::milliseconds(100))) {
    int status = 0;
    if (waitpid(job, &status, WNOHANG) == job) return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
  }
  kill(job, SIGKILL);
  session.wait();
} catch (const std::exception& error) {
  std::cerr << error.what() << std::endl;
  return 1;
}
