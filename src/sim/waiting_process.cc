#include "sim/waiting_process.h"

#include <algorithm>
#include <vector>

namespace metastore::sim {

WaitingProcess::WaitingProcess(const server::Configuration& configuration, const server::Doubt& doubt, Prng prng,
                               const Ports& ports)
    : ports_(ports), crashes_(ports.files.counts().crashes), loop_(ports.world, prng) {
  for (const std::string& path : ports.files.all_files()) {
    if (path.starts_with("member/")) former_[path] = ports.files.contents(path);
  }
  rejoin_.emplace(configuration, doubt,
                  server::RejoinPorts{loop_, {ports.network, nullptr}, ports.files, ports.logger, ports.done});
}

Result<server::Bootstrap, std::string> WaitingProcess::finish() {
  check_files(false);
  Result<server::Bootstrap, std::string> result = rejoin_->finish();
  check_files(true);
  const bool has_disk_failed = ports_.files.counts().crashes > crashes_ || ports_.files.has_broken();
  if (!result && !has_disk_failed && result.error().find("this disk keeps failing") == std::string::npos)
    ports_.judge.fail({"rejoin", ports_.world.now(), "a start was refused: " + result.error()});
  return result;
}

void WaitingProcess::check_files(bool may_be_renamed) {
  // A power cut changes what was not synced.
  if (ports_.files.counts().crashes > crashes_) return;
  const std::vector<std::string> paths = ports_.files.all_files();
  for (const auto& former : former_) {
    const auto is_it = [&](const std::string& path) {
      return (may_be_renamed || path == former.first) && ports_.files.contents(path) == former.second;
    };
    if (std::ranges::any_of(paths, is_it)) continue;
    ports_.judge.fail({"rejoin", ports_.world.now(),
                       former.first + (may_be_renamed ? " was deleted" : " was moved before there was a successor")});
  }
}

}  // namespace metastore::sim
