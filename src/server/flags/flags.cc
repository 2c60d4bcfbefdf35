#include "server/flags/flags.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>

#include "core/base/assert.h"
#include "core/base/limits.h"
#include "core/base/urls.h"
#include "server/flags/environment.h"
#include "server/process/build_version.h"

namespace metastore::server {
namespace {

constexpr Complaint parse_error = "parse error";
constexpr Complaint range_error = "value out of range";

Complaint set(FlagText& field, std::string_view text) {
  field = text;
  return {};
}

Complaint set(FlagBoolean& field, std::string_view text) {
  constexpr std::array<std::string_view, 6> yes = {"1", "t", "T", "true", "TRUE", "True"};
  constexpr std::array<std::string_view, 6> no = {"0", "f", "F", "false", "FALSE", "False"};
  field = std::find(yes.begin(), yes.end(), text) != yes.end();
  return field || std::find(no.begin(), no.end(), text) != no.end() ? Complaint{} : parse_error;
}

// Like Go's strconv.ParseUint with base 0, except that digits cannot be separated by underscores.
Complaint set(FlagNumber& field, std::string_view text) {
  int base = 10;
  const std::string_view prefix = text.substr(0, 2);
  if (prefix == "0x" || prefix == "0X") base = 16;
  if (prefix == "0b" || prefix == "0B") base = 2;
  if (prefix == "0o" || prefix == "0O") base = 8;
  if (base != 10) {
    text.remove_prefix(2);
  } else if (text.size() > 1 && text[0] == '0') {
    base = 8;
  }
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), field, base);
  if (error == std::errc::result_out_of_range) return range_error;
  return error == std::errc() && end == text.data() + text.size() ? Complaint{} : parse_error;
}

// Like Go's strconv.ParseInt with base 0.
Complaint set(FlagInteger& field, std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  FlagNumber number = 0;
  if (const Complaint complaint = set(number, text); !complaint.empty()) return complaint;
  constexpr auto most = static_cast<FlagNumber>(std::numeric_limits<FlagInteger>::max());
  if (number > most + (negative ? 1 : 0)) return range_error;
  field = static_cast<FlagInteger>(negative ? 0 - number : number);
  return {};
}

