#include "tools/wal_command_posix.h"

#include <cstdio>
#include <string>

#include "storage/posix/files_posix.h"
#include "storage/wal_dump.h"

namespace metastore::tools {

cli::Exit run_wal_command(cli::Arguments& arguments) {
  const auto files = storage::PosixFiles::open_existing(arguments.operands[0]);
  if (!files) return cli::failed(files.error().message());
  auto dump = storage::WalDump::open(*files.value());
  if (!dump) return cli::failed(dump.error().message());
  for (;;) {
    std::string text;
    const auto more = dump.value().next(text, arguments.writes_json());
    std::fputs(text.c_str(), stdout);
    if (!more) return cli::failed(more.error().message());
    if (!more.value()) return {};
  }
}

}  // namespace metastore::tools
