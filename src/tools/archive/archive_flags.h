// What a command line asks of an archive. `metastore archive` and `metastore undo` share it.
#ifndef METASTORE_TOOLS_ARCHIVE_ARCHIVE_FLAGS_H_
#define METASTORE_TOOLS_ARCHIVE_ARCHIVE_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "archive/queries.h"
#include "cli/arguments.h"

namespace metastore::tools {

struct ArchiveCommand {
  enum class Kind : std::uint8_t { status, log, verify, export_point };
  Kind kind = Kind::status;
  std::vector<std::string> directories;
  std::string file;         ///< Of an export.
  std::size_t history = 0;  ///< Counted from 1. 0: any.
  archive::Target from{archive::Target::Kind::revision, 0};
  archive::Target to;
  std::string key;
  bool is_prefix = true;
  bool writes_json = false;
};

/// A revision, `latest`, or a time as parse_typed_time() takes it.
std::optional<archive::Target> parse_target(std::string_view text, WallTime now);
Result<ArchiveCommand, cli::Exit> archive_command_of(cli::Arguments& flags, WallTime now);

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_ARCHIVE_ARCHIVE_FLAGS_H_
