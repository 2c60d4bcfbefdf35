// What the commands for stopped members share with each other, and with the conversion at a member's start.
// Nothing here changes a file.
#ifndef METASTORE_SERVER_COMMANDS_OFFLINE_POSIX_H_
#define METASTORE_SERVER_COMMANDS_OFFLINE_POSIX_H_

#include <chrono>
#include <string>
#include <vector>

#include "backup/etcd_entries.h"
#include "core/host/port/executors.h"
#include "server/flags/configuration.h"
#include "storage/posix/files_posix.h"

namespace metastore::server {

/// Prints at most one line of progress in two seconds, so short work prints none.
class ProgressLines final : public port::Logger {
 public:
  void log(const std::vector<LogLine>& lines) override;

 private:
  std::chrono::steady_clock::time_point shown_at_ = std::chrono::steady_clock::now();
};

inline WallTime wall_clock() {
  return {std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count()};
}

/// What an etcd with the flags of `configuration` would use.
backup::EtcdSettings etcd_settings(const Configuration& configuration);

/// Patterns for the shell that name the files which a swap has put aside.
std::string kept_files(const storage::PosixFiles& files, const std::string& suffix);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_OFFLINE_POSIX_H_
