// Describes the table for people. The help and the manual page have the same sections, in two layouts.
#ifndef METASTORE_CLI_HELP_H_
#define METASTORE_CLI_HELP_H_

#include <string>

#include "cli/table.h"

namespace metastore::cli {

/// The section "Usage", and a line that points to the help.
std::string usage_text(const Program& program, const CommandRow& command);
/// `is_short` leaves out the flags of a member.
std::string help_text(const Program& program, const CommandRow& command, bool is_short = false);
/// In roff, for all commands.
std::string manual_page(const Program& program);
/// All commands and flags. tests/docs/reference_test.py makes the reference pages of it.
std::string table_json(const Program& program);
std::string limits_text();

}  // namespace metastore::cli

#endif  // METASTORE_CLI_HELP_H_
