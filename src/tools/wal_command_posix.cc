#include "tools/wal_command_posix.h"

#include <cstdio>
#include <string>

#include "storage/posix/files_posix.h"
#include "storage/wal_dump.h"

namespace metastore::tools {

server::Exit run_wal_command(std::span<const std::string_view> arguments) {
  if (arguments.size() != 2 || arguments[0] != "dump") return {2, {}, "usage: metastore wal dump DIR\n"};
  const auto failure = [](const port::StorageError& error) {
    return server::Exit{1, {}, "metastore: " + error.message() + "\n"};
  };
  const auto files = storage::PosixFiles::open_existing(std::string(arguments[1]));
  if (!files) return failure(files.error());
  auto dump = storage::WalDump::open(*files.value());
  if (!dump) return failure(dump.error());
  for (;;) {
    std::string text;
    const auto more = dump.value().next(text);
    std::fputs(text.c_str(), stdout);
    if (!more) return failure(more.error());
    if (!more.value()) return {};
  }
}

}  // namespace metastore::tools
