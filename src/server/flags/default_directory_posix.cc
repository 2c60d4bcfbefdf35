#include "server/flags/default_directory_posix.h"

#include <sys/stat.h>

#include <filesystem>
#include <utility>

namespace metastore::server {
namespace {

/// A link to a disk that is not mounted counts too. The member must fail there, and not begin anew beside it.
bool is_directory_or_link(const std::string& path) {
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0 && (S_ISDIR(status.st_mode) || S_ISLNK(status.st_mode));
}

bool has_member_directory(const std::string& data_dir) { return is_directory_or_link(data_dir + "/member"); }

}  // namespace

DefaultDirectory default_directory(const std::string& name) {
  std::string chosen = name + ".metastore";
  std::string other = name + ".etcd";
  if (is_directory_or_link(chosen) ? has_member_directory(other) && !has_member_directory(chosen)
                                   : is_directory_or_link(other))
    std::swap(chosen, other);
  return {chosen, is_directory_or_link(other) ? other : "", has_member_directory(other)};
}

std::string rival_directory(const std::string& data_dir) {
  std::filesystem::path path = (std::filesystem::path(data_dir) / "").lexically_normal().parent_path();
  if (path.extension() != ".metastore" && path.extension() != ".etcd") return "";
  path.replace_extension(path.extension() == ".etcd" ? ".metastore" : ".etcd");
  return has_member_directory(path) ? path.string() : "";
}

}  // namespace metastore::server
