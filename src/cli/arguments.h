// A parsed command line: the command, its operands and the values of its flags. The parser has checked each value's
// kind. A command notes its further objections here, so that all mistakes have one form.
#ifndef METASTORE_CLI_ARGUMENTS_H_
#define METASTORE_CLI_ARGUMENTS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/exit.h"
#include "cli/table.h"

namespace metastore::cli {

/// A flag that only other commands have reads as empty, zero or false, so commands can share their code.
struct Arguments {
  struct Given {
    std::string_view name;
    std::string value;
  };

  Program program;
  const CommandRow* command = nullptr;
  std::vector<std::string> operands = {};
  std::vector<Given> given = {};  ///< In their order.
  bool wants_help = false;
  std::optional<Exit> mistake = {};  ///< The first one.

  std::vector<std::string> all(std::string_view name) const;
  bool has(std::string_view name) const { return !all(name).empty(); }
  /// The last value, or the default.
  std::string text(std::string_view name) const;
  std::uint64_t number(std::string_view name) const;
  bool is_on(std::string_view name) const { return number(name) != 0; }
  bool writes_json() const { return text("write-out") == "json"; }
  /// These two note a mistake if a given value is out of range. The bounds of a duration are periods, such as "5m".
  std::uint64_t number(std::string_view name, std::uint64_t min, std::uint64_t max = UINT64_MAX);
  Duration duration(std::string_view name, std::string_view min, std::string_view max);

  /// Unless `holds`, the mistake is "--NAME must be WANTED".
  void demand(bool holds, std::string_view name, std::string_view wanted);
  /// Notes a mistake, and returns the first one.
  const Exit& refuse(const std::string& sentence);
};

}  // namespace metastore::cli

#endif  // METASTORE_CLI_ARGUMENTS_H_
