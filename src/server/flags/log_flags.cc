#include "server/flags/log_flags.h"

#include <map>
#include <set>
#include <string_view>

#include "core/base/integer.h"
#include "core/base/text.h"
#include "core/base/urls.h"
#include "server/flags/yaml_settings.h"

namespace metastore::server {
namespace {

Result<LogLevel, std::string> parse_level(const std::string& level) {
  const std::map<std::string_view, LogLevel> levels = {
      {"debug", LogLevel::debug},  {"info", LogLevel::info},   {"warn", LogLevel::warn},  {"error", LogLevel::error},
      {"dpanic", LogLevel::error}, {"panic", LogLevel::error}, {"fatal", LogLevel::error}};
  const std::string word = level.empty() ? "info" : lower_case(level);
  const auto found = levels.find(word == "warning" ? "warn" : word);
  if (found == levels.end()) return "--log-level must be debug, info, warn or error (set to '" + level + "')";
  return found->second;
}

Result<LogRotation, std::string> parse_rotation(const std::string& json) {
  const auto settings = yaml_settings(json);
  if (!settings) return "improperly formatted log rotation config: " + settings.error();
  LogRotation rotation;
  std::uint64_t megabytes = 0;
  const std::map<std::string, std::uint64_t*> numbers = {
      {"maxsize", &megabytes}, {"maxage", &rotation.days_max}, {"maxbackups", &rotation.backups_max}};
  const std::map<std::string, bool*> booleans = {{"localtime", &rotation.uses_local_time},
                                                 {"compress", &rotation.compresses}};
  for (const auto& [key, value, line] : settings.value()) {
    const std::string wrong = "invalid log rotation config: " + key + " must be ";
    if (numbers.contains(key)) {
      const auto number = to_integer<std::uint32_t>(value);
      if (!number) return wrong + "a whole number from 0";
      *numbers.at(key) = *number;
    } else if (booleans.contains(key)) {
      if (value != "true" && value != "false") return wrong + "true or false";
      *booleans.at(key) = value == "true";
    }
  }
  if (megabytes > 0) rotation.bytes_max = megabytes << 20;
  return rotation;
}

}  // namespace

Result<LogPlan, std::string> log_plan_of(const Flags& flags) {
  if (flags.logger != "zap" && flags.logger != "capnslog")
    return "--logger must be 'zap' (set to '" + flags.logger + "')";
  if (flags.log_format != "json" && flags.log_format != "console") {
    return "--log-format must be 'json' or 'console' (set to '" + flags.log_format + "')";
  }
  const auto level = TRY(parse_level(flags.log_level));
  LogPlan plan{.level = level, .format = flags.log_format == "json" ? LogFormat::json : LogFormat::console};
  std::set<std::string_view> outputs;
  for (const std::string_view output : parts_of(flags.log_outputs))
    outputs.insert(output.empty() || output == "default" ? "stderr" : output);
  for (const std::string_view output : outputs) {
    if (output == "stdout" || output == "stderr") {
      plan.descriptors.push_back(output == "stdout" ? 1 : 2);
    } else if (output == "systemd/journal") {
      plan.journal_socket = "/run/systemd/journal/socket";
    } else {
      plan.files.emplace_back(output);
    }
  }
  if (!flags.enable_log_rotation) return plan;
  const auto rotation = parse_rotation(flags.log_rotation_config_json);
  if (!rotation) return "--log-rotation-config-json: " + rotation.error();
  plan.rotation = rotation.value();
  return plan;
}

}  // namespace metastore::server
