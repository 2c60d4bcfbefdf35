// Completion for bash and zsh. The scripts know no command and no flag. They run `PROGRAM __complete WORD...`, so they
// always fit the installed program.
#ifndef METASTORE_CLI_COMPLETION_H_
#define METASTORE_CLI_COMPLETION_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/table.h"

namespace metastore::cli {

/// None for an unknown shell.
std::optional<std::string> completion_script(const Program& program, std::string_view shell);
/// A line "CANDIDATE:DESCRIPTION" for each way to complete the last word, or the line "/" for the names of files.
/// Requires: !words.empty().
std::string completions(const Program& program, std::vector<std::string_view> words);

}  // namespace metastore::cli

#endif  // METASTORE_CLI_COMPLETION_H_
