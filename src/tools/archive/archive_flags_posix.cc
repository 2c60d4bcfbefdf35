#include <algorithm>
#include <array>
#include <map>

#include "core/base/text.h"
#include "tools/archive/archive_flags.h"
#include "tools/terminal/times_posix.h"

namespace metastore::tools {
namespace {

using archive::Target;

constexpr std::string_view archive_usage =
    "Usage:\n"
    "\n"
    "metastore archive status DIR...\n"
    "  Show the spans that can be restored, and the gaps between them.\n"
    "\n"
    "metastore archive log DIR... [--key KEY | --prefix PREFIX] [--from POINT] [--to POINT]\n"
    "  Show when keys have changed, and by which user. \\xNN stands for a byte.\n"
    "\n"
    "metastore archive verify DIR...\n"
    "  Read every file, apply the entries, and compare the hashes.\n"
    "\n"
    "metastore archive export DIR... --to POINT FILE\n"
    "  Write the state at that point as a snapshot, and print how to restore it.\n"
    "\n"
    "Each DIR is the --archive-dir of one or more members, a copy of it, or a folder of such copies.\n"
    "A POINT is a revision, latest, or a time: now, '10 minutes ago', 2d, 14:05, 'yesterday 14:05',\n"
    "'2026-12-30 14:05 UTC' or 2026-12-30T15:05:00+01:00. A time without a zone is local.\n"
    "--history N chooses one of the histories that status shows.\n"
    "Large values go through a scratch file: beside FILE, or in $TMPDIR, or in the first writable one of /var/tmp,\n"
    "/tmp, DIR and /dev/shm.\n";

/// In the order of ArchiveCommand::Kind.
constexpr std::array<std::string_view, 4> archive_commands = {"status", "log", "verify", "export"};

server::Exit wrong_archive_usage(const std::string& sentence) {
  return {2, {}, "metastore: " + sentence + "; see 'metastore archive --help'\n"};
}

}  // namespace

std::optional<Target> parse_target(std::string_view text, WallTime now) {
  if (text == "latest") return Target{};
  if (server::FlagNumber revision = 0; text.find_first_not_of("0123456789") == std::string_view::npos) {
    // Flags read a leading zero as octal.
    text.remove_prefix(std::min(text.find_first_not_of('0'), text.size()));
    if (!server::parse_value(text, revision) || revision > INT64_MAX) return std::nullopt;
    return Target{Target::Kind::revision, static_cast<std::int64_t>(revision)};
  }
  const std::optional<WallTime> time = parse_typed_time(text, now);
  if (!time) return std::nullopt;
  return Target{Target::Kind::time, time->unix_nanoseconds};
}

Result<ArchiveCommand, server::Exit> parse_archive_command(std::span<const std::string_view> arguments, WallTime now) {
  ArchiveCommand command;
  std::vector<std::string> words;
  std::map<std::string, std::string> flags;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string name(arguments[i].substr(0, arguments[i].find('=')));
    if (name == "--help" || name == "-h") return server::Exit{0, std::string(archive_usage), {}};
    if (!name.starts_with('-')) {
      words.emplace_back(arguments[i]);
    } else if (name != arguments[i]) {
      flags[name] = arguments[i].substr(name.size() + 1);
    } else if (++i < arguments.size()) {
      flags[name] = arguments[i];
    } else {
      return wrong_archive_usage("flag needs an argument: " + name);
    }
  }
  const auto* const word = std::ranges::find(archive_commands, words.empty() ? "" : words.front());
  if (word == archive_commands.end())
    return wrong_archive_usage("archive has the commands status, log, verify and export");
  command.kind = static_cast<ArchiveCommand::Kind>(word - archive_commands.begin());
  const bool exports = command.kind == ArchiveCommand::Kind::export_point;
  if (exports && (words.size() < 3 || !flags.contains("--to")))
    return wrong_archive_usage("usage: metastore archive export DIR... --to POINT FILE");
  if (words.size() < 2) return wrong_archive_usage("name the directory of the archive");
  command.directories.assign(words.begin() + 1, words.end() - (exports ? 1 : 0));
  if (exports) command.file = words.back();
  if (flags.contains("--key") && flags.contains("--prefix"))
    return wrong_archive_usage("give --key or --prefix, not both");

  const bool is_log = command.kind == ArchiveCommand::Kind::log;
  for (const auto& [name, value] : flags) {
    if (server::FlagNumber number = 0; name == "--history") {
      if (!server::parse_value(value, number) || number == 0)
        return wrong_archive_usage("--history takes a number from 1 on");
      command.history = number;
    } else if (is_log && (name == "--key" || name == "--prefix")) {
      command.key.clear();
      for (std::string_view rest = value; !rest.empty();) {
        const std::optional<char> byte = take_byte(rest);
        if (!byte) return wrong_archive_usage(name + R"( must be text in which a backslash begins \xNN or \\)");
        command.key += *byte;
      }
      command.is_prefix = name == "--prefix";
    } else if ((name == "--from" && is_log) || (name == "--to" && (is_log || exports))) {
      const std::optional<Target> target = parse_target(value, now);
      if (!target) return wrong_archive_usage(name + " takes a revision, latest, or " + std::string(time_forms));
      (name == "--to" ? command.to : command.from) = *target;
    } else {
      return wrong_archive_usage("archive " + words.front() + " has no flag " + name);
    }
  }
  return command;
}

}  // namespace metastore::tools
