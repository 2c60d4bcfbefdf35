#include "server/flags/flags.h"

#include <algorithm>

#include "cli/command_line.h"
#include "core/base/assert.h"
#include "core/base/urls.h"
#include "server/flags/environment.h"
#include "server/process/build_version.h"

namespace metastore::server {
namespace {

void set_field(std::string& field, std::string_view text, std::uint64_t) { field = text; }
void set_field(Duration& field, std::string_view, std::uint64_t bits) {
  field = Duration::nanoseconds(static_cast<std::int64_t>(bits));
}
template <typename Integer>
void set_field(Integer& field, std::string_view, std::uint64_t bits) {
  field = static_cast<Integer>(bits);
}

}  // namespace

Flags::Flags() {
  for (const cli::FlagRow& row : cli::member_flags()) ASSERT(set(row, row.initial).empty());
}

Complaint Flags::set(const cli::FlagRow& row, std::string_view text) {
  const std::uint64_t bits = TRY(cli::parse_value(row.kind, text));
  const cli::FlagRow* next = cli::member_flags().data();
#define METASTORE_SET_FIELD(kind, field, ...) \
  if (next++ == &row) set_field(field, text, bits);
  METASTORE_FLAGS(METASTORE_SET_FIELD)
#undef METASTORE_SET_FIELD
  return {};
}

Complaint Flags::take(const cli::FlagRow& row, const std::string& text, const std::string& spelled) {
  for (Setting& earlier : settings) {
    if (earlier.flag == row.name && earlier.fate.empty()) earlier.fate = "is shadowed by a later " + spelled;
  }
  settings.push_back({row.name, text, spelled});
  given.insert(row.name);
  return set(row, text);
}

std::vector<std::string> list_of(std::string_view text) {
  std::vector<std::string> list;
  for (const std::string_view part : parts_of(text)) {
    if (!part.empty()) list.emplace_back(part);
  }
  return list;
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

Result<Flags, Exit> read_flags(const cli::Arguments& arguments, std::span<const std::string_view> environment) {
  Flags flags;
  for (const auto& [flag, value] : arguments.given) {
    const auto row = std::ranges::find(cli::member_flags(), flag, &cli::FlagRow::name);
    const auto absent = std::ranges::find(cli::absent_flags(), flag, &cli::AbsentFlag::flag);
    if (row != cli::member_flags().end()) {
      if (flags.given.contains(row->name) && row->name == "prefix-quotas")
        flags.warnings.emplace_back(
            "--prefix-quotas is repeated, and only the last one counts; join the rules with commas");
      ASSERT(flags.take(*row, value, "--" + std::string(flag)).empty());
    } else if (absent != cli::absent_flags().end()) {
      std::erase_if(flags.absent, [&](const cli::AbsentSetting& former) { return former.flag == &*absent; });
      flags.absent.push_back({&*absent, "--" + std::string(flag), value});
    }
  }
  // The configuration file is the first flag that is read. With one, mistakes in other variables do not count.
  const Status<std::string> status = read_environment(environment, flags);
  if (!status && flags.config_file.empty()) return bad_configuration(status.error());
  return flags;
}

Result<Flags, Exit> parse_flags(std::span<const std::string_view> words,
                                std::span<const std::string_view> environment) {
  const auto arguments = cli::read_command_line({cli::Home::server, version_fields()}, words);
  return arguments ? read_flags(arguments.value(), environment) : arguments.error();
}

}  // namespace metastore::server
