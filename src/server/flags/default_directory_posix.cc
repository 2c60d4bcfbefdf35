#include "server/flags/default_directory_posix.h"

#include <sys/stat.h>

#include <utility>

namespace metastore::server {

DefaultDirectory default_directory(const std::string& name) {
  // A link to a disk that is not mounted counts too. The member must fail there, and not begin anew beside it.
  const auto exists = [](const std::string& directory) {
    struct stat status{};
    return ::lstat(directory.c_str(), &status) == 0 && (S_ISDIR(status.st_mode) || S_ISLNK(status.st_mode));
  };
  const auto has_member = [&](const std::string& directory) { return exists(directory + "/member"); };
  std::string chosen = name + ".metastore";
  std::string other = name + ".etcd";
  if (exists(chosen) ? has_member(other) && !has_member(chosen) : exists(other)) std::swap(chosen, other);
  return {chosen, exists(other) ? other : ""};
}

}  // namespace metastore::server
