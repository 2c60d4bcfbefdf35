#include "server/flags/default_directory_posix.h"

#include <unistd.h>

#include <utility>

namespace metastore::server {

DefaultDirectory default_directory(const std::string& name) {
  const auto exists = [](const std::string& directory) { return ::access((directory + "/").c_str(), F_OK) == 0; };
  const auto has_member = [&](const std::string& directory) { return exists(directory + "/member"); };
  std::string chosen = name + ".metastore";
  std::string other = name + ".etcd";
  if (exists(chosen) ? has_member(other) && !has_member(chosen) : exists(other)) std::swap(chosen, other);
  return {chosen, exists(other) ? other : ""};
}

}  // namespace metastore::server
