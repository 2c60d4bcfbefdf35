#include "sim/tools/text_file_posix.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <fstream>

#include "core/base/saved_text.h"
#include "core/base/text.h"
#include "core/base/utf8.h"

namespace metastore::sim {

std::string clean_text(std::string_view text) {
  std::string clean;
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view whole = rest.substr(0, rest.find_first_of("\r\n"));
    rest.remove_prefix(whole.size());
    if (rest.starts_with('\r')) rest.remove_prefix(1);
    if (rest.starts_with('\n')) rest.remove_prefix(1);
    std::string line(trimmed(whole));
    std::replace(line.begin(), std::ranges::find(line, '"'), '\t', ' ');
    clean += line + "\n";
  }
  return clean;
}

std::optional<std::string> read_text_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  std::string text;
  for (std::array<char, 65'536> part{}; in.read(part.data(), part.size()).gcount() > 0;)
    text.append(part.data(), static_cast<std::size_t>(in.gcount()));
  if (!in.eof()) {
    std::perror(("cannot read " + path).c_str());
    return std::nullopt;
  }
  const std::optional<std::string> decoded = decode_saved_text(text);
  if (decoded && is_utf8(*decoded) && !decoded->contains('\0')) return clean_text(*decoded);
  std::fprintf(stderr, "%s is not valid text; save it as UTF-8\n", path.c_str());
  return std::nullopt;
}

bool write_text_file(const std::string& path, const std::string& text) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  std::FILE* const file = descriptor < 0 ? nullptr : ::fdopen(descriptor, "w");
  struct stat status = {};
  // An existing file may have a wider mode. A device such as /dev/null keeps its mode.
  bool is_written = file != nullptr && ::fstat(descriptor, &status) == 0 &&
                    (!S_ISREG(status.st_mode) || ::fchmod(descriptor, 0600) == 0) &&
                    std::fwrite(text.data(), 1, text.size(), file) == text.size();
  if (file != nullptr && std::fclose(file) != 0) is_written = false;
  if (!is_written) std::perror(("cannot write " + path).c_str());
  return is_written;
}

}  // namespace metastore::sim
