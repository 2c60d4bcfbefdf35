#include "server/flags/config_file_posix.h"

#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <string>
#include <system_error>

#include "server/flags/config_file.h"

namespace metastore::server {

Result<Flags, Exit> read_config_file(const Flags& typed) {
  constexpr std::size_t bytes_max = 256 << 10;
  const auto unreadable = [&](const std::string& why) {
    return bad_configuration("cannot read --config-file " + typed.config_file + ": " + why);
  };
  std::FILE* file = std::fopen(typed.config_file.c_str(), "rb");
  if (file == nullptr) return unreadable(std::generic_category().message(errno));
  std::string text(bytes_max + 1, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file));
  const int error = std::ferror(file) != 0 ? errno : 0;
  std::fclose(file);
  if (error != 0) return unreadable(std::generic_category().message(error));
  if (text.size() > bytes_max) return unreadable("it is larger than 256 KiB");
  return flags_of_file(typed, text);
}

}  // namespace metastore::server
