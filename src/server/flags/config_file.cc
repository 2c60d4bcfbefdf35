#include "server/flags/config_file.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "cli/suggestion.h"
#include "core/base/integer.h"
#include "server/flags/dropped_settings.h"
#include "server/flags/yaml_settings.h"

namespace metastore::server {
namespace {

/// The start of a key, and what stands for it in the flag's name. The first match counts.
/// Source: the JSON names in etcd's embed.Config.
constexpr std::array<std::pair<std::string_view, std::string_view>, 10> sections = {{
    {"client-transport-security.allowed-", "client-cert-allowed-"},
    {"client-transport-security.", ""},
    {"peer-transport-security.allowed-", "peer-cert-allowed-"},
    {"peer-transport-security.", "peer-"},
    {"socket-options.", "socket-"},
    {"discovery-config.client.auth.username", "discovery-user"},
    {"discovery-config.client.auth.password", "discovery-password"},
    {"discovery-config.client.secure.", "discovery-"},
    {"discovery-config.client.", "discovery-"},
    {"discovery-config.", "discovery-"},
}};

std::string flag_of_key(const std::string& key) {
  for (const auto& [section, prefix] : sections) {
    if (key.starts_with(section)) return std::string(prefix) + key.substr(section.size());
  }
  return key;
}

/// Templates often write large numbers as 8.589934592e+09, and YAML allows 1_000.
std::string whole_number_text(std::string value) {
  std::erase(value, '_');
  const std::size_t end = std::min(value.find_first_of("eE"), value.size());
  std::string digits = value.substr(0, end);
  if (digits.find_first_not_of("-.0123456789") != std::string::npos || std::ranges::count(digits, '.') > 1)
    return value;
  const std::size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  std::uint8_t exponent = 0;
  if (end < value.size()) {
    const auto parsed = to_integer<std::uint8_t>(value.substr(end + (value[end + 1] == '+' ? 2 : 1)));
    if (!parsed) return value;
    exponent = *parsed;
  }
  const std::size_t size = point + exponent;
  if (size == 0 || digits.empty() || digits.find_first_not_of('0', size) != std::string::npos) return value;
  digits.resize(size, '0');
  // A leading zero would make it octal.
  return digits == value ? value : digits.substr(std::min(digits.find_first_not_of('0'), size - 1));
}

/// YAML has more words for booleans than the command line.
std::string boolean_text(const std::string& value) {
  for (const char* yes : {"y", "Y", "yes", "Yes", "YES", "on", "On", "ON"}) {
    if (value == yes) return "true";
  }
  for (const char* no : {"n", "N", "no", "No", "NO", "off", "Off", "OFF"}) {
    if (value == no) return "false";
  }
  return value;
}

/// The value as the command line has it. In a file, a duration without a unit is in nanoseconds.
std::string flag_text(const cli::FlagRow& row, const std::string& value) {
  if (row.is_boolean()) return boolean_text(value);
  if (row.kind == cli::ValueKind::text) return value;
  const std::string number = whole_number_text(value);
  return row.is_duration() && number.find_first_not_of("-0123456789") == std::string::npos ? number + "ns" : number;
}

std::string flag_text(const cli::AbsentFlag& flag, const std::string& value) {
  if (flag.is_boolean) return boolean_text(value);
  const auto successor = std::ranges::find(cli::member_flags(), flag.successor, &cli::FlagRow::name);
  return successor == cli::member_flags().end() ? value : flag_text(*successor, value);
}

cli::Suggestion suggestion_for(std::string key) {
  std::ranges::replace(key, '_', '-');
  cli::Suggestion suggestion(key);
  for (const cli::FlagRow& known : cli::member_flags()) suggestion.consider(known.name, std::string(known.name));
  return suggestion;
}

/// Like meant_flag(). No key belongs to another program, so a rougher resemblance to root's password is enough.
std::string_view flag_meant_by_key(const std::string& key) {
  const bool is_password = key.contains("root") && key.contains("pass");
  return is_password ? password_flag : meant_flag(key);
}

Status<std::string> take_setting(const YamlSetting& setting, Flags& flags) {
  const std::string flag = flag_of_key(setting.key);
  const std::string spelled = flags.config_file + ", " + setting.about(setting.key);
  if (std::ranges::any_of(sections, [&](const auto& section) { return section.first == setting.key + "."; })) {
    return setting.about(setting.key + " takes indented settings of the form 'name: value'");
  }
  if (const auto absent = std::ranges::find(cli::absent_flags(), flag, &cli::AbsentFlag::flag);
      absent != cli::absent_flags().end()) {
    flags.absent.push_back({&*absent, spelled, flag_text(*absent, setting.value)});
    return Done{};
  }
  const auto row = std::ranges::find(cli::member_flags(), flag.substr(0, flag.find('.')), &cli::FlagRow::name);
  if (row == cli::member_flags().end() || flag == "config-file" || flag == "version" || flag == "help-limits") {
    const cli::Suggestion suggestion = suggestion_for(flag);
    flags.warnings.push_back(spelled + " is unknown and ignored" +
                             (suggestion.best() == flag ? "" : suggestion.clause()));
    if (const std::string_view meant = flag_meant_by_key(flag); !meant.empty())
      flags.settings.push_back({meant, setting.value, spelled, "is unknown"});
    return Done{};
  }
  if (row->name != flag)
    return setting.about(std::string(row->name) +
                         " takes a value, not settings; check the indentation, or quote the value");
  if (const Complaint complaint = flags.take(*row, flag_text(*row, setting.value), spelled); !complaint.empty()) {
    return setting.about("invalid value \"" + setting.value + "\" for " + setting.key + ": " + std::string(complaint));
  }
  if (flags.lines.contains(row->name))
    flags.warnings.push_back(spelled + " overrides line " + std::to_string(flags.lines[row->name]));
  flags.lines[row->name] = setting.line;
  return Done{};
}

}  // namespace

Result<Flags, Exit> flags_of_file(const Flags& typed, std::string_view text) {
  const auto wrong = [&](const std::string& what) { return bad_configuration(typed.config_file + ", " + what); };
  const auto settings = yaml_settings(text);
  if (!settings) return wrong(settings.error());
  // Such a file is often a mistake of a template or a mount. With the defaults, the member would begin a new cluster.
  if (settings.value().empty()) return bad_configuration(typed.config_file + " has no settings");
  Flags flags;
  flags.config_file = typed.config_file;
  flags.warnings = typed.warnings;
  for (const YamlSetting& setting : settings.value()) {
    if (const auto taken = take_setting(setting, flags); !taken) {
      return after_warnings(flags.warnings, wrong(taken.error()));
    }
  }
  // etcd demands this flag beside --listen-client-urls only on the command line.
  if (flags.given.contains("listen-client-urls")) flags.given.insert("advertise-client-urls");
  for (Setting setting : typed.settings) {
    // Of the other flags and variables, only root's password file counts.
    if (setting.fate.empty() && setting.flag == password_flag && flags.initial_root_password_file.empty()) {
      const auto row = std::ranges::find(cli::member_flags(), password_flag, &cli::FlagRow::name);
      flags.take(*row, setting.value, setting.spelled);
      continue;
    }
    if (setting.fate.empty() && setting.flag != "config-file") {
      setting.fate = "is ignored beside --config-file";
      flags.warnings.push_back(setting.spelled + " " + setting.fate);
    }
    flags.settings.push_back(std::move(setting));
  }
  return flags;
}

std::string key_of_flag(std::string_view flag) {
  // etcd reads these only in their sections.
  const bool is_peer = flag.starts_with("peer-");
  const std::string section = is_peer ? "peer-transport-security." : "client-transport-security.";
  for (const char* key : {"trusted-ca-file", "client-cert-auth", "allowed-cn", "allowed-hostname"}) {
    if (flag_of_key(section + key) == flag) return section + key;
  }
  return std::string(flag);
}

std::string with_lines(std::string sentence, const Flags& flags) {
  std::string lines;
  for (std::size_t at = sentence.find("--"); at != std::string::npos; at = sentence.find("--", at + 2)) {
    const std::size_t end = sentence.find_first_not_of("abcdefghijklmnopqrstuvwxyz-", at);
    const auto found = flags.lines.find(std::string_view(sentence).substr(at + 2, end - at - 2));
    if (found != flags.lines.end()) lines += ", line " + std::to_string(found->second);
  }
  if (!lines.empty()) sentence += " (" + flags.config_file + lines + ")";
  return sentence;
}

}  // namespace metastore::server
