// Reads a command line by the table. A member's flags have the syntax and the error texts of Go's flag package, as in
// etcd (etcd: Flags). All other commands follow etcdctl: flags may stand before, between and after the operands.
#ifndef METASTORE_CLI_PARSER_H_
#define METASTORE_CLI_PARSER_H_

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "cli/arguments.h"

namespace metastore::cli {

/// One word that begins with a dash.
struct FlagWord {
  FlagWord(const CommandRow& command, std::string_view word);
  bool needs_next_word() const { return row != nullptr && !row->is_boolean() && !value; }

  std::string_view spelling;  ///< Without the value.
  std::string_view name;      ///< Also without the dashes.
  std::optional<std::string_view> value;
  const FlagRow* row = nullptr;  ///< Null: the command has no such flag.
};

/// Finds the command, and removes its name from `words`.
const CommandRow& take_command(const Program& program, std::vector<std::string_view>& words);
/// Notes that `word` is not a command of the group, and suggests one.
const Exit& refuse_command(Arguments& group, std::string_view word);
/// `words` follow the program's name. Of `environment`, only ETCDCTL_ variables count; a member reads its own later.
Arguments parse(const Program& program, std::vector<std::string_view> words,
                std::span<const std::string_view> environment);

}  // namespace metastore::cli

#endif  // METASTORE_CLI_PARSER_H_
