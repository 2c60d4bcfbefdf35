#include "sim/oracles/membership/starting_process.h"

#include <algorithm>
#include <vector>

namespace metastore::sim {

StartingProcess::StartingProcess(const server::Configuration& flags, const server::DirectoryState& directory, Prng prng,
                                 const Ports& ports)
    : ports_(ports), crashes_(ports.files.counts().crashes), loop_(ports.world, prng) {
  if (server::listens(flags, directory)) note_files();
  startup_.emplace(flags, directory,
                   server::StartupPorts{loop_, {ports.network, nullptr}, ports.files, ports.logger, ports.done});
}

Result<std::optional<server::MemberOptions>, std::string> StartingProcess::finish() {
  check_files(false);
  Result<std::optional<server::MemberOptions>, std::string> result = startup_->finish();
  check_files(true);
  return result;
}

bool StartingProcess::on_boot_failed(const port::StorageError& error) {
  note_files();
  return startup_->on_boot_failed(error);
}

void StartingProcess::note_files() {
  former_.clear();
  for (const std::string& path : ports_.files.all_files()) {
    if (path.starts_with("member/") && !path.ends_with(".tmp")) former_[path] = ports_.files.contents(path);
  }
}

void StartingProcess::check_files(bool may_be_renamed) {
  // A power cut changes what was not synced.
  if (ports_.files.counts().crashes > crashes_) return;
  const std::vector<std::string> paths = ports_.files.all_files();
  for (const auto& former : former_) {
    const auto is_it = [&](const std::string& path) {
      return (may_be_renamed || path == former.first) && ports_.files.contents(path) == former.second;
    };
    if (std::ranges::any_of(paths, is_it)) continue;
    ports_.verdict.fail({Oracle::safe_replacement, ports_.world.now(),
                         former.first + (may_be_renamed ? " was deleted" : " was moved before there was a successor")});
  }
}

}  // namespace metastore::sim
