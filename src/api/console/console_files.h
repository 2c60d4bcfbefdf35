// The files of the console, which lie in page/. The build embeds them, so the program needs no file beside it.
#ifndef METASTORE_API_CONSOLE_CONSOLE_FILES_H_
#define METASTORE_API_CONSOLE_CONSOLE_FILES_H_

#include <span>
#include <string_view>

namespace metastore::api {

struct ConsoleFile {
  std::string_view name;
  std::string_view content_type;
  std::string_view content;
};

std::span<const ConsoleFile> console_files();

}  // namespace metastore::api

#endif  // METASTORE_API_CONSOLE_CONSOLE_FILES_H_
