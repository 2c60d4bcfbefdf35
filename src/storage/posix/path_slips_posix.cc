#include "storage/posix/path_slips_posix.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <string_view>

#include "core/base/text.h"

namespace metastore::storage {
namespace {

/// Empty if the name shows none.
std::string_view slip_in(std::string_view name) {
  if (name.contains('\r')) return "a carriage return";
  if (name.contains(" #")) return "a comment";
  if (name.starts_with('~')) return "a ~ that no shell has expanded";
  for (const char quote : {'"', '\''}) {
    if (name.starts_with(quote) || name.ends_with(quote)) return "a literal quote";
  }
  return name.starts_with('$') || name.contains("${") || name.contains("$(") ? "a variable that was not expanded" : "";
}

}  // namespace

port::StorageStatus check_new_directory(const std::string& directory) {
  std::filesystem::path path;
  for (const std::filesystem::path& name : std::filesystem::path(directory)) {
    path /= name;
    const std::string_view slip = slip_in(name.native());
    if (struct stat status{}; slip.empty() || ::stat(path.c_str(), &status) == 0 || errno != ENOENT) continue;
    return port::StorageError{
        "will not create the directory " + to_notation(directory) + ", because its path has " + std::string(slip),
        "correct the setting, or create the directory yourself if you mean that name"};
  }
  return Done{};
}

}  // namespace metastore::storage
