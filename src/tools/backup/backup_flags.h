// The command lines of `metastore snapshot`, `migrate` and `revert`, with etcdutl's flags. As there, flags may stand
// before and after the file, and the environment is ignored. Flags that the server has too are checked by its code.
#ifndef METASTORE_TOOLS_BACKUP_BACKUP_FLAGS_H_
#define METASTORE_TOOLS_BACKUP_BACKUP_FLAGS_H_

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "server/flags/configuration.h"
#include "server/flags/flags.h"

namespace metastore::tools {

struct BackupCommand {
  enum class Kind : std::uint8_t { status, restore, migrate, save, revert };
  Kind kind = Kind::status;
  std::string source;          ///< The snapshot, or etcd's data directory.
  std::string source_wal_dir;  ///< Empty: the log is in that directory.
  std::string format = "simple";
  std::string etcd_version;  ///< Empty: the one that the member came from.
  bool skips_hash_check = false;
  bool salvages = false;
  bool is_dry_run = false;
  std::uint64_t bump = 0;
  server::Configuration member;  ///< The member whose data directory is made or read.
};

/// `arguments` without the program's name.
bool is_backup_command(std::span<const std::string_view> arguments);
/// Requires: is_backup_command().
Result<BackupCommand, server::Exit> parse_backup_command(std::span<const std::string_view> arguments);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_BACKUP_BACKUP_FLAGS_H_
