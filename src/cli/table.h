// The one table of the commands and flags of both programs. Parsing, errors, help, completion, the manual pages and the
// reference pages all come from it. It holds no code of a command: each main.cc runs a command by its name.
#ifndef METASTORE_CLI_TABLE_H_
#define METASTORE_CLI_TABLE_H_

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/values.h"

namespace metastore::cli {

struct FlagRow {
  ValueKind kind = ValueKind::text;
  std::string_view name;
  std::string_view placeholder;  ///< Of its value. Completion offers files for FILE and DIR, and the words of "a|b".
  std::string_view initial;      ///< The default, as typed.
  std::string_view help;         ///< Empty: an alias that the help leaves out.
  std::string_view prefix = {};  ///< Of its environment variable, if it has one.
  std::string_view title = {};   ///< Of the section of the help that begins with it.
  char letter = 0;               ///< Its short form.

  bool is_boolean() const { return kind == ValueKind::boolean; }
  bool is_duration() const { return kind == ValueKind::duration || kind == ValueKind::period; }
  /// Whether it is a flag of a member that etcd does not have.
  bool is_own() const { return prefix == "METASTORE_"; }
};

enum class Home : std::uint8_t { server, simulator, both };

/// In its texts, PROGRAM stands for the program's name.
struct CommandRow {
  Home home = Home::server;
  std::string_view name;      ///< Such as "snapshot save". Empty: the program itself.
  std::string_view operands;  ///< Such as "DIR... FILE" or "[DIR...]". The parser checks their number.
  std::string_view needs;     ///< Flags for the usage line. The parser requires them, unless they are in parentheses.
  std::string_view summary;
  std::string_view details;   ///< Each line is a paragraph.
  std::string_view examples;  ///< One in each line. A group shows those of its commands.
  std::array<std::span<const FlagRow>, 3> flags = {};
  bool has_go_syntax = false;  ///< It also takes the flags of a member, and reports mistakes with etcd's texts.

  std::string_view last_word() const { return name.substr(name.rfind(' ') + 1); }
  /// "snapshot" for "snapshot save". Empty for a command of one word.
  std::string_view group() const { return name == last_word() ? "" : name.substr(0, name.find(' ')); }
};

/// What only the running program knows.
struct Program {
  Home home = Home::server;
  std::vector<std::pair<std::string_view, std::string>> version = {};  ///< Labels and values.
  std::vector<std::string_view> profiles = {};

  std::string name() const { return home == Home::server ? "metastore" : "metastore-sim"; }
  /// "metastore snapshot save".
  std::string name_of(const CommandRow& command) const;
  /// Replaces each PROGRAM.
  std::string fill_in(std::string_view text) const;
  /// The program itself comes first.
  std::vector<const CommandRow*> commands() const;
  std::vector<const CommandRow*> commands_in(const CommandRow& group) const;
  /// Requires: the program has that command.
  const CommandRow& command(std::string_view wanted) const;
  std::vector<std::string_view> choices(const FlagRow& flag) const;
};

/// In the order of member_flags.h.
std::span<const FlagRow> member_flags();
/// A group has the flags of all its commands, because a flag may stand before the command's last word.
std::vector<const FlagRow*> flags_of(const CommandRow& command);
/// Null if the command has no such flag.
const FlagRow* find_flag(const CommandRow& command, std::string_view name);
bool is_flag_of_any_command(std::string_view name);
/// "ETCD_DATA_DIR" for "ETCD_" and "data-dir".
std::string variable_of(std::string_view prefix, std::string_view flag);

}  // namespace metastore::cli

#endif  // METASTORE_CLI_TABLE_H_
