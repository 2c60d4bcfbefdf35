// The command lines of `metastore archive`. Flags may stand before and after the directories.
#ifndef METASTORE_SERVER_COMMANDS_ARCHIVE_FLAGS_H_
#define METASTORE_SERVER_COMMANDS_ARCHIVE_FLAGS_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "archive/queries.h"
#include "server/flags/flags.h"

namespace metastore::server {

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
};

/// A revision, `latest`, a time of RFC 3339, or a duration before `now`, such as `10m`.
std::optional<archive::Target> parse_target(std::string_view text, WallTime now);
/// What parse_target() takes, for messages.
inline constexpr std::string_view target_forms =
    "a revision, a time with its zone such as 2026-12-30T14:05:00Z, a duration such as 10m, or latest";
/// `arguments` follow the word `archive`.
Result<ArchiveCommand, Exit> parse_archive_command(std::span<const std::string_view> arguments, WallTime now);

}  // namespace metastore::server

#endif  // METASTORE_SERVER_COMMANDS_ARCHIVE_FLAGS_H_
