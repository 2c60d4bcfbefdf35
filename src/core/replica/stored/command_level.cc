#include "core/replica/stored/command_level.h"

#include <algorithm>
#include <charconv>
#include <string_view>

#include "core/base/version.h"

namespace metastore {
namespace {

constexpr std::string_view level_mark = "+commands.";

CommandLevel level_of(std::string_view version) {
  auto level = static_cast<std::uint32_t>(CommandLevel::first_release);
  if (const std::size_t mark = version.find(level_mark); mark != std::string_view::npos) {
    std::from_chars(version.data() + mark + level_mark.size(), version.data() + version.size(), level);
  }
  return static_cast<CommandLevel>(level);
}

}  // namespace

std::string published_version(CommandLevel level) {
  return std::string(etcd_version) + std::string(level_mark) + std::to_string(static_cast<std::uint32_t>(level));
}

bool knows(const Member& member, CommandLevel level) {
  const bool is_noted = member.version.empty() && member.data_id.is_drawn();
  return (is_noted ? CommandLevel::replacements : level_of(member.version)) >= level;
}

bool do_all_know(const Members& members, CommandLevel level) {
  return !members.all().empty() &&
         std::ranges::all_of(members.all(), [level](const auto& entry) { return knows(entry.second, level); });
}

}  // namespace metastore
