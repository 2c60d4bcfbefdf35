#include <algorithm>

#include "core/base/text.h"
#include "tools/archive/archive_flags.h"
#include "tools/terminal/time_forms.h"
#include "tools/terminal/times_posix.h"

namespace metastore::tools {

using archive::Target;

std::optional<Target> parse_target(std::string_view text, WallTime now) {
  if (text == "latest") return Target{};
  if (const auto revision = cli::parse_value(cli::ValueKind::decimal, text)) {
    if (revision.value() == 0 || revision.value() > INT64_MAX) return std::nullopt;
    return Target{Target::Kind::revision, static_cast<std::int64_t>(revision.value())};
  }
  const std::optional<WallTime> time = parse_typed_time(text, now);
  if (!time) return std::nullopt;
  return Target{Target::Kind::time, time->unix_nanoseconds};
}

Result<ArchiveCommand, cli::Exit> archive_command_of(cli::Arguments& flags, WallTime now) {
  // In the order of ArchiveCommand::Kind.
  constexpr std::string_view kinds[] = {"status", "log", "verify", "export"};
  ArchiveCommand command;
  command.kind = static_cast<ArchiveCommand::Kind>(std::ranges::find(kinds, flags.command->last_word()) - kinds);
  command.directories = flags.operands;
  if (command.kind == ArchiveCommand::Kind::export_point) {
    command.file = command.directories.back();
    command.directories.pop_back();
  }
  command.history = flags.number("history", 1);
  command.writes_json = flags.writes_json();
  if (flags.has("key") && flags.has("prefix")) flags.refuse("give --key or --prefix, not both");
  command.is_prefix = !flags.has("key");
  const std::string_view key_flag = command.is_prefix ? "prefix" : "key";
  const std::string notation = flags.text(key_flag);
  for (std::string_view rest = notation; !rest.empty() && !flags.mistake;) {
    const std::optional<char> byte = take_byte(rest);
    flags.demand(byte.has_value(), key_flag, R"(text in which a backslash begins \xNN or \\)");
    command.key += byte.value_or(0);
  }
  for (const auto& [name, place] : {std::pair("from", &command.from), std::pair("to", &command.to)}) {
    const std::optional<Target> target = flags.has(name) ? parse_target(flags.text(name), now) : *place;
    flags.demand(target.has_value(), name, "a revision, latest, or " + std::string(time_forms));
    *place = target.value_or(Target());
  }
  if (flags.mistake) return *flags.mistake;
  return command;
}

}  // namespace metastore::tools