/// Removes the unit at the front of `text` and returns its nanoseconds; 0 if there is no unit.
std::int64_t take_unit(std::string_view& text) {
  constexpr std::array<std::pair<std::string_view, std::int64_t>, 8> units = {{{"ns", 1},
                                                                               {"us", 1'000},
                                                                               {"\u00b5s", 1'000},
                                                                               {"\u03bcs", 1'000},
                                                                               {"ms", 1'000'000},
                                                                               {"s", 1'000'000'000},
                                                                               {"m", 60'000'000'000},
                                                                               {"h", 3'600'000'000'000}}};
  for (const auto& [unit, nanoseconds] : units) {
    if (!text.starts_with(unit)) continue;
    text.remove_prefix(unit.size());
    return nanoseconds;
  }
  return 0;
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Like Go's time.ParseDuration: "1h15m", "-1.5s", "0".
Complaint set(FlagDuration& field, std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty()) return parse_error;
  std::int64_t total = 0;
  if (text == "0") text = {};
  while (!text.empty()) {
    std::int64_t whole = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), whole);
    if (error == std::errc::result_out_of_range || text[0] == '-') return parse_error;
    bool has_digits = error == std::errc();
    if (has_digits) text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    std::string_view fraction;
    if (text.starts_with('.')) {
      text.remove_prefix(1);
      const auto past = std::find_if_not(text.begin(), text.end(), is_digit);
      fraction = text.substr(0, static_cast<std::size_t>(past - text.begin()));
      text.remove_prefix(fraction.size());
      has_digits = has_digits || !fraction.empty();
    }
    std::int64_t unit = take_unit(text);
    if (!has_digits || unit == 0) return parse_error;
    std::int64_t part = 0;
    if (__builtin_mul_overflow(whole, unit, &part) || __builtin_add_overflow(total, part, &total)) return parse_error;
    for (const char digit : fraction) {
      unit /= 10;
      if (__builtin_add_overflow(total, (digit - '0') * unit, &total)) return parse_error;
    }
  }
  field = Duration::nanoseconds(negative ? -total : total);
  return {};
}

constexpr std::array rows = {
#define METASTORE_FLAG_ROW(type, field, flag, initial, help, is_own) \
  FlagRow{flag,                                                      \
          initial,                                                   \
          help,                                                      \
          std::is_same_v<type, FlagBoolean>,                         \
          std::is_same_v<type, FlagDuration>,                        \
          std::is_same_v<type, FlagText>,                            \
          is_own,                                                    \
          [](Flags& flags, std::string_view text) { return set(flags.field, text); }},
#define METASTORE_ETCD_ROW(type, field, flag, initial, help) METASTORE_FLAG_ROW(type, field, flag, initial, help, false)
#define METASTORE_OWN_ROW(type, field, flag, initial, help) METASTORE_FLAG_ROW(type, field, flag, initial, help, true)
    METASTORE_ETCD_FLAGS(METASTORE_ETCD_ROW) METASTORE_OWN_FLAGS(METASTORE_OWN_ROW)
#undef METASTORE_OWN_ROW
#undef METASTORE_ETCD_ROW
#undef METASTORE_FLAG_ROW
};

template <typename Row>
const Row* find_row(std::span<const Row> among, std::string_view flag) {
  const auto found = std::find_if(among.begin(), among.end(), [&](const Row& row) { return row.flag == flag; });
  return found == among.end() ? nullptr : &*found;
}

std::string in_quotes(std::string_view text) { return "\"" + std::string(text) + "\""; }

constexpr std::string_view usage =
    "Usage:\n"
    "\n"
    "  metastore [flags]\n"
    "    Serve one member. A data directory of etcd is converted first.\n"
    "\n"
    "  metastore preflight [flags]\n"
    "    Check whether this member of etcd can be converted. It changes nothing, and etcd may be running.\n"
    "\n"
    "  metastore revert --data-dir DIR\n"
    "    Give a stopped member back to etcd.\n"
    "\n"
    "  metastore migrate --from ETCD_DATA_DIR --data-dir DIR\n"
    "    Make a new cluster of the data of a stopped member of etcd.\n"
    "\n"
    "  metastore snapshot save FILE --data-dir DIR [--salvage]\n"
    "    Back up a stopped member. With --salvage, save the newest consistent state of a damaged one.\n"
    "\n"
    "  metastore snapshot status FILE\n"
    "    Check a backup.\n"
    "\n"
    "  metastore snapshot restore FILE --data-dir DIR\n"
    "    Make a member of a new cluster from a backup.\n"
    "\n"
    "  metastore archive status|log|verify|export DIR...\n"
    "    Read what --archive-dir has kept, or make a backup of any point of it.\n"
    "\n"
    "  metastore top\n"
    "    Show what fills the store and which clients load it.\n"
    "\n"
    "  metastore undo --prefix PREFIX [--apply]\n"
    "    Bring deleted keys of a running cluster back, from its history or from a backup.\n"
    "\n"
    "  metastore trace save DIR\n"
    "    Copy the flight recorder's trace.\n"
    "\n"
    "  metastore trace redact FROM DIR\n"
    "    Copy a trace without its values.\n"
    "\n"
    "  metastore pod COMMAND\n"
    "    List, copy and remove files in a container without a shell.\n"
    "\n"
    "  metastore wal dump DIR\n"
    "    Print the log in DIR: the directory member/wal of a MetaStore or etcd data directory.\n"
    "\n"
    "  metastore --version | --help | --help-limits\n"
    "    Show the version, every flag, or the limits with their reasons.\n";

/// The first flag of each group, and its title.
constexpr std::pair<std::string_view, std::string_view> flag_groups[] = {
    {"config-file", "Member"},
    {"initial-advertise-peer-urls", "Cluster"},
    {"max-request-bytes", "Clients"},
    {"snapshot-count", "Storage"},
    {"cert-file", "TLS"},
    {"auth-token", "Authentication"},
    {"logger", "Log lines and metrics"},
    {"discovery-srv", "Discovery"},
    {"backend-bbolt-freelist-type", "Accepted without effect"},
    {"cluster", "Short form, only in MetaStore"},
    {"client-cert-allowed-cn", "Other flags, only in MetaStore"},
};

std::string help_text() {
  std::string text =
      std::string(usage) +
      "\n"
      "Flags are written -name x, --name x or --name=x; booleans --name or --name=false. Each can be set\n"
      "by an environment variable too: ETCD_ and the name in capitals, with _ for -. Variables of flags\n"
      "that etcd does not have begin with METASTORE_. The command line overrides the environment.\n"
      "The commands revert, migrate, snapshot, top, undo and trace list their own flags with --help.\n";
  for (const FlagRow& row : rows) {
    for (const auto& [first, title] : flag_groups) {
      if (first == row.flag) text += "\n" + std::string(title) + ":\n";
    }
    text += "  --" + std::string(row.flag) + " '" + std::string(row.initial) + "'\n";
    text += "    " + std::string(row.help) + "\n";
  }
  return text;
}

std::string limits_text() {
  std::string text;
#define METASTORE_LIMIT_LINE(name, value, unit, reason) \
  text += #name " = " + std::to_string(std::uint64_t{value}) + " " unit ": " reason "\n";
  METASTORE_LIMITS(METASTORE_LIMIT_LINE)
#undef METASTORE_LIMIT_LINE
  return text;
}

Exit wrong_usage(const std::string& sentence) { return {2, {}, sentence + "\n" + std::string(usage)}; }

std::string invalid_value(const FlagRow& row, std::string_view value, std::string_view complaint) {
  return "invalid " + std::string(row.is_boolean ? "boolean value " : "value ") + in_quotes(value) +
         (row.is_boolean ? " for -" : " for flag -") + std::string(row.flag) + ": " + std::string(complaint);
}

/// Reads the flags of the command line into `flags`. Returns an Exit if the process is to end.
Status<Exit> read_arguments(std::span<const std::string_view> arguments, Flags& flags) {
  std::size_t next = 0;
  while (next < arguments.size()) {
    const std::string_view argument = arguments[next];
    if (argument.size() < 2 || argument[0] != '-') break;
    ++next;
    if (argument == "--") break;
    std::string_view flag = argument.substr(argument[1] == '-' ? 2 : 1);
    if (flag.starts_with('-') || flag.starts_with('=')) return wrong_usage("bad flag syntax: " + std::string(argument));
    std::string_view value;
    const std::size_t equals = flag.find('=');
    const bool has_value = equals != std::string_view::npos;
    if (has_value) {
      value = flag.substr(equals + 1);
      flag = flag.substr(0, equals);
    }
    const FlagRow* row = find_row<FlagRow>(rows, flag);
    const AbsentFlag* absent = find_row(absent_flags(), flag);
    if (row == nullptr && absent == nullptr) {
      if (flag == "help" || flag == "h") return Exit{0, help_text(), {}};
      return wrong_usage("flag provided but not defined: -" + std::string(flag));
    }
    const bool is_boolean = row != nullptr ? row->is_boolean : absent->is_boolean;
    if (!has_value && is_boolean) {
      value = "true";
    } else if (!has_value) {
      if (next == arguments.size()) return wrong_usage("flag needs an argument: -" + std::string(flag));
      value = arguments[next++];
    }
    if (absent != nullptr) {
      std::erase_if(flags.absent, [absent](const AbsentSetting& former) { return former.flag == absent; });
      flags.absent.push_back({absent, "--" + std::string(flag), std::string(value)});
      continue;
    }
    if (const Complaint complaint = row->set(flags, value); !complaint.empty()) {
      return wrong_usage(invalid_value(*row, value, complaint));
    }
    flags.given.insert(row->flag);
  }
  if (next < arguments.size()) return bad_configuration("'" + std::string(arguments[next]) + "' is not a valid flag");
  return Done{};
}

}  // namespace

std::span<const FlagRow> flag_rows() { return rows; }

Flags::Flags() {
  for (const FlagRow& row : rows) ASSERT(row.set(*this, row.initial).empty());
}

bool parse_value(std::string_view text, FlagBoolean& value) { return set(value, text).empty(); }
bool parse_value(std::string_view text, FlagNumber& value) { return set(value, text).empty(); }

std::vector<std::string> list_of(std::string_view text) {
  std::vector<std::string> list;
  for (const std::string_view part : parts_of(text)) {
    if (!part.empty()) list.emplace_back(part);
  }
  return list;
}

std::optional<bool> parse_boolean(std::string_view text) {
  FlagBoolean value = false;
  if (!set(value, text).empty()) return std::nullopt;
  return value;
}

std::optional<Duration> parse_duration(std::string_view text) {
  FlagDuration duration;
  if (!set(duration, text).empty()) return std::nullopt;
  return duration;
}

Exit bad_configuration(std::string_view sentence) {
  return {1, {}, "error verifying flags, " + std::string(sentence) + ". See 'metastore --help'.\n"};
}

Exit after_warnings(const std::vector<std::string>& warnings, Exit exit) {
  std::string lines;
  for (const std::string& warning : warnings) {
    std::string line = "warning: " + warning;
    std::ranges::replace_if(line, [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }, '?');
    lines += line + "\n";
  }
  exit.to_stderr.insert(0, lines);
  return exit;
}

Result<Flags, Exit> parse_flags(std::span<const std::string_view> arguments,
                                std::span<const std::string_view> environment) {
  if (!arguments.empty() && (arguments[0] == "gateway" || arguments[0] == "grpc-proxy")) {
    const std::string command(arguments[0]);
    return Exit{
        1, {}, "metastore has no command " + command + "; run 'etcd " + command + "' in front of the members\n"};
  }
  Flags flags;
  if (const Status<Exit> status = read_arguments(arguments, flags); !status) return status.error();
  if (flags.version) return Exit{0, version_text(), {}};
  if (flags.help_limits) return Exit{0, limits_text(), {}};
  // The configuration file is the first flag that is read. With one, mistakes in other variables do not count.
  const Status<std::string> status = read_environment(environment, flags);
  if (!status && flags.config_file.empty()) return bad_configuration(status.error());
  return flags;
}

}  // namespace metastore::server
