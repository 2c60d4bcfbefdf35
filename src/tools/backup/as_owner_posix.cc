#include "tools/backup/as_owner_posix.h"

#include <linux/capability.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <filesystem>

#include "storage/paths.h"

namespace metastore::tools {
namespace {

/// A change of the file system user turns off root's capabilities for files (capabilities(7)). If this fails, the
/// owner's permissions apply, and a denied access reports its own error.
void turn_on_capability(unsigned capability) {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (::syscall(SYS_capget, &header, sets.data()) != 0) return;
  sets[0].effective |= sets[0].permitted & (1U << capability);
  ::syscall(SYS_capset, &header, sets.data());
}

}  // namespace

AsOwner::AsOwner(const std::string& data_dir, Keeps keeps) {
  if (::geteuid() != 0) return;
  struct stat status{};
  // The search begins inside, because root often owns the top of a volume.
  std::filesystem::path path = std::filesystem::path(".") / data_dir / storage::identity_path;
  while (path.has_relative_path() && ::stat(path.c_str(), &status) != 0) path = path.parent_path();
  if (status.st_uid == 0) return;
  // Unlike seteuid(2), these calls change only the access to files. Without the capability they do nothing.
  former_group_ = static_cast<gid_t>(::setfsgid(status.st_gid));
  ::setfsuid(status.st_uid);
  turn_on_capability(keeps == Keeps::reading ? CAP_DAC_READ_SEARCH : CAP_DAC_OVERRIDE);
}

AsOwner::~AsOwner() {
  if (!former_group_) return;
  ::setfsuid(0);
  ::setfsgid(*former_group_);
}

}  // namespace metastore::tools
