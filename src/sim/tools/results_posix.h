// Where the results of a command go. With -w json, standard output has nothing else.
#ifndef METASTORE_SIM_TOOLS_RESULTS_POSIX_H_
#define METASTORE_SIM_TOOLS_RESULTS_POSIX_H_

#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <string>

namespace metastore::sim {

inline std::FILE* result_stream = stdout;

/// Sends all other output to standard error from now on. Returns false if a stream is closed.
inline bool separate_results() {
  result_stream = ::fdopen(::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3), "w");
  return result_stream != nullptr && ::dup2(STDERR_FILENO, STDOUT_FILENO) >= 0;
}

inline void print_result(const std::string& lines) {
  std::fputs(lines.c_str(), result_stream);
  std::fflush(result_stream);
}

/// Prints an error in the form of the command line's errors. Returns the exit status of a command that cannot go on.
inline int print_error(const std::string& sentence) {
  std::fprintf(stderr, "metastore-sim: %s\n", sentence.c_str());
  return 2;
}

/// Flushes all output, and returns the exit status. A command whose output is lost has not succeeded.
inline int finish_output(int status) {
  std::fflush(nullptr);
  if (status != 0 || std::ferror(result_stream) == 0) return status;
  return print_error("the command has finished, but cannot write to standard output");
}

}  // namespace metastore::sim

#endif  // METASTORE_SIM_TOOLS_RESULTS_POSIX_H_
