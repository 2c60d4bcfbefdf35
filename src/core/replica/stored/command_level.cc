#include "core/replica/stored/command_level.h"

#include <algorithm>
#include <charconv>
#include <string_view>

#include "core/base/version.h"

namespace metastore {
namespace {

constexpr std::string_view level_mark = "+commands.";

CommandLevel level_of(std::string_view version) {
  std::uint32_t level = 0;
  if (const std::size_t mark = version.find(level_mark); mark != std::string_view::npos) {
    std::from_chars(version.data() + mark + level_mark.size(), version.data() + version.size(), level);
  }
  return std::max(static_cast<CommandLevel>(level), CommandLevel::previous_release);
}

}  // namespace

std::string published_version(CommandLevel level) {
  return std::string(etcd_version) + std::string(level_mark) + std::to_string(static_cast<std::uint32_t>(level));
}

bool knows(const Member& member, CommandLevel level) { return level_of(member.version) >= level; }

}  // namespace metastore
