// What a command has done, as sentences and as JSON. --write-out chooses one of them.
#ifndef METASTORE_TOOLS_TERMINAL_PRINTOUT_H_
#define METASTORE_TOOLS_TERMINAL_PRINTOUT_H_

#include <string>

#include "cli/arguments.h"
#include "core/base/json_text.h"
#include "core/host/port/files.h"

namespace metastore::tools {

struct Printout {
  std::string text;
  JsonText json = {};  ///< The members of one object.

  std::string render(bool as_json) const { return as_json ? json.line() : text; }
};

using Printed = port::StorageResult<Printout>;

inline cli::Exit exit_of(const cli::Arguments& arguments, const Printed& printed) {
  if (!printed) return cli::failed(printed.error().message());
  return {0, printed.value().render(arguments.writes_json())};
}

}  // namespace metastore::tools

#endif  // METASTORE_TOOLS_TERMINAL_PRINTOUT_H_
