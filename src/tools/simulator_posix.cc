#include "tools/simulator_posix.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <string>
#include <system_error>

namespace metastore::tools {

cli::Exit run_simulator(char** argv) {
  // Only the simulator of the same build is sure to replay a trace, so PATH counts only if there is no /proc.
  std::error_code error;
  std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe", error);
  if (error) self = argv[0];
  const std::string beside = self.parent_path() / "metastore-sim";
  ::execvp(beside.c_str(), argv);
  const int cause = errno;
  // A build directory has it in a folder.
  if (cause == ENOENT && !error) ::execv((self.parent_path() / "sim/metastore-sim").c_str(), argv);
  // Status 1 would mean that the trace has a fault.
  return {2,
          {},
          "metastore: cannot run " + beside + ": " + std::generic_category().message(cause) +
              "; install metastore-sim of the same release beside metastore\n"};
}

}  // namespace metastore::tools
